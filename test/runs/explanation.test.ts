/**
 * One table of situations. Each row has the explanation, the last line of `slct run why`, and what the console offers.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { adviceOf, controlsOf } from "../../console/run/controls.ts";
import type { Action } from "../../runs/views/advice.ts";
import { explain, explainBriefly } from "../../runs/views/explanation.ts";
import type { LinkOut, WaitOut, WhyOut } from "../../protocol/http/inspection.ts";
import { resultChannel } from "../../protocol/frozen/names.ts";
import { inboxPrefix } from "../../protocol/names.ts";
import { problemCodes, type LimitWaitOut, type RunOut, type RunProblemOut } from "../../protocol/http/runs.ts";
import { phraseText } from "../../src/cli/runs/phrase-text.ts";
import type { Facts } from "../../src/cli/why/facts.ts";
import { whyText } from "../../src/cli/why/text.ts";

const id = "order/1";
const nowMs = 600_000;

function state(more: Partial<WhyOut>): Facts {
  const why: WhyOut = {
    ID: id,
    Status: "waiting",
    Since: 0,
    Attempt: 1,
    Waits: [],
    Links: [],
    KnownSince: 0,
    Complete: true,
  };
  return { why: { ...why, ...more } };
}

function runOut(more: Partial<RunOut>): RunOut {
  return { ID: id, Type: "order", Status: "waiting", CreatedAt: 0, UpdatedAt: 0, Version: 1, Now: [], ...more };
}

function open(
  Status: WhyOut["Status"] & RunOut["Status"],
  run: Partial<RunOut> = {},
  why: Partial<WhyOut> = {},
): Facts {
  return { ...state({ Status, ...why }), run: runOut({ Status, ...run }) };
}

function ended(run: Partial<RunOut>): Facts {
  return { ...state({ Status: "done" }), run: runOut({ EndedAt: 2000, ...run }) };
}

function wait(Op: WaitOut["Op"], Chan: string, more: Partial<WaitOut> = {}): WaitOut {
  return { Select: "1", Case: 0, Op, Chan, Since: 0, Place: 1, Of: 1, Partners: [], ...more };
}

/** A run that waits in one select. */
function waitingAt(Waits: readonly WaitOut[], why: Partial<WhyOut> = {}): Facts {
  const Cases = Waits.flatMap(({ Op, ...wait }) => (Op === "take" ? [] : { Op, ...wait }));
  return open("waiting", { Now: [{ Op: "1", Kind: "select", Status: "waiting", Cases }] }, { Waits, ...why });
}

function problem(Code: RunProblemOut["Code"]): { Problem: RunProblemOut } {
  return { Problem: { Code, Message: "It has a problem.", Since: 0 } };
}

function atLimit(more: Partial<LimitWaitOut>): Facts {
  return open("waiting", { Limit: { Name: "export", Kind: "rate", Message: "Waits for a limit.", ...more } });
}

const retrying = open("waiting", {
  Problem: { Code: "retrying", Message: "Step pay has failed once: busy", Since: 0, NextAt: nowMs + 40_000 },
});
const childLink: LinkOut = { ID: id, Op: "recv", Chan: resultChannel("pay/1"), For: "pay/1", Because: "process" };
const atChild = waitingAt(
  [wait("recv", childLink.Chan, { Partners: [{ Kind: "state", ID: "pay/1", Because: "process" }] })],
  {
    Links: [childLink],
  },
);

function blockedBy(child: Partial<RunOut>): Facts {
  return { ...atChild, blockers: [{ run: runOut({ ID: "pay/1", Type: "pay", ...child }), through: [] }] };
}

interface Row {
  readonly facts: Facts;
  /** The sentence, the notes and the blockers. */
  readonly says: readonly string[];
  /** The kinds of the actions. */
  readonly actions: readonly Action["kind"][];
  readonly command: string;
  /** The advice, then the buttons and links in brackets. */
  readonly page: readonly string[];
}

