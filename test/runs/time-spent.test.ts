import { expect, test } from "vitest";
import type { RecordOut, RunSummaryOut } from "../../protocol/http/runs.ts";
import { piecesOf, queuedMs, slicesOf, timeSpent, withAwaited, type Piece } from "../../runs/views/time-spent.ts";

const nowMs = 1000;
const record = (more: Partial<RecordOut>): RecordOut => ({ Op: "1", Kind: "step", Status: "completed", ...more });
const failure = (StartedAt: number, EndedAt: number) => ({ Attempt: 1, StartedAt, EndedAt, Error: { Message: "no" } });
const piece = (kind: Piece["kind"], from: number, to: number): Piece => ({ kind, from, to });

test.each<[string, Partial<RecordOut>, string]>([
  ["a step", { StartedAt: 10, EndedAt: 30 }, "work 10-30"],
  ["a running step", { Status: "running", StartedAt: 10 }, "work 10-1000"],
  ["a failed step", { Status: "failed", StartedAt: 10, EndedAt: 30, Attempts: [failure(10, 30)] }, "failed 10-30"],
  [
    "a second attempt",
    { StartedAt: 10, AttemptAt: 50, EndedAt: 60, Attempts: [failure(10, 20)] },
    "wait 10-50, failed 10-20, work 50-60",
  ],
  [
    "a retrying step",
    { Status: "retrying", StartedAt: 10, AttemptAt: 10, Attempts: [failure(10, 20)] },
    "wait 10-1000, failed 10-20",
  ],
  ["a wait", { Kind: "select", StartedAt: 10, EndedAt: 30, QueuedMs: 5 }, "wait 10-30, queue 30-35"],
  ["a wait without a start", { Kind: "select", EndedAt: 30 }, "event 30-30"],
  ["a clock that is behind", { Kind: "sleep", Status: "waiting", StartedAt: 2000 }, "wait 2000-2000"],
  ["a step without times", {}, ""],
])("the pieces of %s", (_, more, expected) => {
  const pieces = piecesOf(record(more), nowMs);
  expect(pieces.map(({ kind, from, to }) => `${kind} ${from}-${to}`).join(", ")).toBe(expected);
});

test("each moment counts once: work before queue before wait", () => {
  const slices = slicesOf([
    piece("wait", 0, 50),
    piece("work", 10, 20),
    piece("queue", 15, 30),
    piece("event", 60, 60),
  ]);
  expect(slices.map(({ use, to }) => `${use} ${to}`).join(", ")).toBe(
    "wait 10, work 15, work 20, queue 30, wait 50, wait 60",
  );
});

const whole = { from: 0, to: nowMs };
const step = (StartedAt: number, EndedAt: number): RecordOut => record({ StartedAt, EndedAt });

test("the sums include awaited children, and no others", () => {
  const start = record({ Kind: "start", StartedAt: 100, EndedAt: 100, QueuedMs: 50 });
  const child = { ID: "b/1", Records: [start, step(150, 300), record({ Kind: "call", Child: "a/1" })] };
  const spawned = { ID: "c/1", Records: [step(0, 900)] };
  const calls = [record({ Kind: "call", Child: "b/1" }), record({ Kind: "spawn", Child: "c/1" })];
  const root = { ID: "a/1", Records: [step(-20, 120), ...calls] };
  const { runs, isComplete } = withAwaited(root, new Map([child, spawned].map((one) => [one.ID, one])));
  expect([timeSpent(runs, whole), isComplete]).toEqual([{ work: 270, queue: 30, wait: 700 }, true]);
  expect(queuedMs(child, nowMs)).toBe(50);
  expect(withAwaited(root, new Map())).toEqual({ runs: [root], isComplete: false });
});

test.each<[Partial<RunSummaryOut>, number]>([
  [{ Status: "waiting" }, 0],
  [{ Status: "pending" }, 100],
  [{ Status: "running", Problem: { Code: "no_version", Message: "", Since: 200 } }, 800],
])("a run with %j has been queued for %i ms", (more, queue) => {
  const run = { ID: "a/1", Type: "a", Status: "waiting", CreatedAt: 0, UpdatedAt: 900, Version: 1, ...more } as const;
  expect(timeSpent([{ ID: run.ID, Records: [], run }], whole)).toEqual({ work: 0, queue, wait: nowMs - queue });
});
