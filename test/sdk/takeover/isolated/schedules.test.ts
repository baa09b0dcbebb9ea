/** A worker takes over a schedule from one of another release, which has died within a message. */
import { expect, test } from "vitest";
import * as today from "../../../../sdk/schedules.js";
import { createTestCluster } from "../../../../src/testing/testing.js";
import { listOf } from "../../cluster-fixture.js";
import { releases, type Version } from "../../releases.js";

const never = new Promise<never>(() => undefined);
const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };

/** @returns whether the first worker has made so many writes of the schedule for its second run */
async function takeOver(first: Version, second: Version, writes: number): Promise<boolean> {
  const cluster = createTestCluster();
  const life = new AbortController();
  let left = Infinity;
  const mortal: typeof cluster.fetch = async (url, init) => {
    if (life.signal.aborted) return never;
    const signal = AbortSignal.any([life.signal, ...(init.signal ? [init.signal] : [])]);
    const response = cluster.fetch(url, { ...init, signal });
    const isWrite = typeof init.body === "string" && init.body.includes('"process":"slct.schedule"');
    if (isWrite) left -= 1;
    const isLast = isWrite && left === 0;
    await response.catch(() => undefined);
    if (isLast) life.abort();
    return life.signal.aborted ? never : response;
  };
  function deploy(version: Version, fetch: typeof cluster.fetch) {
    const { createClient, process, scheduler, worker } = releases[version];
    const workflows = [process("job", { version: 1 }, (p) => p.sleep("5m")), ...scheduler.processes];
    const client = createClient({ endpoints: "http://memory", fetch, clock: cluster.time, retry });
    worker({ client, clock: cluster.time, processes: workflows, warn: () => undefined });
  }
  try {
    deploy(first, mortal);
    const job = { name: "job", version: "1" };
    await cluster.complete(today.schedules(cluster.client).set("s", job, null, { every: "2m", overlap: "queue" }));
    await cluster.advance("3m");
    left = writes;
    await cluster.advance("62s");
    const hasDied = life.signal.aborted;
    life.abort();
    deploy(second, cluster.fetch);
    await cluster.advance("5m");
    expect(await listOf(cluster.client.states({ status: "paused" }))).toEqual([]);
    const runs = await listOf(cluster.client.states({ type: "job" }));
    expect(runs.map(({ ID }) => ID.slice(17, 22))).toEqual(["00:02", "00:04"]);
    return hasDied;
  } finally {
    await cluster.close();
  }
}

test.for([
  ["0.4.0", "today"],
  ["today", "0.4.0"],
] as const)("from %s to %s, after each write", async ([first, second]) => {
  let writes = 1;
  while (await takeOver(first, second, writes)) writes += 1;
  expect(writes).toBeGreaterThan(1);
});
