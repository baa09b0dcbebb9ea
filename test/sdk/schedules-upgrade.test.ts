/** Schedules between clients and workers of release 0.2.0 and of today. Time begins on 1 January 2030. */
import { expect, test } from "vitest";
import type { createClient } from "../../sdk/client.js";
import * as today from "../../sdk/schedules.js";
import * as sdk from "../../sdk/sdk.js";
import { cluster, dataOf, listOf, quietWorker, useTestCluster } from "./cluster-fixture.js";

type Released = Pick<typeof sdk, "process" | "worker"> & typeof today & { readonly createClient: typeof createClient };
const released = (await import(new URL("../released/0.2.0/build/sdk.js", import.meta.url).href)) as Released;

useTestCluster({ namespace: undefined });

const jobOf = ({ process }: Pick<Released, "process">) =>
  process("job", { version: 1 }, (p, takes: string) => p.sleep(takes));
const job = jobOf(sdk);
const newWorker = () => quietWorker({ processes: [job, ...today.scheduler.processes] });
const never = new Promise<never>(() => undefined);
/** Only the test moves time, so requests need no timeouts. */
const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };
const oldClient = (fetch = cluster.fetch) =>
  released.createClient({ endpoints: "http://memory", fetch, clock: cluster.time, retry });

/** It dies as soon as it has stored a state for which `isLast` holds. */
function oldWorker(isLast: (body: string) => boolean = () => false) {
  const life = new AbortController();
  const client = oldClient(async (url, init) => {
    const signal = AbortSignal.any([life.signal, ...(init.signal ? [init.signal] : [])]);
    if (life.signal.aborted) return never;
    const response = cluster.fetch(url, { ...init, signal });
    await response.catch(() => undefined);
    if (typeof init.body === "string" && isLast(init.body)) life.abort();
    return life.signal.aborted ? never : response;
  });
  const workflows = [jobOf(released), ...released.scheduler.processes];
  released.worker({ client, clock: cluster.time, processes: workflows, warn: () => undefined });
  return life;
}

/** The time of each run, and the minute in which it began. */
async function runs(): Promise<string[]> {
  expect(await listOf(cluster.client.states({ status: "paused" }))).toEqual([]);
  const states = await listOf(cluster.client.states({ type: "job" }));
  return states.map(({ ID, CreatedAt }) => `${ID.slice(17, 22)}@${new Date(CreatedAt).getUTCMinutes()}`).sort();
}

test.for([
  ["between two messages", undefined],
  ["at the look at the last run", /"Chan":"slct.schedule.queued\/s-2030-01-01T00:04:00.000Z\/result"\},\{"Op":4/],
  ["at the look at the run before it", /"is":"step look".*T00:02:00.000Z\/result"\},\{"Op":4/],
] as const)("today's worker takes over a schedule and its queued run %s", async ([, last]) => {
  const life = oldWorker((body) => last?.test(body) ?? false);
  await released.schedules(oldClient()).set("s", job, "5m", { every: "2m", overlap: "queue" });
  await cluster.advance("370s");
  expect(life.signal.aborted).toBe(last !== undefined);
  life.abort();
  newWorker();
  await cluster.advance("6m");
  expect(await runs()).toEqual(["00:02@2", "00:04@7", "00:08@12"]);
});

test("workers and clients of both releases work side by side", async () => {
  oldWorker();
  const [oldPlans, plans] = [released.schedules(oldClient()), today.schedules(cluster.client)];
  await plans.set("s", job, "1m", { cron: "0/2 * * * *", overlap: "allow", labels: { team: "a" } });
  await cluster.advance("3m");
  newWorker();
  for (const one of [oldPlans, plans, oldPlans]) {
    await cluster.complete(one.set("s", job, "1m", { every: "2m", overlap: "allow" }));
    await cluster.advance("2m");
  }
  expect(await runs()).toEqual(["00:02@2", "00:04@4", "00:06@6", "00:08@8"]);
  await cluster.complete(oldPlans.remove("s"));
  expect(await listOf(plans.list())).toEqual([]);
});

test("a schedule in version 2 stores this between two messages", async () => {
  newWorker();
  const times = { every: "2m", overlap: "queue", labels: { team: "a" } } as const;
  await cluster.complete(today.schedules(cluster.client).set("s", job, "5m", times));
  await cluster.advance("5m");
  const { version, loops = {} } = await dataOf("slct.schedule/s");
  expect(JSON.stringify([version, ...Object.values(loops).map(({ carry }) => carry)])).toMatchInlineSnapshot(
    `"["2",{"plan":{"process":{"name":"job","version":"1"},"input":"5m","times":{"every":"2m","overlap":"queue"},"labels":{"team":"a"}},"runs":[{"id":"job/s-~forgotten","prefix":"job/s-"},{"id":"job/s-2030-01-01T00:02:00.000Z"},{"id":"job/s-2030-01-01T00:04:00.000Z","holder":"slct.schedule.queued/s-2030-01-01T00:04:00.000Z"}],"next":{"message":"slct.schedule.message/ca542e09aa34ee23b08d48a6483c38d6","at":1893456360000}}]"`,
  );
});
