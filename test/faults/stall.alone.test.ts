/**
 * The leader's process is stopped for longer than two election timeouts, and the other nodes elect a new leader. When
 * the process continues, it does not know this yet. Its responses must not be stale, and no state may have two holders.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster, waitFor, type TestResponse } from "../e2e/harness.ts";
import { agreedHash } from "../e2e/replicas.ts";
import { gauge, logged } from "../e2e/vitals.ts";

const timeoutMs = 400;
const rounds = 3;
const writesWhileStopped = 25;
const leaseMs = 2000;

interface Delivery {
  readonly ID: string;
  readonly Lock: string;
  readonly LockUntil: number;
  readonly Attempt: number;
}

interface Held extends Delivery {
  readonly receivedMs: number;
  readonly round: number;
}

let cluster: ProcessCluster;
beforeAll(async () => {
  // Without callback slots, `slct_demands` only counts polls.
  cluster = await ProcessCluster.open(3, ["--election-timeout-ms", String(timeoutMs), "--callback-slots", "0"]);
});
afterAll(() => cluster.close());

/** Sends a request to one node, without retries. @returns undefined when there is no response */
function once<T>(node: string, path: string, method = "GET", body?: object): Promise<TestResponse<T> | undefined> {
  return cluster.call<T>(path, { node, once: true, method, ...(body && { body }) }).catch(() => undefined);
}

/** Creates a state through the first of `nodes` that acknowledges it. @returns whether one did */
async function write(nodes: readonly string[], name: string): Promise<boolean> {
  for (const node of nodes) {
    const signal = { Selects: [{ ID: "1", Cases: [{ Op: 1, Chan: "never" }] }] };
    const response = await once(node, `/state/${name}`, "PUT", signal);
    if (response?.status === 201) return true;
  }
  return false;
}

test("K9 after a pause, a former leader gives no stale responses, and each lease has one holder", async () => {
  const reads: Promise<{ name: string; status: number | undefined }>[] = [];
  const held: Held[] = [];
  for (let round = 0; round < rounds; round++) {
    const leader = await cluster.leader();
    const others = cluster.ids.filter((id) => id !== leader);
    await cluster.call(`/state/job-${round}`, {
      method: "PUT",
      body: { Selects: [{ ID: "1", Cases: [{ Op: 1, Chan: `go-${round}` }] }] },
    });
    const poll = async (node: string, wait: number) => {
      const response = await once<Delivery[]>(
        node,
        `/state/poll?prefix=job-${round}&wait=${wait}&lease=${leaseMs / 1000}`,
      );
      const receivedMs = Date.now();
      for (const one of response?.body ?? []) held.push({ ...one, receivedMs, round });
    };
    const parked = poll(leader, 30);
    await waitFor("the poll to be parked", async () => (await gauge(cluster, others[0] ?? "", "slct_demands")) > 0);

    await cluster.kill(leader, "SIGSTOP");
    const stoppedMs = performance.now();
    let written = 0;
    while (written < writesWhileStopped || performance.now() - stoppedMs < 2 * timeoutMs) {
      const name = `r${round}-${written}`;
      if (!(await write(others, name))) continue;
      written++;
      reads.push(once(leader, `/state/${name}`).then((response) => ({ name, status: response?.status })));
      // The poll at the stopped leader gets the state first. When that lease is over, a poll at another node gets it.
      if (written === 1) await once(others[0] ?? "", `/channel/go-${round}/send`, "POST", { Data: 1 });
    }
    await waitFor("the next holder", async () => {
      await poll(others[0] ?? "", 1);
      return held.some((one) => one.round === round);
    });
    await cluster.kill(leader, "SIGCONT");
    reads.push(
      ...Array.from({ length: 50 }, () => {
        const name = `r${round}-${written - 1}`;
        return once(leader, `/state/${name}`).then((response) => ({ name, status: response?.status }));
      }),
    );
    await parked;
    await Promise.all(reads);
    expect(await gauge(cluster, leader, "slct_stall_seconds_count")).toBeGreaterThan(0);
    const stalls = logged(cluster, leader, 40) as { event?: string; gapMs?: number }[];
    expect(stalls.some(({ event, gapMs = 0 }) => event === "stall" && gapMs >= 2 * timeoutMs)).toBe(true);
  }

  const responses = await Promise.all(reads);
  const counts = new Map<number | undefined, number>();
  for (const { status } of responses) counts.set(status, (counts.get(status) ?? 0) + 1);
  console.log(`reads of a leader that was stopped: ${JSON.stringify([...counts])}; deliveries: ${held.length}`);
  expect(responses.filter(({ status }) => status === 404)).toEqual([]);
  expect(counts.get(200)).toBeGreaterThan(0);
  for (let round = 0; round < rounds; round++) {
    const holders = held.filter((one) => one.round === round).sort((a, b) => a.receivedMs - b.receivedMs);
    expect(holders.length).toBeGreaterThan(0);
    // In the order in which clients got them, each lease must begin after the end of the one before.
    for (const [n, holder] of holders.entries()) {
      const before = holders[n - 1];
      if (before !== undefined) expect(holder.LockUntil - leaseMs).toBeGreaterThanOrEqual(before.LockUntil);
    }
  }
  await agreedHash(cluster);
});
