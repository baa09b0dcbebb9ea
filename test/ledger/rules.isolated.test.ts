/**
 * A rule that catches nothing would pass for ever. So each rule that no case of faults.ts has broken gets a history that is
 * correct, and must then object to a falsified copy of it.
 */
import { expect, test } from "vitest";
import type { Action, Block, Program, Statement } from "../../tools/ledger/case.ts";
import { History, type Change, type Event } from "../../tools/ledger/history.ts";
import { judge, ruleNames, type RuleName } from "../../tools/ledger/judge.ts";
import { trialOf } from "../../tools/ledger/ledger.ts";
import { releases } from "../migrations/sdks.ts";
import { faults } from "./faults.ts";

/** Gives the event that the judge gets in place of the true one, or undefined to leave that as it is. */
type Falsify = (event: Event) => Event | undefined;

interface Forgery {
  readonly program: Program;
  readonly story: readonly Action[];
  readonly falsify?: Falsify;
  /** The judge is told that the program has these limits. */
  readonly claims?: Partial<Program["main"]>;
}

const main = (...body: Block): Program => ({ main: { body } });
const start: Action = { do: "start", thenWait: "1s" };
const twoStarts: Action = { do: "start", count: 2 };
const failing = () => main({ kind: "charge", once: true, fails: "declines" });
const lasting = () => main({ kind: "charge" }, { kind: "sleep", time: "10m" }, { kind: "charge" });
const listening = () => main({ kind: "signal", time: "5m" }, { kind: "signal", time: "5m" });
const refusal = Object.assign(new Error("no"), { code: "bad_request" });

function withOutput(...inputs: readonly string[]): Falsify {
  const output = inputs.map((input) => ({ input, isOrdered: true }));
  return (event) => (event.is === "completed" ? { ...event, output } : undefined);
}

function withDryRun(fields: object): Falsify {
  return (event) =>
    event.is === "verb" && event.dryRun ? { ...event, dryRun: { ...event.dryRun, ...fields } } : undefined;
}

function offering(op: "send" | "recv"): Statement {
  return { kind: "offer", cases: [{ op, chan: "van" }], time: "5m" };
}

/** The runs of the tenant `x` are orders, and the others are couriers. */
const market = () => main({ kind: "role", body: [offering("send")], other: [offering("recv")] });
const order: Action = { ...start, tenant: "x" };
const courier: Action = { ...start, tenant: "y" };