const situations: Readonly<Record<string, Row>> = {
  "a retrying step": {
    facts: retrying,
    says: ["Step pay has failed once: busy. Next attempt in 40 s."],
    actions: ["timeline", "listRetrying"],
    command: "slct run show order/1",
    page: ["[Retrying runs of order]"],
  },
  "many retrying runs": {
    facts: { ...retrying, others: { count: 2, isComplete: false } },
    says: ["Step pay has failed once: busy. Next attempt in 40 s.", "At least 2 other runs of order are retrying."],
    actions: ["listRetrying", "timeline"],
    command: "slct run ls --type order --status retrying",
    page: ["[Retrying runs of order]"],
  },
  "no worker": {
    facts: open("pending", problem("no_worker")),
    says: ["It has a problem."],
    actions: ["listWorkers", "timeline"],
    command: "start a worker for order, then look for it with slct workers",
    page: ["Start a worker for order, then look for it among the workers.", "[See the workers]"],
  },
  "a cancellation without a worker": {
    facts: open("pending", {
      ...problem("no_worker"),
      Now: [{ Op: "cancel", Kind: "cancel", Status: "unread", EndedAt: nowMs - 5000 }],
    }),
    says: [
      "It has a problem.",
      "It was cancelled 5 s ago. The cancellation waits for a worker, because the code must handle it.",
    ],
    actions: ["terminate", "listWorkers", "timeline"],
    command: "start a worker for order, or slct run terminate order/1",
    page: ["Start a worker for order, or terminate order/1.", "[Terminate order/1…]", "[See the workers]"],
  },
  "a hold": {
    facts: open("pending", problem("held")),
    says: ["It has a problem."],
    actions: ["watch", "timeline"],
    command: "end the hold, then slct run why -w order/1",
    page: ["End the hold, then watch order/1."],
  },
  "no version": {
    facts: open("pending", { ...problem("no_version"), CodeVersion: "7" }),
    says: ["It has a problem."],
    actions: ["terminate", "listWorkers", "timeline"],
    command: "deploy version 7, or slct run terminate order/1",
    page: ["Deploy version 7, or terminate order/1.", "[Terminate order/1…]", "[See the workers]"],
  },
  "changed code": {
    facts: open("paused", problem("code_changed")),
    says: ["It has a problem."],
    actions: ["resume", "timeline"],
    command: "deploy the code that this run began with, then slct run resume order/1",
    page: ["Deploy the code that this run began with, then resume order/1.", "[Resume order/1…]"],
  },
  "changed code, before the pause": {
    facts: open("pending", problem("code_changed")),
    says: ["It has a problem."],
    actions: ["watch", "timeline"],
    command: "deploy the code that this run began with, then slct run why -w order/1",
    page: ["Deploy the code that this run began with, then watch order/1."],
  },
  "a bug": {
    facts: open("paused", problem("bug")),
    says: ["It has a problem."],
    actions: ["resume", "timeline"],
    command: "correct the code and deploy it, then slct run resume order/1",
    page: ["Correct the code and deploy it, then resume order/1.", "[Resume order/1…]"],
  },
  "too much data": {
    facts: open("paused", problem("too_large")),
    says: ["It has a problem."],
    actions: ["resume", "timeline"],
    command: "deploy code that stores less, or raise the limit, then slct run resume order/1",
    page: ["Deploy code that stores less, or raise the limit, then resume order/1.", "[Resume order/1…]"],
  },
  "a refused commit": {
    facts: open("paused", problem("refused")),
    says: ["It has a problem."],
    actions: ["resume", "timeline"],
    command: "remove the cause of this refusal, then slct run resume order/1",
    page: ["Remove the cause of this refusal, then resume order/1.", "[Resume order/1…]"],
  },
  "no attempts left": {
    facts: open("paused", problem("out_of_attempts")),
    says: ["It has a problem."],
    actions: ["resume", "timeline"],
    command: "remove what makes the attempts fail, then slct run resume order/1",
    page: ["Remove what makes the attempts fail, then resume order/1.", "[Resume order/1…]"],
  },
  "a run that is stuck": {
    facts: open("waiting", problem("stuck"), { Links: [childLink] }),
    says: ["It has a problem."],
    actions: ["explain", "timeline"],
    command: "slct run why pay/1",
    page: ["[Open pay/1]"],
  },
  "a run whose step has stalled": {
    facts: open("running", problem("stalled")),
    says: ["It has a problem."],
    actions: ["watch", "timeline"],
    command: "if the step hangs, stop its worker so that it gets another attempt, then slct run why -w order/1",
    page: ["If the step hangs, stop its worker so that it gets another attempt, then watch order/1."],
  },
  "a run that was released": {
    facts: open("pending", problem("given_back")),
    says: ["It has a problem."],
    actions: ["watch", "timeline"],
    command: "remove the cause that the worker names, then slct run why -w order/1",
    page: ["Remove the cause that the worker names, then watch order/1."],
  },
  "a failed compensation": {
    facts: ended({ Status: "cancelled", Error: { Message: "cancelled" }, ...problem("owed") }),
    says: ["It has a problem.", "It was cancelled after 2.0 s."],
    actions: ["retry", "timeline"],
    command: "remove the cause of that failure, then slct run retry order/1",
    page: ["Remove the cause of that failure, then retry order/1.", "[Retry order/1…]"],
  },
  "a failed compensation that no retry can finish": {
    facts: { ...ended({ Status: "failed", ...problem("owed") }), canRetry: false },
    says: ["It has a problem.", "It failed after 2.0 s."],
    actions: ["timeline"],
    command: "slct run show order/1",
    page: [],
  },
  "a failed run": {
    facts: ended({ Status: "failed", Error: { Class: "Declined", Message: "no money" } }),
    says: ["It failed after 2.0 s: Declined: no money"],
    actions: ["previewRetry", "timeline"],
    command: "slct run retry --dry-run order/1",
    page: ["[Retry order/1…]"],
  },
  "a completed run": {
    facts: ended({ Status: "completed" }),
    says: ["It completed in 2.0 s."],
    actions: ["timeline"],
    command: "slct run show order/1",
    page: [],
  },
  "a queued run": {
    facts: open("pending"),
    says: ["It is in its queue until a worker is free."],
    actions: ["watch", "timeline"],
    command: "start a worker, then slct run why -w order/1",
    page: ["Start a worker, then watch order/1."],
  },
  "a running step": {
    facts: open(
      "running",
      { Now: [{ Op: "1", Kind: "step", Name: "pack", Status: "running" }] },
      { Worker: "desk", LeaseUntil: nowMs + 9000 },
    ),
    says: ["It runs the step pack.", "It is with desk, attempt 1. The lease ends in 9 s."],
    actions: ["timeline"],
    command: "slct run show order/1",
    page: [],
  },
  "a pause by a person": {
    facts: open("paused", {}, { PausedReason: "audit" }),
    says: ["It was paused: audit"],
    actions: ["resume", "timeline"],
    command: "slct run resume order/1",
    page: ["[Resume order/1…]"],
  },
  "a full limit": {
    facts: atLimit({ Declared: "1/s", Key: "acme" }),
    says: ["Waits for a limit."],
    actions: ["setLimit", "timeline", "listLimits"],
    command: "wait, or change the limit with slct limit set --rate VALUE --key acme export",
    page: ["Wait, or change the limit.", "[See the limits]"],
  },
  "a limit that a step holds": {
    facts: atLimit({ HeldUntil: nowMs + 1000 }),
    says: ["Waits for a limit."],
    actions: ["watch", "timeline", "listLimits"],
    command: "wait until the hold ends, then slct run why -w order/1",
    page: ["Wait until the hold ends, then watch order/1.", "[See the limits]"],
  },
  "a limit without a worker": {
    facts: atLimit({ UnservedSince: 0 }),
    says: ["Waits for a limit."],
    actions: ["listWorkers", "timeline", "listLimits"],
    command: "start a worker, then look for it with slct workers",
    page: ["Start a worker, then look for it among the workers.", "[See the workers]", "[See the limits]"],
  },
  "channels and a signal": {
    facts: waitingAt([wait("recv", "paid"), wait("send", "audit"), wait("recv", `${inboxPrefix(id)}approve`)]),
    says: ["Waits for a value from paid, or a receiver on audit, or the signal approve."],
    actions: ["tell", "send", "receive", "timeline"],
    command: "slct run tell order/1 approve VALUE",
    page: ["[Tell approve…]", "[Send to paid…]", "[Receive from audit…]"],
  },
  "a child": {
    facts: atChild,
    says: ["Waits for the result of pay/1."],
    actions: ["explain", "timeline"],
    command: "slct run why pay/1",
    page: ["[Open pay/1]"],
  },
  "a child with a bug": {
    facts: blockedBy({ Status: "paused", ...problem("bug") }),
    says: ["Waits for the result of pay/1.", "pay/1 does not continue: It has a problem."],
    actions: ["resume", "timeline", "explain"],
    command: "correct the code and deploy it, then slct run resume pay/1",
    page: ["Correct the code and deploy it, then resume pay/1.", "[Resume pay/1…]", "[Open pay/1]"],
  },
  "a paused child": {
    facts: blockedBy({ Status: "paused" }),
    says: ["Waits for the result of pay/1.", "pay/1 does not continue: It was paused."],
    actions: ["resume", "timeline", "explain"],
    command: "slct run resume pay/1",
    page: ["[Resume pay/1…]", "[Open pay/1]"],
  },
  "a run that does not exist": {
    facts: waitingAt([wait("recv", childLink.Chan)]),
    says: ["Waits for the result of pay/1."],
    actions: ["cancel", "timeline"],
    command: "start the run pay/1, or slct run cancel order/1",
    page: ["Start the run pay/1, or cancel order/1.", "[Cancel order/1…]"],
  },
  "a deadlock": {
    facts: waitingAt(atChild.why.Waits, {
      Circle: { Kind: "circle", Since: 0, Members: [id, "pay/1"], Links: [childLink], Until: nowMs + 5000 },
    }),
    says: ["Waits in a cycle of 2 runs. A timer may end it in 5 s."],
    actions: ["cancel", "explain", "timeline"],
    command: "slct run cancel order/1",
    page: ["Next: cancel order/1.", "[Cancel order/1…]", "[Open pay/1]"],
  },
  "a state at a channel": {
    facts: state({ Waits: [wait("recv", "paid")] }),
    says: ["It has waited 10 min for a value from paid. Nobody has sent one so far."],
    actions: ["send", "history"],
    command: "slct send paid VALUE",
    page: ["[Send to paid…]"],
  },
  "a state without cases": {
    facts: state({}),
    says: ["Its selects have no cases, so nothing can wake it."],
    actions: ["history"],
    command: "slct run history order/1",
    page: [],
  },
  "a state whose callback fails": {
    facts: state({ Status: "pending", Callback: "http://shop/", DelayedUntil: nowMs + 3000 }),
    says: ["Attempt 2 can begin in 3 s.", "Its callback is http://shop/."],
    actions: ["watch", "history"],
    command: "check the receiver, then slct run why -w order/1",
    page: ["Check the receiver, then watch order/1."],
  },
  "a state without attempts": {
    facts: state({ Status: "paused", PausedReason: "attempts", Attempt: 3 }),
    says: ["It gave up after 3 attempts."],
    actions: ["resume", "history"],
    command: "slct state resume order/1",
    page: [],
  },
  "a failed state": {
    facts: state({ Status: "failed" }),
    says: ["It has failed."],
    actions: ["data", "history"],
    command: "slct state get order/1",
    page: [],
  },
};

