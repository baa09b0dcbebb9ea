/** A node with a heap of 256 MiB serves every route for runs: for journals of 100 MB, and for thousands of clients at once. */
import { readFileSync } from "node:fs";
import { request } from "node:http";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { StateOut } from "../../protocol/http/responses.ts";
import { linesMax } from "../../api/handlers/states/batch-lines.ts";
import { runPath, statePath } from "../../protocol/http/paths.ts";
import type { RetryOut, RunsChangedOut, TaskOut, TimelineOut } from "../../protocol/http/runs.ts";
import { ProcessCluster, waitFor } from "../e2e/harness.ts";

const megabyte = 1_000_000;
const waitersCount = 2000;
const timeoutMs = 180_000;
/** With what is not on the heap. A copy of 2 MB for each of 2,000 clients would be far more. */
const residentMiBMax = 1500;

let cluster: ProcessCluster;
beforeAll(async () => {
  const flags = ["--waits-max", String(waitersCount + linesMax)];
  cluster = await ProcessCluster.open(1, flags, () => ["env", "NODE_OPTIONS=--max-old-space-size=256"]);
});
afterAll(() => cluster.close());
afterEach(() => {
  const status = readFileSync(`/proc/${cluster.member("n1").pid}/status`, "utf8");
  expect(Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1]) / 1024).toBeLessThan(residentMiBMax);
});

/** Repeats a request that the node refuses because its disk is behind. */
async function ask<T>(method: string, path: string, body?: object): Promise<T> {
  const init = { method, headers: { "content-type": "application/json" }, ...(body && { body: JSON.stringify(body) }) };
  const send = async () => {
    const response = await fetch(cluster.member("n1").api + path, init);
    const text = await response.text();
    expect(response.ok || response.status === 503, `${method} ${path}: ${text.slice(0, 300)}`).toBe(true);
    return response.ok && text;
  };
  return JSON.parse(await waitFor(`${method} ${path}`, send, timeoutMs)) as T;
}

/** On a connection of its own. It reads the response and drops it. @returns its status */
function statusOf(method: string, path: string, body?: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const options = { method, agent: false, headers: { "content-type": "application/json" } };
    request(cluster.member("n1").api + path, options, (response) => {
      response.once("end", () => resolve(response.statusCode ?? 0)).resume();
    })
      .once("error", reject)
      .end(body);
  });
}

function times<T>(length: number, make: (n: number) => T): T[] {
  return Array.from({ length }, (_, n) => make(n));
}

/** Stores a failed run as a worker does, and much faster. */
async function storeFailed(id: string, { steps, length }: { steps: number; length: number }): Promise<void> {
  const head = { process: "scan", version: "1" };
  const run = { slct: 2, ...head, seed: "0".repeat(32), input: null, turn: 1 };
  const error = { message: "the archive is down" };
  await ask("PUT", statePath(id), { Data: run });
  const { Lock } = await ask<{ Lock: string }>("POST", statePath(id, "/lock"), { For: 300 });
  const value = "x".repeat(length);
  const piece = Math.min(5000, Math.ceil(megabyte / length));
  for (let from = 0; from < steps; from += piece) {
    const Add = times(Math.min(piece, steps - from), (n) => ({
      op: `${from + n + 1}`,
      is: "step page",
      value,
      t: 1.7e12,
      ms: 1,
      w: "w1",
    }));
    await ask("PATCH", statePath(id), { Lock, Hold: true, Journal: { Add } });
  }
  const op = `${steps + 1}`;
  const Add = [
    { op, is: "step store", error },
    { op: "failed", is: "failed", did: true, causes: [op] },
  ];
  const Data = { slct: 1, ...head, result: { error }, failed: true, run };
  await ask("PATCH", statePath(id), { Lock, Data, Failed: true, Journal: { Add } });
}