const forgeries: Partial<Record<RuleName, Forgery>> = {
  "once-repeated": { program: failing(), story: [start], falsify: withDryRun({ Again: [] }) },
  "key-shared": {
    program: lasting(),
    story: [start],
    falsify: (event) => (event.is === "call" ? { ...event, key: "the same" } : undefined),
  },
  "result-hidden": {
    program: {
      ...main(
        { kind: "race", body: [{ kind: "charge" }], other: [{ kind: "charge", seconds: 5, compensation: {} }] },
        { kind: "sleep", time: "1m" },
        { kind: "charge", fails: "declines" },
      ),
      ignoresAborts: true,
    },
    story: [start],
    falsify: (event) => (event.is === "result" ? { ...event, is: "note", text: "hidden" } : undefined),
  },
  "signal-order": {
    program: listening(),
    story: [start, { do: "tell", count: 2 }],
    falsify: withOutput("signal 2", "signal 1"),
  },
  "input-twice": {
    program: listening(),
    story: [start, { do: "tell", count: 2 }],
    falsify: withOutput("signal 1", "signal 1"),
  },
  "booked-twice": {
    program: main({ kind: "loop", body: [{ kind: "listen", time: "1m" }] }),
    story: [start, { do: "outage", actions: 1 }, { do: "tell", count: 2, thenWait: "4m" }],
    falsify: (event) => (event.is === "booked" ? { ...event, value: "signal 1" } : undefined),
  },
  "change-repeated": {
    program: { ...main({ kind: "change" }), alwaysReplays: true },
    story: [start],
    falsify: (event) => (event.is === "changed" ? { ...event, length: 2 } : undefined),
  },
  "clock-jumps": {
    program: { ...main({ kind: "clock", seconds: 20 }, { kind: "sleep", time: "1m" }), alwaysReplays: true },
    story: [start],
    falsify: (event) => (event.is === "time" ? { ...event, nowMs: event.atMs } : undefined),
  },
  "clock-stands": {
    program: main({ kind: "sleep", time: "1m" }, { kind: "clock" }),
    story: [start],
    falsify: (event) => (event.is === "time" ? { ...event, nowMs: 0 } : undefined),
  },
  "deadline-early": {
    program: main({ kind: "approval", time: "5m", isDeadline: true }),
    story: [
      { do: "outage", actions: 1 },
      { do: "start", thenWait: "25m" },
    ],
    falsify: (event) => (event.is === "wait" ? { ...event, atMs: event.atMs - 60_000 } : undefined),
  },
  "deadline-wins": {
    program: main({ kind: "signal", time: "5m", isDeadline: true, first: "2m" }),
    story: [start, { do: "outage", actions: 1 }, { do: "tell", thenWait: "25m" }],
    falsify: (event) => (event.is === "wait" ? { ...event, value: undefined } : undefined),
  },
  "interruption-ignored": {
    program: main({ kind: "charge" }, { kind: "bug", way: "finally" }),
    story: [start],
    claims: { timeout: "3m" },
  },
  "tally-untrue": {
    program: { ...lasting(), hasTally: true },
    story: [start],
    falsify: (event) => (event.is === "completed" ? { ...event, vars: {} } : undefined),
  },
  "answer-untrue": {
    program: main({ kind: "request", time: "5m" }),
    story: [start, { do: "ask" }],
    falsify: (event) => (event.is === "asked" ? { ...event, response: "question 2" } : undefined),
  },
  "keys-untrue": {
    program: failing(),
    story: [start],
    falsify: withDryRun({ Again: [{ ID: "main/a", Kind: "step", Name: "charge1", Keys: "new" }] }),
  },
  "child-unannounced": {
    program: { ...main({ kind: "call" }), child: lasting().main },
    story: [start, { do: "reset" }],
    falsify: withDryRun({ Cancelled: [] }),
  },
  "dry-run-differs": {
    program: lasting(),
    story: [start, { do: "reset" }],
    falsify: (event) => (event.is === "verb" ? { ...event, refusal } : undefined),
  },
  "value-twice": {
    program: market(),
    story: [order, order, courier, courier],
    falsify: (event) => (event.is === "call" ? { ...event, books: "a/offer2:van" } : undefined),
  },
  "value-lost": {
    program: market(),
    story: [{ do: "trade", op: "send", chan: "depot" }],
    falsify: (event) => (event.is === "traded" && event.op === "recv" ? { ...event, is: "declined" } : undefined),
  },
  "loser-acted": {
    program: market(),
    story: [order, courier],
    falsify: (event) => (event.is === "met" && event.op === "send" ? { ...event, is: "note", text: "" } : undefined),
  },
  "stopped-met": {
    program: market(),
    story: [order, courier],
    falsify: (event) => {
      if (event.is !== "lines") return undefined;
      const pausing = (change: Change): Change => (change.Kind === "put_back" ? { ...change, Kind: "paused" } : change);
      return { ...event, changes: event.changes.map(pausing) };
    },
  },
  "never-met": {
    program: main({ kind: "role", body: [offering("send")], other: [offering("send")] }),
    story: [order, courier],
    falsify: (event) =>
      event.is === "withdrawn" && event.run === "main/b"
        ? { ...event, sides: [{ op: "recv", chan: "van" }] }
        : undefined,
  },
  overtaken: {
    program: market(),
    story: [order, order, courier],
    falsify: (event) =>
      event.is === "offered" && event.run === "main/a" ? { ...event, atMs: event.atMs + 1500 } : undefined,
  },
  "wrong-party": {
    program: market(),
    story: [order, courier],
    falsify: (event) => (event.is === "met" ? { ...event, party: "client" } : undefined),
  },
  "limit-exceeded": { program: lasting(), story: [twoStarts], claims: { concurrency: 1 } },
  "place-kept": {
    program: main({ kind: "take", body: [] }),
    story: [start],
    falsify: (event) => (event.is === "audit" ? { ...event, isFree: false } : undefined),
  },
  "rate-exceeded": { program: lasting(), story: [twoStarts], claims: { rate: 1 } },
  "schedule-broken": {
    program: lasting(),
    story: [{ do: "schedule", overlap: "allow" }],
    falsify: (event) => (event.is === "scheduled" ? { ...event, overlap: "skip" } : undefined),
  },
  "retry-refused": {
    program: failing(),
    story: [start],
    falsify: (event) => (event.is === "verb" ? { ...event, dryRun: undefined, refusal } : undefined),
  },
  "resume-refused": {
    program: main({ kind: "charge" }, { kind: "bug" }),
    story: [start],
    falsify: (event) => (event.is === "verb" ? { ...event, dryRun: undefined, refusal } : undefined),
  },
  "error-escapes": {
    program: failing(),
    story: [start],
    falsify: (event) => (event.is === "verb" ? { ...event, refusal: new TypeError("a bug") } : undefined),
  },
};

