/**
 * The rise to cluster version 3 converts the gates of 0.2.0 and 0.3.0, between any two requests of their workers.
 * `RISE_POINTS` sets at how many points of each story the cluster rises.
 */
import { expect, onTestFinished, test } from "vitest";
import type { Limits, RunContext, WorkerOptions } from "../../../../sdk/sdk.js";
import type { Command } from "../../../../select/command.js";
import { rawOf } from "../../../../select/json.js";
import type { MemoryNode } from "../../../../src/testing/memory-node.js";
import { checkInvariants, readRecords } from "../../../../tools/sim/model/invariants.js";
import { cluster, failureOf, listOf, useTestCluster } from "../../cluster-fixture.js";
import { releases } from "../../releases.js";

useTestCluster({ clusterVersion: 2 });

type Old = "0.2.0" | "0.3.0";
const points = Number(process.env["RISE_POINTS"] ?? 2);
const nodeOf = () => cluster.node as MemoryNode;
const runMs = 60_000;
const never = new Promise<never>(() => undefined);
const reversed = {
  name: "reversed",
  encode: (text: string) => new TextEncoder().encode(text).reverse(),
  decode: (bytes: Uint8Array) => new TextDecoder().decode(bytes.toReversed()),
};

/** The input of a run is its weight. */
function deploy(version: Old | "today", limits: Limits<number>, codec?: WorkerOptions["codec"]) {
  const [{ process, worker, createClient }, own] = [releases[version], cluster];
  const begun = new Map<string, { atMs: number; weight: number }>();
  const job = process("job", { version: 1, ...limits }, async (p: RunContext, weight: number) => {
    await p.step("begin", () => void begun.set(p.info.id, { atMs: own.time.now(), weight }));
    await p.sleep(runMs);
  });
  let isOver = false;
  onTestFinished(() => void (isOver = true));
  const client = createClient({
    ...{ endpoints: "http://memory", namespace: "app", token: "slct_test", clock: own.time, ...(codec && { codec }) },
    retry: { timeoutMs: Infinity, attemptTimeoutMs: Infinity },
    fetch: (url, init) => own.fetch(url, init).catch((error: Error) => (isOver ? never : Promise.reject(error))),
  });
  const running = worker({ processes: [job], client, clock: own.time, warn: () => undefined, ...(codec && { codec }) });
  own.guests.add(running);
  const start = (id: number, weight = 1, priority = 0) => client.start(job, weight, { id: `${id}`, priority });
  return { begun, start, client, stop: () => running.stop() };
}

function expectSoundRecords(): void {
  expect(checkInvariants(readRecords(nodeOf().view))).toEqual([]);
}

/**
 * The cluster rises just before write number `at`, which the API has passed untranslated. A slow conversion then makes one entry
 * for each further write, and begins again each time.
 */
function riseAt(at: number, { isSlow }: { isSlow: boolean }): void {
  const node = nodeOf();
  const [submit, submitAndWait] = [node.submit.bind(node), node.submitAndWait];
  let writes = 0;
  const before = async ({ kind }: Command) => {
    if ((kind !== "put" && kind !== "patch") || writes++ < at || writes > at + 5) return;
    await node.rise(3, isSlow && writes < at + 5 ? writes - at - 1 : Infinity);
  };
  node.submit = (command) => before(command).then(() => submit(command));
  node.submitAndWait = (build, options) =>
    before(build({ node: "", epoch: 0, seq: 0 })).then(() => submitAndWait(build, options));
}

const weight = (input: number) => input;
const stories: readonly (readonly [string, Old, Limits<number>])[] = [
  ["a concurrency limit", "0.2.0", { concurrency: 3 }],
  ["a rate", "0.2.0", { rate: "3/m" }],
  ["an encoded concurrency limit", "0.2.0", { concurrency: 3 }],
  ["an encoded rate", "0.2.0", { rate: "3/m" }],
  ["a limit for each key", "0.3.0", { concurrency: { key: () => "all", limit: 3 } }],
  ["a shared rate behind a limit", "0.3.0", { concurrency: 5, rate: { key: "bank", limit: "3/m" } }],
  ["a limit with weights", "0.3.0", { concurrency: { limit: 3, weight } }],
  ["a rate with weights", "0.3.0", { rate: { limit: "3/m", weight } }],
];
const trials = stories.flatMap(([name, version, limits], story) =>
  Array.from({ length: points }, (_, n) => ({
    name,
    version,
    limits,
    at: 5 + ((story + n * 23) % 71),
    isSlow: n % 2 === 1,
  })),
);