beforeAll(() => void vi.setSystemTime(nowMs));
afterAll(() => void vi.useRealTimers());

describe.each(Object.entries(situations))("%s", (_, row) => {
  const { sentence, topic, notes, blockers, hint, actions } = explain(row.facts);

  test("the explanation", () => {
    const phrases = [sentence, ...notes, ...blockers.map((one) => [one.id, ...one.predicate])];
    expect(phrases.map((phrase) => phraseText(phrase, nowMs))).toEqual(row.says);
    expect(actions.map(({ kind }) => kind)).toEqual(row.actions);
  });

  test("the command", () => {
    const lines = whyText(row.facts).trimEnd().split("\n");
    const hasList = topic === "waits" && row.facts.why.Waits.length > 0;
    expect(lines).toEqual(expect.arrayContaining([...row.says.slice(hasList ? 1 : 0), ...(hint ? [hint] : [])]));
    expect(lines.at(-1)).toBe(`Next: ${row.command}`);
  });

  test("the console", () => {
    const textsFor = (mayWrite: boolean): string[] =>
      controlsOf(actions, { id, isRun: "run" in row.facts, mayWrite: () => mayWrite }).map(({ text }) => `[${text}]`);
    expect([...adviceOf(actions), ...textsFor(true)]).toEqual(row.page);
    // Only a button opens a dialog, and a token that may only read gets none.
    expect(textsFor(false)).toEqual(textsFor(true).filter((text) => !text.endsWith("…]")));
  });
});

