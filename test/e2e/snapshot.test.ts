/**
 * A node is down until the others have deleted log entries that it lacks. So it gets a snapshot, under load. It is
 * killed during the transfer, and then continues with the same snapshot.
 */
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { isAlive, ProcessCluster, waitFor } from "./harness.ts";
import { Load } from "./load.ts";
import { agreedHash } from "./replicas.ts";

const flags = [
  // Old log entries are deleted at once, and records are flushed often.
  ...["--log-segment-bytes", "1048576", "--log-tail-bytes", "0", "--overlay-bytes-max", "1048576"],
  // A transfer ends with the term of its leader, so a stall of a busy machine must not cause an election.
  ...["--election-timeout-ms", "4000"],
];
/** A snapshot of this many states of 100 kB takes long enough to kill the node during it. */
const states = 250;
const filling = randomBytes(75_000).toString("base64");
const writers = 8;
/** Number of attempts, because a kill may come after the end of the snapshot. */
const killsMax = 5;

let cluster: ProcessCluster | undefined;
afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
});

interface Said {
  readonly event?: string;
  readonly pid?: number;
  readonly resumed?: boolean;
  readonly records?: number;
}

/** The log of the node, from line `from` on. */
function said(of: ProcessCluster, id: string, from = 0): Said[] {
  const file = join(of.dir, id, "node.log");
  // The last line may be incomplete.
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(from, -1) : [];
  return lines.map((line) => JSON.parse(line) as Said);
}

async function fill(of: ProcessCluster, round: number): Promise<void> {
  let next = 0;
  const write = async () => {
    for (let n = next++; n < states; n = next++) {
      const Data = `${round} ${n} ${filling}`;
      await of.call(`/state/big-${n}-${round}`, { method: "PUT", body: { Data, Selects: [] } });
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
}

/**
 * Starts the node and kills it when it has a part of the snapshot.
 * @returns whether the snapshot was still incomplete
 */
async function killDuringSnapshot(of: ProcessCluster, id: string): Promise<boolean> {
  const from = said(of, id).length;
  // The script fails, because it waits until the node is ready, and the node is killed before.
  const started = of.start(id, flags).catch(() => undefined);
  const heard = (event: string) => said(of, id, from).find((one) => one.event === event);
  await waitFor("a part of the snapshot", () => heard("snapshot.progress"));
  const pid = heard("serving")?.pid ?? heard("snapshot.progress")?.pid ?? 0;
  process.kill(pid, "SIGKILL");
  await waitFor("its end", () => !isAlive(pid));
  await started;
  return heard("snapshot.received") === undefined;
}

test("H8 H17 a node that was down gets a snapshot under load, is killed during it, and then continues it", async () => {
  cluster = await ProcessCluster.open(3, flags);
  const leader = await cluster.leader();
  const away = cluster.ids.find((id) => id !== leader) ?? "";
  const load = new Load(cluster, 2);
  let died = false;
  for (let kills = 0; !died; kills++) {
    expect(kills).toBeLessThan(killsMax);
    if (kills === 0) await cluster.kill(away, "SIGKILL");
    await fill(cluster, kills);
    died = await killDuringSnapshot(cluster, away);
  }
  const from = said(cluster, away).length;
  await cluster.start(away, flags);
  expect(said(cluster, away, from).map(({ event }) => event)).toContain("snapshot.installed");
  const sent = cluster.ids.flatMap((id) => said(cluster as ProcessCluster, id));
  expect(sent.some(({ event, resumed }) => event === "snapshot.sending" && resumed === true)).toBe(true);
  await load.stop();
  expect(await load.missing()).toEqual([]);
  const path = `/state/big-${states - 1}-0?consistency=stale`;
  const { body } = await cluster.call<{ Data: string }>(path, { node: away, once: true });
  expect(body.Data).toBe(`0 ${states - 1} ${filling}`);
  await agreedHash(cluster);
});
