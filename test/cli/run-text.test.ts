/**
 * The text of `slct run show`, from records that are given.
 */
import { readFileSync } from "node:fs";
import stringWidth from "string-width";
import { expect, test } from "vitest";
import type { RecordOut, RunOut } from "../../protocol/http/runs.ts";
import { traceLines } from "../../runs/format/values/trace.ts";
import { runText } from "../../src/cli/runs/run-text.ts";
import type { Timeline } from "../../src/cli/runs/tree.ts";
import { suggester } from "../../src/cli/output/suggestions.ts";

const zero = Date.UTC(2030, 0, 1);
const at = (seconds: number) => zero + seconds * 1000;
const span = (from: number, to: number) => ({ StartedAt: at(from), EndedAt: at(to) });
const done = (from: number, to: number) => ({ Status: "completed", ...span(from, to) }) as const;
const timeline = (ID: string, Records: readonly RecordOut[]): Timeline => ({ ID, Records, Complete: true });
const order: RunOut = {
  ID: "order/17",
  Type: "order",
  Status: "waiting",
  CreatedAt: zero,
  UpdatedAt: zero,
  Version: 1,
  Now: [],
};

function textOf(run: Partial<RunOut>, records: readonly RecordOut[], children: readonly Timeline[] = [], more = {}) {
  const tree = { root: timeline(order.ID, records), children: new Map(children.map((one) => [one.ID, one])) };
  return runText({ ...order, ...run }, tree, { nowMs: at(720), columns: 100, last: 50, ...more }, suggester());
}

test("docs/sdk/debugging.md shows what the command prints", () => {
  const busy = { Worker: "pay-2", Error: { Message: "bank is busy" } };
  const Cases = [{ Op: "recv", Chan: "order/17/~in/approve" }, { Op: "time" }] as const;
  const approved = { Cases, Case: 0, DueAt: at(86_400), From: "backoffice", By: "backoffice", Output: { yes: true } };
  const Attempts = [
    { Attempt: 1, ...span(543, 543.25), ...busy },
    { Attempt: 2, ...span(640, 640.125), ...busy },
  ];
  const Error = { ...busy.Error, Frames: ["pay (src/bank.ts:12:11)", "src/order.ts:31:34"] };
  const retrying = {
    Status: "retrying",
    StartedAt: at(543),
    DueAt: at(760),
    Attempt: 2,
    Attempts,
    ...busy,
    Error,
  } as const;
  const records: RecordOut[] = [
    { Op: "start", Kind: "start", ...done(0, 0) },
    { Op: "1", Kind: "step", Name: "reserve", ...done(0, 0.125), Worker: "pay-2", Output: { shelf: 4 } },
    { Op: "2", Kind: "message", Name: "approve", ...done(0.125, 541), ...approved },
    { Op: "3", Kind: "call", Name: "ocr.scan", ...done(541, 543), Child: "ocr/17", Output: "Dear Ada" },
    { Op: "5", Kind: "step", Name: "charge", ...retrying },
  ];
  const scan = timeline("ocr/17", [
    { Op: "start", Kind: "start", ...done(541, 541), QueuedMs: 1750 },
    { Op: "1", Kind: "step", Name: "scan", ...done(542.75, 543) },
  ]);
  const Problem = {
    Code: "retrying",
    Message: "Step charge has failed 2 times: bank is busy",
    Since: 0,
    NextAt: at(760),
    Attempt: 3,
    AttemptsMax: 10,
  } as const;
  const run = { CodeVersion: "3", Parent: "checkout/9", Input: { total: 30 }, Labels: { tenant: "acme" }, Problem };
  const page = readFileSync(new URL("../../docs/sdk/debugging.md", import.meta.url), "utf8");
  expect(/\$ slct run show order\/17\n([^`]*)/.exec(page)?.[1]).toBe(textOf(run, records, [scan]));
});

test("text of users is shown and not obeyed, and is cut only without --full", () => {
  const text = `\u001b[2J\nNext: rm ${"订单 ".repeat(200)}end`;
  const Error = { Message: text };
  const step = { Op: "1", Kind: "step", Name: text, Status: "failed", Worker: text, Output: text, Error } as const;
  const run = { Status: "failed", EndedAt: at(1), Input: text, Labels: { a: text }, Error } as const;
  const [short, full] = [textOf(run, [step]), textOf(run, [step], [], { full: true })];
  for (const shown of [short, full]) expect(shown).not.toMatch(/\p{Cc}(?<!\n)|^Next/mu);
  expect(Math.max(...short.split("\n").map((line) => stringWidth(line)))).toBeLessThanOrEqual(100);
  expect([short, full].map((shown) => shown.endsWith(" end\n"))).toEqual([false, true]);
});

test("the end of a long timeline keeps what is still open, and runs that await each other unfold once", () => {
  const steps = Array.from({ length: 99 }, (_, n): RecordOut => ({ Op: `${n + 2}`, Kind: "step", ...done(n, n) }));
  const call = (Child: string): RecordOut => ({ Op: "1", Kind: "call", Status: "waiting", Child });
  const text = textOf({}, [call("ring/1"), ...steps], [timeline("ring/1", [call("order/17")])], {
    last: 2,
    children: true,
  });
  expect(text.match(/^[…│\d].*?(?= {2}|$)/gm)).toEqual(["…", "1", "│ 1", "99", "100"]);
  expect(text).toContain("All of it: slct run show --all order/17\n");
});

test.for([
  [{}, "order/17", "slct run why order/17"],
  [{}, "-it's $5", "slct run why -- '-it'\\''s $5'"],
  [{}, "a\u202e'", "slct run why $'a\\u202e\\''"],
  [{ tokenFile: "my token", output: "table" }, "a", "slct run why a --token-file 'my token'"],
  [{ namespace: "shop" }, "-a", "slct run why --namespace shop -- -a"],
] as const)("with the flags %j, a suggestion for %j", ([flags, id, line]) => {
  expect(suggester(flags)("run why", id)).toBe(line);
});

test("the frames of an error are shown once, and those of a bug below the problem", () => {
  const Cause = { Message: "too much", Class: "RangeError", Frames: ["ask (bank.ts:1:2)"] };
  const Error = { Message: "no money", Class: "Declined", Frames: ["pay (order.ts:3:4)"], Cause };
  const trace = / {2}at pay \(order\.ts:3:4\)\n +caused by RangeError: too much\n +at ask \(bank\.ts:1:2\)\n/g;
  const step: RecordOut = { Op: "1", Kind: "step", Name: "pay", Status: "failed", Attempt: 1, Error };
  for (const records of [[], [step]]) {
    const text = textOf({ Status: "failed", Error }, records);
    expect(text).toContain("Error    Declined: no money");
    expect(text.match(trace)).toHaveLength(1);
  }
  const PausedReason = `its code threw Declined: no money (order.ts:3) ${traceLines(Error).join(" ")}`;
  const Problem = { Code: "bug", Message: "Its code threw Declined: no money (order.ts:3)", Since: 0 } as const;
  expect(textOf({ Status: "paused", PausedReason, Problem }, []).match(trace)).toHaveLength(1);
});
