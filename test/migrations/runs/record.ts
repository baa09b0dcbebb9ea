/**
 * Records the runs of a release: its own client and worker play each story. README.md says how to call it.
 */
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Command } from "../../../select/command.ts";
import type { Machine } from "../../../select/machine.ts";
import type { Meta } from "../../../select/types.ts";
import type { MapView } from "../../../select/view.ts";
import type { MemoryNode } from "../../../src/testing/memory-node.ts";
import type { TestCluster } from "../../../src/testing/testing.ts";
import { Stage, type Sdk } from "../../sdk/takeover/relay.ts";
import {
  clusterVersions,
  writeFixture,
  type Fixture,
  type Moment,
  type Release,
  type RecordedStory,
} from "./fixtures.ts";
import { recordedStories } from "./stories.ts";

/** The modules of 0.5.0 that play the node. Its engine has the exact rules of the cluster versions 1 to 4. */
interface Engine {
  readonly createTestCluster: (options: object) => TestCluster;
  readonly Machine: typeof Machine;
  readonly MapView: typeof MapView;
  readonly loadIndexes: (store: object, machine: Machine) => Promise<void>;
  readonly conversionOf: (store: object) => AsyncIterable<Command>;
}

/** The names that the first releases have had in place of today's. */
interface Loose {
  readonly [name: string]: ((...args: unknown[]) => Loose) & Loose;
}

const [release, sdkDir, engineDir] = process.argv.slice(2) as [Release?, string?, string?];
if (release === undefined || !(release in clusterVersions) || sdkDir === undefined || engineDir === undefined)
  throw new Error("usage: record.ts RELEASE FOLDER_WITH_SDK_JS BUILT_CHECKOUT_OF_0.5.0");

const load = (...path: string[]) => import(pathToFileURL(resolve(join(...path))).href) as Promise<Loose>;
const modules = [
  "src/testing/testing.js",
  "select/machine.js",
  "select/view.js",
  "cluster/store/load-indexes.js",
  "cluster/requests/earlier/conversion.js",
];
const engine = Object.assign({}, ...(await Promise.all(modules.map((one) => load(engineDir, "dist", one))))) as Engine;

const fixture: Fixture = {};
for (const [name, story] of Object.entries(recordedStories)) {
  if (release < (story.since ?? "") || release > (story.until ?? release)) continue;
  const moments = await record(name, story, withTodaysNames(await load(sdkDir, story.needsAi ? "chat.js" : "sdk.js")));
  fixture[name] = await Promise.all(moments.map(risen));
}
writeFixture(release, fixture);
// Workers cannot be killed, and their polls never end.
process.exit();

async function record(name: string, story: RecordedStory, sdk: Sdk): Promise<Moment[]> {
  const cluster = engine.createTestCluster({ attemptsMax: 100, clusterVersion: clusterVersions[release as Release] });
  const node = cluster.node as MemoryNode;
  const moments: Moment[] = [];
  const onMoment = (world: Moment["world"], isInStep: boolean) => {
    if (story.keeps === "steps" && !isInStep) return;
    const moment = { nowMs: cluster.time.now(), index: node.appliedIndex, records: node.view.entries(), world };
    if (moment.index !== moments.at(-1)?.index) moments.push(structuredClone(moment));
  };
  let world: Moment["world"] | undefined;
  const stage = new Stage(cluster, story, {
    ...story.relay,
    first: sdk,
    client: sdk,
    onMoment: (now, isInStep) => onMoment((world = now), isInStep),
  });
  await stage.begin();
  await stage.act();
  await cluster.advance(story.lasts ?? "5m");
  if (story.keeps === "last" && world) onMoment(world, false);
  const { States } = await cluster.client.listStates();
  console.log(`${name}: ${moments.length} moments, ${[...new Set(States.map(({ Status }) => Status))].join()}`);
  await stage.close();
  return story.keeps === "last" ? moments.slice(-1) : moments;
}

/** Does what the restart of the node and its upgrade do: the parked polls end, and the gates become limits. */
async function risen(moment: Moment): Promise<Moment> {
  const view = new engine.MapView();
  for (const [key, value] of moment.records) view.put(key, value);
  const store = {
    get: (key: string) => view.get(key),
    range: ({ gte, lt, limit }: { gte: string; lt: string; limit: number }) =>
      Promise.resolve(view.entriesWhere((key) => key >= gte && key < lt).slice(0, limit)),
  };
  const machine = new engine.Machine(view);
  await engine.loadIndexes(store, machine);
  let { index } = moment;
  const apply = (command: Command) => machine.apply({ index: ++index, nowMs: moment.nowMs, command });
  for (const node of ["polls", "plain"]) apply({ kind: "forget", node, epoch: 2 });
  const { seed, settings } = moment.records.find(([key]) => key === "m")?.[1] as Meta;
  apply({ kind: "configure", seed, settings: { ...settings, version: 4 } });
  for await (const command of engine.conversionOf(store)) apply(command);
  return { ...moment, index, records: view.entries() };
}

function withTodaysNames(old: Loose): Sdk {
  const withWorkflows = (part: Loose | undefined) => part && { ...part, workflows: part["processes"] };
  const call = (owner: Loose, name: string, ...args: unknown[]) => owner[name]?.(...args) as Loose;
  const createClient = (options: object) => {
    const client = call(old, "createClient", options);
    const verbsOf = (id: string) =>
      ["result", "vars", "tell", "cancel", "retry"].map((verb) => [
        verb,
        (...args: unknown[]) => call(client, verb, id, ...args),
      ]);
    return "run" in client
      ? client
      : Object.assign(client, { run: (id: string) => Object.fromEntries(verbsOf(id)) as object });
  };
  if ("workflow" in old) return old as unknown as Sdk;
  return {
    ...old,
    createClient,
    workflow: old["process"],
    flowWorkflows: old["flowProcesses"],
    scheduler: withWorkflows(old["scheduler"]),
    object: (...args: unknown[]) => withWorkflows(call(old, "object", ...args)),
    worker: ({ workflows, ...options }: { workflows: unknown }) =>
      call(old, "worker", { ...options, processes: workflows }),
  } as unknown as Sdk;
}