test.for(trials)("$name of $version holds if the cluster rises at write $at", async (trial) => {
  const { name, version, limits, at } = trial;
  const { begun, start } = deploy(version, limits, name.includes("encoded") ? reversed : undefined);
  const ids = [1, 2, 3, 4, 5, 6, 7];
  riseAt(at, trial);
  for (const id of ids) await start(id, name.includes("weights") ? 1 + (id % 2) : 1, id % 3);
  await cluster.advance("90s");
  expectSoundRecords();
  await nodeOf().rise(3);
  await cluster.advance("6m");

  const starts = [...begun.values()];
  for (const { atMs } of starts) {
    const together = starts.filter((one) => one.atMs <= atMs && atMs < one.atMs + runMs);
    expect(together.reduce((sum, one) => sum + one.weight, 0)).toBeLessThanOrEqual(3);
  }
  const left = (await listOf(cluster.client.states())).filter(({ ID }) => !ID.includes("/~rule/"));
  expect(left.map(({ ID, Status }) => `${ID} ${Status}`)).toEqual(ids.map((id) => `job/${id} done`));
  expect(readRecords(nodeOf().view).pools.size).toBe(0);
  expectSoundRecords();
});

test("converted runs look like translated ones, and keep their order", async () => {
  const { begun, start } = deploy("0.3.0", { concurrency: 1 });
  for (const id of [1, 2, 3]) await start(id).then(() => cluster.advance("10s"));
  await nodeOf().rise(3);
  await start(4).then(() => cluster.advance(1));
  const shapeOf = (id: number) => {
    const { places, selects = [] } = readRecords(nodeOf().view).states.get(`app:job/${id}`) ?? {};
    const shown = places?.map((place) => ({ ...place, phase: "", seq: 0 })) ?? selects.at(-1)?.cases;
    return JSON.parse(JSON.stringify(shown).replaceAll(/job\/\d(\/~permit\/[^/]+)?/g, "run")) as unknown;
  };
  expect([shapeOf(2), shapeOf(3)]).toEqual([shapeOf(4), shapeOf(4)]);
  const holder = shapeOf(1);
  await cluster.advance("3m");
  expect(holder).toEqual(shapeOf(4));
  expect([...begun.keys()]).toEqual(["job/1", "job/2", "job/3", "job/4"]);
});

test.for(["0.2.0", "0.3.0"] as const)("today's worker takes over the converted runs of %s", async (version) => {
  const limits = { concurrency: 2, rate: "1/20s" };
  const [old, startMs] = [deploy(version, limits), cluster.time.now()];
  for (const id of [1, 2, 3, 4]) await old.start(id).then(() => cluster.advance(0));
  await cluster.advance("10s");
  await cluster.complete(old.stop());
  await nodeOf().rise(3);
  const { begun } = deploy("today", limits);
  await cluster.advance("3m");
  const times = [...old.begun, ...begun].map(([id, { atMs }]) => `${id} at ${Math.floor((atMs - startMs) / 1000)} s`);
  expect(times).toEqual(["job/1 at 0 s", "job/2 at 20 s", "job/3 at 60 s", "job/4 at 80 s"]);
});

test("an operator's stop holds during the conversion, and a key without a gate does not wait for it", async () => {
  const { begun, start, client } = deploy("0.3.0", { concurrency: { key: String, limit: 1 } });
  await start(1, 1).then(() => cluster.advance(1));
  await client.setLimit("job", { concurrency: 0, key: "2" });
  await nodeOf().rise(3, 0);
  for (const id of [2, 3]) await start(id, id).then(() => cluster.advance(1));
  expect([...begun.keys()]).toEqual(["job/1", "job/3"]);
  await nodeOf().rise(3);
  await cluster.advance("5m");
  expect(begun.size).toBe(2);
});

test("a new run replaces a converted holder", async () => {
  const { start } = deploy("0.3.0", { concurrency: { limit: 1, full: "replace" } });
  await start(1).then(() => cluster.advance(1));
  await nodeOf().rise(3);
  await start(2);
  expect((await failureOf(cluster.client.run("job/1").result())).message).toBe("a newer run has replaced it");
});

test("it finds each namespace behind many states, and survives any data", async () => {
  const node = nodeOf();
  const odd = { toString: null };
  const ticket = { id: "a/1", permit: "p", pass: odd, weight: -1, priority: odd, until: odd };
  const lists = { starts: [null, [odd, 1], [1e300, 1]], heads: [null, ticket], holders: [ticket], keys: [1, [odd, 1]] };
  const values = [null, 5, { ...ticket, ...lists, format: 1, declared: 1, bound: 1, gate: "slct.limit/rate/0" }];
  const put = (id: string, data = rawOf(null)) => node.submit({ kind: "put", id, digest: "", data, selects: [] });
  for (const prefix of ["a/", "b", "c:", "d:x"]) for (let n = 0; n < 120; n++) await put(`${prefix}${n}`);
  for (const space of ["", "b5:", "c:", "d:", "e:"])
    for (const kind of ["rate", "~permit", "~rule/rate"])
      for (const [n, value] of values.entries()) await put(`${space}slct.limit/${kind}/${n}`, rawOf(value));
  await node.rise(3);
  const { states, meta } = readRecords(node.view);
  expect([...states.keys()].filter((id) => /slct\.limit\/(?!~rule)/.test(id))).toEqual([]);
  expect(meta?.settings.isConverting).toBeUndefined();
  expectSoundRecords();
});