test.for(Object.entries(forgeries))("%s objects to a falsified history", async ([rule, forgery]) => {
  const { program, story, falsify, claims } = forgery;
  const { history, verdict } = await trialOf({ seed: 1, program, story }, releases);
  expect([...verdict]).toEqual([]);

  const falsified = new History(() => 0);
  falsified.events.push(...history.events.map((event) => falsify?.(event) ?? event));
  const claimed = { ...program, main: { ...program.main, ...claims } };
  expect([...judge(falsified, claimed).keys()]).toContain(rule);
});

test.for(["step", "helper"] as const)("refund-missing objects if an unawaited %s is dropped", async (unawaited) => {
  const program = main({ kind: "charge", compensation: { unawaited } }, { kind: "charge", fails: "declines" });
  const { history, verdict } = await trialOf({ seed: 1, program, story: [start] }, releases);
  expect([...verdict]).toEqual([]);

  const isRefund = (event: Event) => event.is === "refunded" || (event.is === "call" && event.kind === "refund");
  const withoutRefund = new History(() => 0);
  withoutRefund.events.push(...history.events.filter((event) => !isRefund(event)));
  expect([...judge(withoutRefund, program).keys()]).toContain("refund-missing");
});

test.for(["main/c", "unread", undefined])("wrong-party objects to a receipt that says %s", async (party) => {
  const sending: Statement = { kind: "offer", cases: [{ op: "send", chan: "van", hasReceipt: true }], time: "5m" };
  const program = main({ kind: "role", body: [sending], other: [offering("recv")] });
  const { history, verdict } = await trialOf({ seed: 1, program, story: [order, courier] }, releases);
  expect([[...verdict], history.all("receipt").at(0)?.party]).toEqual([[], "main/b"]);

  const falsified = new History(() => 0);
  falsified.events.push(...history.events.map((event) => (event.is === "receipt" ? { ...event, party } : event)));
  expect([...judge(falsified, program).keys()]).toEqual(["wrong-party"]);
});

test("retry-refused objects to a refusal for a single attempt that neither a call nor a crash explains", async () => {
  const program = main(
    { kind: "charge", seconds: 20 },
    { kind: "go", body: [{ kind: "charge", once: true }], other: [{ kind: "activity", fails: "declines" }] },
  );
  const story: Action[] = [{ do: "start" }, { do: "crash", isStored: true }];
  const { history } = await trialOf({ seed: 1, program, story }, releases);

  const withoutCrash = new History(() => 0);
  withoutCrash.events.push(...history.events.filter(({ is }) => is !== "last write"));
  expect([...judge(withoutCrash, program).keys()]).toEqual(["retry-refused"]);
});

test("tally-untrue objects to each kind of wrong tally", async () => {
  const caught = main({ kind: "charge" }, { kind: "try", body: [{ kind: "charge" }, ...failing().main.body] });
  const program: Program = { ...caught, hasTally: true };
  const { history, verdict } = await trialOf({ seed: 1, program, story: [start] }, releases);
  expect([...verdict]).toEqual([]);

  const objectionTo = (sum: number, ...receipts: readonly string[]) => {
    const falsified = new History(() => 0);
    const vars = { receipts, sum };
    falsified.events.push(...history.events.map((event) => (event.is === "completed" ? { ...event, vars } : event)));
    return judge(falsified, program).get("tally-untrue");
  };
  const [first, inTry] = ["a/charge1#1", "a/charge3#2"] as const;
  expect(objectionTo(204, first, inTry)).toBeUndefined();
  expect(objectionTo(103, inTry)).toContain(`has lost ${first}`);
  expect(objectionTo(101, first)).toContain(`has lost ${inTry}`);
  expect(objectionTo(307, first, inTry, inTry)).toContain("has a/charge3 twice");
  expect(objectionTo(313, first, inTry, "a/charge9#3")).toContain("which no statement has returned");
  expect(objectionTo(305, first, inTry)).toContain("is 305, but its receipts add up to 204");
});

test("each rule has a fault or a falsified history", () => {
  const shown = [...Object.values(faults).map(({ broke }) => broke), ...Object.keys(forgeries)];
  expect(ruleNames.filter((rule) => !shown.includes(rule))).toEqual([]);
});