test.for([
  { steps: 100, length: megabyte, atOnce: 8 },
  { steps: 200_000, length: 430, atOnce: 1 },
])("a journal of $steps entries and 100 MB is read, forked and retried", { timeout: timeoutMs }, async (size) => {
  const { steps, atOnce } = size;
  const [id, forkId] = [`scan/${steps}`, `scan/fork-${steps}`];
  await storeFailed(id, size);
  await ask("POST", runPath(id, "/fork"), { ID: forkId, From: "store" });
  const expectCopy = async (one: string) => {
    expect(await ask<StateOut>("GET", statePath(one))).toMatchObject({ Status: "pending", JournalLength: steps });
    await ask("POST", runPath(one, "/terminate"), {});
  };
  // Each dry run then reads the journal of the ended fork too, while it holds the memory for its own.
  await expectCopy(forkId);
  const [previews] = await Promise.all([
    Promise.all(times(atOnce, () => ask<RunsChangedOut>("POST", "/run/retry", { Prefix: id, DryRun: true }))),
    ...times(20, () => ask<TimelineOut>("GET", runPath(id, "/timeline?order=newest&values=full"))),
  ]);
  expect(previews.map(({ Changed }) => Changed)).toEqual(times(atOnce, () => [id]));
  const { Again } = await ask<RetryOut>("POST", runPath(id, "/retry"), {});
  expect(Again).toMatchObject([{ Name: "store" }]);
  await expectCopy(id);
});

const page = "scanned text ".repeat(160_000);

test("2,000 clients wait for a run with 2 MB, and all wake at once", { timeout: timeoutMs }, async () => {
  await ask("PUT", runPath("ocr/1"), { Activity: "read", Input: page });
  const ofState = statePath("ocr/1", "?until=done&wait=45");
  const paths = [runPath("ocr/1", "?until=ended&wait=45"), runPath("ocr/1", "/stream/log?wait=45"), ofState];
  const Requests = times(linesMax, () => ({ Method: "GET", Path: ofState }));
  const lines = statusOf("POST", "/batch/lines", JSON.stringify({ Requests }));
  const waits = times(waitersCount + 1, (n) => statusOf("GET", paths[n < 1600 ? 0 : 1 + (n % 2)] ?? ""));
  // The node refuses the last one, so all others wait.
  expect(await Promise.race(waits)).toBe(503);
  const [task] = await ask<TaskOut[]>("GET", "/queue/ocr/poll");
  await ask("POST", runPath("ocr/1", "/complete"), { Lock: task?.Lock, Output: "read" });
  expect((await Promise.all([lines, ...waits])).filter((status) => status !== 200)).toEqual([503]);
});

test("hundreds of requests for different large runs are served or refused", { timeout: timeoutMs }, async () => {
  const start = JSON.stringify({ Activity: "read", Input: page });
  const all = async (requests: readonly Promise<number>[]) => {
    const statuses = await Promise.all(requests);
    expect(statuses.filter((status) => status >= 500 && status !== 503)).toEqual([]);
    expect(statuses.some((status) => status < 300)).toBe(true);
  };
  const each = (method: string, rest: string, body?: string) =>
    times(30, (n) => statusOf(method, runPath(`mail/${n}`, rest), body));
  await all(each("PUT", "", start));
  await all([
    ...each("GET", ""),
    ...each("GET", "/timeline?values=full"),
    ...each("POST", "/tell", '{"Inbox": "note"}'),
    ...times(10, (n) => statusOf("POST", runPath(`mail/${n}`, "/fork"), "{}")),
    ...times(20, (n) => statusOf("GET", `/run?type=mail&counts=true&limit=${n + 1}`)),
    ...times(10, (n) => statusOf("GET", n % 2 ? "/findings" : statePath(`mail/${n}`, "/why"))),
  ]);
  await all([
    ...times(10, () => statusOf("GET", "/queue/mail/poll")),
    ...each("POST", "/cancel", "{}"),
    ...times(2, () => statusOf("POST", "/run/terminate", '{"Type": "mail"}')),
  ]);
  await ask("GET", "/readyz");
});