test("the table has each problem", () => {
  const codes = Object.values(situations).flatMap(({ facts }) => facts.run?.Problem?.Code ?? []);
  expect(new Set(codes)).toEqual(new Set(problemCodes));
});

test("the run alone is enough to offer its signals, and the page of its state sends to their channels", () => {
  const Cases = [{ Op: "recv", Chan: `${inboxPrefix(id)}f00d`, Inbox: "a/b" }] as const;
  const Now = [{ Op: "1", Kind: "message", Status: "waiting", Cases }] as const;
  const { actions } = explain({ run: runOut({ Status: "running", Now }) });
  const textsOn = (isRun: boolean) => controlsOf(actions, { id, isRun, mayWrite: () => true }).map(({ text }) => text);
  expect([textsOn(true), textsOn(false)]).toEqual([["Tell a/b…"], [`Send to ${Cases[0].Chan}…`]]);
});

test("the brief explanation names the first awaited run that does not go on", () => {
  const awaited = [
    { ID: "nap/1", Status: "waiting" },
    { ID: "pay/1", Status: "paused", PausedReason: "audit" },
  ] as const;
  expect(explainBriefly({ ID: id, Status: "waiting" }, awaited)).toBe(
    "order/1 is waiting for pay/1, which is paused: audit",
  );
});
