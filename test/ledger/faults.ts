/**
 * A small case for each fault that the ledger has found, with the rule that the case broke while the fault existed.
 *
 * A case stays here when its fault is mended. It must then keep all rules.
 */
import type { Action, Block, Case, OfferCase, Program, Statement, StatementOf } from "../../tools/ledger/case.ts";
import type { RuleName } from "../../tools/ledger/judge.ts";

export interface Fault extends Omit<Case, "seed"> {
  readonly broke: RuleName;
}

const charge = (fields: Partial<StatementOf<"charge">> = {}): Statement => ({ kind: "charge", ...fields });
const refundable = () => charge({ compensation: {} });
const declined = (onlyItem?: number) => charge({ fails: "declines", onlyItem });
const sleep = (time: string): Statement => ({ kind: "sleep", time });
const signal = (): Statement => ({ kind: "signal", time: "20m" });
const approval = (): Statement => ({ kind: "approval", time: "5m" });
const map = (items: number, ...body: Block): Statement => ({ kind: "map", items, body });
const nextToLoop = (body: Block, ...other: Block): Statement => ({ kind: "go", body: [{ kind: "loop", body }], other });
const main = (...body: Block): Program => ({ main: { body } });
const counted = (...body: Block): Program => ({ ...main(...body), hasTally: true });
const loop = (...body: Block): Statement => ({ kind: "loop", body });
const message = (key = "x"): StatementOf<"message"> => ({ kind: "message", key });

const start = { do: "start", thenWait: "10s" } satisfies Action;
const tell: Action = { do: "tell", thenWait: "1s" };
const owing = () => main(charge({ compensation: { fails: "declines" } }), declined());
const unpaidRefund = () => charge({ compensation: { fails: "is down" } });
const earlyDebt = () => charge({ compensation: { isEarly: true, fails: "declines" } });
const bugWithFinally = (): Statement => ({ kind: "bug", way: "finally" });
const forFiveMinutes = (...body: Block): Statement => ({ kind: "scope", timeout: "5m", body });
const timedOutBug = () => forFiveMinutes(sleep("5m"), bugWithFinally());

const withDeposit = (kind: "catch" | "finally", ...body: Block): Statement => ({
  kind,
  hasDeposit: true,
  body,
  other: [],
});

const offer = (...cases: OfferCase[]): StatementOf<"offer"> => ({ kind: "offer", cases, time: "3h" });
const sending = { op: "send", chan: "van" } as const;
const receiving = { op: "recv", chan: "van" } as const;
const clientSends: Action = { do: "trade", ...sending, thenWait: "1s" };
const clientReceives: Action = { do: "trade", ...receiving, thenWait: "1s" };
const outage: Action = { do: "outage", actions: 2 };

export const faults: Readonly<Record<string, Fault>> = {
  "a cancelled run still sends": {
    broke: "stopped-met",
    program: main(offer(sending)),
    story: [start, outage, { do: "cancel" }, clientReceives],
  },
  "a paused run takes a value": {
    broke: "stopped-met",
    program: main(offer(receiving)),
    story: [start, { do: "toggle pause" }, clientSends],
  },
  "two branches of one select both send": {
    broke: "loser-acted",
    program: main({ ...offer(sending, { op: "send", chan: "depot" }), idiom: "branches" }),
    story: [{ ...clientReceives, isPatient: true }, start],
  },
  "a termination hides a value that no worker has seen": {
    broke: "value-lost",
    program: main(offer(receiving)),
    story: [start, outage, clientSends, { do: "terminate" }],
  },
  "the schema of a receiver destroys a value": {
    broke: "value-lost",
    program: main(offer({ ...receiving, isStrict: true })),
    story: [start, clientSends],
  },
  "a renamed channel loses a value": {
    broke: "value-lost",
    program: { ...main(loop(offer({ ...receiving, renamedTo: "bike" }))), migrates: true },
    story: [start, outage, clientSends, { do: "deploy" }],
  },
  "an added case does not reach a run that waits": {
    broke: "never-met",
    program: {
      ...main({
        kind: "role",
        body: [offer({ op: "send", chan: "bike" }, { ...sending, isAdded: true })],
        other: [{ ...offer(receiving), time: "20m" }],
      }),
      migrates: true,
    },
    story: [start, { do: "deploy", thenWait: "4m" }, { ...start, tenant: "y" }],
  },
  "a signal costs a run its place in line": {
    broke: "overtaken",
    program: main({ ...offer(sending), hears: true }),
    story: [start, start, tell, clientReceives],
  },
  "a channel ignores the priority of a run": {
    broke: "overtaken",
    program: main(offer(sending)),
    story: [start, { ...start, priority: 2 }, clientReceives],
  },
  "a start from outside lacks the timeout of its workflow": {
    broke: "start-differs",
    program: { main: { body: [sleep("5m"), charge()], timeout: "1m" } },
    story: [{ do: "start", way: "http", priority: 2, thenWait: "10m" }],
  },
  "a window outlives its kind": {
    broke: "event-misshapen",
    program: { ...main(), window: "batch", swapsWindow: true },
    story: [{ do: "send", thenWait: "1s" }, { do: "deploy" }, { do: "send" }],
  },
  "a deep event loses its batch": {
    broke: "event-lost",
    program: { ...main(), window: "batch" },
    story: [{ do: "send" }, { do: "send", isDeep: true }],
  },
  "a repeated request ends the next run": {
    broke: "repeat-changes",
    program: main(charge(), sleep("1h")),
    story: [start, { do: "terminate" }, { do: "repeat" }, { do: "restart" }, { do: "repeat" }],
  },
  "a reset of a batch hands its events over a second time": {
    broke: "event-twice",
    program: { ...main(), window: "batch" },
    story: [
      { do: "send", count: 5, thenWait: "1s" },
      { do: "rewind window", by: "reset" },
    ],
  },
  "a retry with corrected code gives the key of a failed step in a finally to another step": {
    broke: "key-shared",
    program: main({
      kind: "finally",
      body: [{ kind: "bug" }, charge()],
      other: [charge({ fails: "loses its response", once: true })],
    }),
    story: [start],
  },
  "a plain retry finishes a try whose catch has refunded": {
    broke: "deposit-missing",
    program: main(withDeposit("catch", declined())),
    story: [start],
  },
  "a plain resume finishes a try whose finally has refunded": {
    broke: "deposit-missing",
    program: main(withDeposit("finally", { kind: "bug" }, charge())),
    story: [start],
  },
  "a run that is cancelled while its step is lost continues": {
    broke: "cancel-ignored",
    program: main({ kind: "try", body: [charge({ once: true, seconds: 45 })] }, charge()),
    story: [start, { do: "outage", actions: 1 }, { do: "cancel", thenWait: "10m" }],
  },
  "a failed run keeps the charge that the loser of its race has completed": {
    broke: "result-hidden",
    program: {
      ...main(
        { kind: "race", body: [charge()], other: [charge({ seconds: 5, compensation: {} })] },
        sleep("1m"),
        declined(),
      ),
      ignoresAborts: true,
    },
    story: [start],
  },
  "a dry run gives a new key to a step that keeps its own after a timeout": {
    broke: "keys-untrue",
    program: { main: { body: [charge({ seconds: 45, once: true })], timeout: "3m" } },
    story: [{ do: "start" }, { do: "outage", thenWait: "4m" }],
  },
  "a retry forgets the old branch of an iteration, and so never refunds": {
    broke: "run-stays-broken",
    program: {
      ...main(refundable(), {
        kind: "loop",
        body: [{ kind: "since", body: [], other: [{ kind: "bug", way: "unawaited" }] }],
      }),
      migrates: true,
    },
    story: [{ do: "start", thenWait: "90s" }, { do: "cancel" }],
  },
  "a retry repeats the finished step of a cancelled child": {
    broke: "step-repeated",
    program: {
      ...main(map(2, { kind: "call" })),
      child: { body: [charge({ once: true }), sleep("1m"), declined(0), sleep("10m")] },
    },
    story: [start],
  },
  "a run that is cancelled behind the finally of its bug cannot compensate": {
    broke: "run-stays-broken",
    program: main(refundable(), { kind: "bug", way: "finally" }),
    story: [start, { do: "cancel" }],
  },
  "a run that times out behind the finally of its bug cannot compensate": {
    broke: "no-way-out",
    program: { main: { body: [refundable(), { kind: "bug", way: "finally" }], timeout: "15m" } },
    story: [start],
  },
  "a run cannot resume behind the finally of its bug, because another branch has failed during the pause": {
    broke: "run-stays-broken",
    program: main({
      kind: "go",
      body: [{ kind: "bug", way: "finally" }],
      other: [{ kind: "activity", fails: "is down" }],
    }),
    story: [start],
  },
  "a signal returns to its run although a dead worker has begun to handle it": {
    broke: "booked-twice",
    program: main({ kind: "listen", time: "1m" }, { kind: "listen", time: "1m" }),
    story: [{ do: "start" }, { do: "crash" }, { do: "crash" }, { do: "tell" }],
  },
  "a rolling deployment changes the order at a limit": {
    broke: "limit-order",
    program: { main: { body: [charge(), sleep("5s")], concurrency: 1 }, secondWorker: "today" },
    story: [
      { do: "deploy", keepsOldWorkers: true },
      { do: "start", count: 5, thenWait: "4m" },
    ],
  },
  "a full worker passes over the highest priority": {
    broke: "priority-ignored",
    program: { main: { body: [charge(), sleep("5s")], concurrency: 1 }, slots: 1 },
    story: [0, 1, 2, 3].map((priority) => ({ do: "start", priority })),
  },
  "a run that is started during an outage keeps its place from a higher priority": {
    broke: "priority-ignored",
    program: { main: { body: [charge()], concurrency: 1 } },
    story: [{ do: "outage", actions: 2, thenWait: "40s" }, start, { ...start, priority: 1 }],
  },
  "a deployment without the limit gets around a stop": {
    broke: "stop-ignored",
    program: { main: { body: [charge()], concurrency: 1 }, changedLimit: "none" },
    story: [{ do: "toggle stop" }, { do: "deploy", thenWait: "10s" }, start],
  },
  "a retry sends an object a message that it has handled": {
    broke: "message-twice",
    program: main({ kind: "scope", timeout: "30s", body: [{ kind: "message", key: "x", sleep: "1m" }] }),
    story: [start],
  },
  "a termination and a reset lose the signal that has met a bug": {
    broke: "signal-lost",
    program: main(charge(), signal(), { kind: "bug" }),
    story: [start, tell, { do: "terminate" }, { do: "deploy" }, { do: "reset", from: 1 }],
  },
  "a reset overtakes the refund of the child that it cancels": {
    broke: "refund-overtaken",
    program: { ...main({ kind: "call" }), child: { body: [charge({ compensation: { sleep: "1m" } }), sleep("10m")] } },
    story: [start, { do: "reset" }],
  },
  "after the retention of a child, a retry charges with its refunded key": {
    broke: "charge-undone",
    program: { ...main({ kind: "spawn", body: [sleep("8 days")] }), child: { body: [refundable(), declined()] } },
    story: [start, { do: "retention", days: 9 }],
  },
  "a cancelled fork refunds its original": {
    broke: "refund-foreign",
    program: main(refundable(), charge(), sleep("1m")),
    story: [{ do: "start", thenWait: "4m" }, { do: "fork", from: 2, thenWait: "1s" }, { do: "cancel" }],
  },
  "a retry after a refund drops the signals that the run has read": {
    broke: "signal-lost",
    program: main(refundable(), signal(), declined()),
    story: [start, tell],
  },
  "the retention deletes a run that owes": {
    broke: "debt-forgotten",
    program: owing(),
    story: [start, { do: "retention", days: 9 }],
  },
  "a restart deletes a run that owes": {
    broke: "debt-forgotten",
    program: owing(),
    story: [start, { do: "restart" }],
  },
  "a fork repeats a charge whose refund is owed": {
    broke: "debt-repeated",
    program: owing(),
    story: [start, { do: "fork" }],
  },
  "the same retry first refunds, and then charges": {
    broke: "retry-flips",
    program: owing(),
    story: [start],
  },
  "after a retry, the items of a map wait for each other's places": {
    broke: "run-hangs",
    program: {
      ...main(map(4, charge(), { kind: "take", isCareless: true, body: [declined(1), charge()] })),
      places: 2,
    },
    story: [start],
  },
  "a fork draws the UUID of its original": {
    broke: "uuid-shared",
    program: main(charge(), { kind: "uuid" }),
    story: [start, { do: "fork", from: 2 }],
  },
  "a reset keeps the approval of an earlier quote": {
    broke: "approval-stale",
    program: main(approval()),
    story: [start, { do: "approve", thenWait: "1s" }, { do: "reset", from: 1 }],
  },
  "an item of a map keeps its place after its end": {
    broke: "run-hangs",
    program: main(map(2, { kind: "try", body: [{ kind: "take", isCareless: true, body: [declined(0)] }] })),
    story: [start],
  },
  "a run that asks waits for ever after the other run is restarted": {
    broke: "run-hangs",
    program: main({ kind: "ask" }),
    story: [start, { do: "outage", actions: 1, thenWait: "4m" }, { do: "restart desk" }],
  },
  "the retry of a terminated run that owes hangs": {
    broke: "run-hangs",
    program: main(
      charge({ compensation: { sleep: "10m" } }),
      charge({ compensation: { fails: "declines" } }),
      declined(),
    ),
    story: [start, { do: "terminate" }],
  },
  "a cancellation pauses a limited run whose worker has died in its first step": {
    broke: "run-stays-broken",
    program: { main: { concurrency: 1, body: [refundable()] } },
    story: [{ do: "crash" }, start, { do: "cancel" }],
  },
  "a reset behind a refund makes the refund again": {
    broke: "refund-twice",
    program: main(refundable(), declined()),
    story: [start, { do: "reset", from: 2 }],
  },
  "a retry from a step completes with a refunded charge": {
    broke: "charge-undone",
    program: main(refundable(), declined()),
    story: [start, { do: "retry", from: 2, isFixed: true }],
  },
  "a retry from a step keeps an approval that came after its deadline": {
    broke: "approval-stale",
    program: main(approval(), declined()),
    story: [{ do: "start", thenWait: "25m" }, { do: "approve" }, { do: "retry", from: 1, isFixed: true }],
  },
  "a reset loses the signal of a finished iteration": {
    broke: "signal-lost",
    program: main({ kind: "loop", body: [signal()] }),
    story: [start, tell, { do: "reset" }],
  },
  "the dry run of a reset leaves out the finished iteration of an open loop": {
    broke: "charged-twice",
    program: main({ kind: "loop", body: [charge(), sleep("1m")] }),
    story: [{ do: "start", thenWait: "90s" }, { do: "reset" }],
  },
  "the dry run of a retry leaves out a step that the failure of another item has stopped": {
    broke: "charged-twice",
    program: main(
      refundable(),
      map(2, {
        kind: "go",
        body: [sleep("10m")],
        other: [sleep("1m"), charge({ once: true, fails: "loses its response" })],
      }),
    ),
    story: [start],
  },
  "a forced reset loses a refund that has not been made yet": {
    broke: "refund-missing",
    program: main(charge({ compensation: { sleep: "10m" } }), declined()),
    story: [start, { do: "reset", from: 2, insists: true }],
  },
  "the dry run of a fork leaves out a running step": {
    broke: "fork-unannounced",
    program: main(charge({ seconds: 20 })),
    story: [start, { do: "fork" }],
  },
  "with a codec, the dry run of a reset leaves out a running step": {
    broke: "charged-twice",
    program: { ...main(charge({ seconds: 20 })), hasCodec: true },
    story: [start, { do: "reset" }],
  },
  "with a codec, the dry run of a reset leaves out the approval that has met a bug": {
    broke: "approval-lost",
    program: { ...main(approval(), { kind: "bug" }), hasCodec: true },
    story: [start, { do: "approve" }, { do: "terminate" }, { do: "reset" }],
  },
  "no retry helps a failed grandchild with a fixed ID": {
    broke: "no-way-out",
    program: {
      ...main(refundable(), { kind: "call" }),
      child: { body: [{ kind: "call", id: "fixed" }] },
      grandchild: { body: [declined()] },
    },
    story: [start],
  },
  "a dry run leaves out the step before a bug": {
    broke: "charged-twice",
    program: main(charge(), { kind: "bug" }),
    story: [start, { do: "reset" }],
  },
  "the dry run of a second reset leaves out the running first step": {
    broke: "charged-twice",
    program: main(charge({ seconds: 20 })),
    story: [start, { do: "reset", from: 1, thenWait: "1s" }, { do: "reset" }],
  },
  "a dry run leaves out the approval of a finished iteration": {
    broke: "approval-lost",
    program: main(refundable(), { kind: "loop", body: [approval()] }, declined()),
    story: [start, { do: "approve" }],
  },
  "a stop takes the place of a run whose worker has died in its first step": {
    broke: "limit-exceeded",
    program: { main: { body: [charge({ seconds: 3 })], concurrency: 1 } },
    story: [{ do: "start" }, { do: "deploy" }, { do: "toggle stop" }, { do: "start", priority: 2 }],
  },
  "a dry run forgets that the terminated run had a worker": {
    broke: "fork-unannounced",
    program: main(charge({ seconds: 5 })),
    story: [{ do: "start" }, { do: "reset" }, { do: "terminate" }, { do: "fork" }],
  },
  "a bug that passes the finally of two items cannot be resumed": {
    broke: "run-stays-broken",
    program: main(map(2, { kind: "bug", way: "finally" })),
    story: [start],
  },
  "the retry of a debt sends a message again that was open when a timeout ended a bug": {
    broke: "message-twice",
    program: {
      main: { timeout: "15m", body: [refundable(), map(2, { kind: "message", key: "x" }, { kind: "bug" }, charge())] },
    },
    story: [start],
  },
  "a retry takes the wrong one of two returned signals with the same time": {
    broke: "booked-twice",
    program: { main: { timeout: "3m", body: [{ kind: "listen", time: "1m" }] } },
    story: [{ do: "start" }, { do: "tell", count: 2 }, { do: "outage", actions: 1 }, { do: "reset", thenWait: "4m" }],
  },
  "a dry run promises the same key for a step that has followed a caught timeout": {
    broke: "keys-untrue",
    program: { main: { timeout: "3m", body: [sleep("1m"), { kind: "ask" }, declined()] } },
    story: [{ do: "start" }, { do: "outage", thenWait: "4m" }],
  },
  "a retry from a step after a caught timeout leaves a journal that no code fits": {
    broke: "no-way-out",
    program: { main: { timeout: "3m", body: [{ kind: "ask" }, sleep("10m"), declined()] } },
    story: [{ do: "start" }, { do: "outage", thenWait: "4m" }, { do: "retry", from: 4 }],
  },
  "a fork after a caught timeout copies a journal that no code fits": {
    broke: "no-way-out",
    program: { main: { timeout: "15m", body: [{ kind: "ask" }, { kind: "ask" }, charge()] } },
    story: [
      { do: "start" },
      { do: "outage", actions: 1 },
      { do: "restart desk", thenWait: "25m" },
      { do: "fork", from: 6 },
    ],
  },
  "a reset keeps an approval that came before the code waited for it": {
    broke: "approval-stale",
    program: main({ kind: "map", items: 2, isStaggered: true, body: [{ kind: "approval", time: "5m", first: "2m" }] }),
    story: [start, { do: "approve", thenWait: "90s" }, { do: "reset" }],
  },
  "a rule compares the key of a child with that of the child that it has replaced": {
    broke: "keys-untrue",
    program: { ...main({ kind: "call" }), child: { body: [declined()] } },
    story: [{ do: "start" }, { do: "reset" }, { do: "reset", ofChild: true, insists: true }],
  },
  "a dry run promises the same keys for a message that has followed a caught timeout": {
    broke: "message-twice",
    program: {
      main: {
        timeout: "3m",
        body: [
          map(1, { kind: "try", body: [{ kind: "message", key: "x", sleep: "10m" }] }),
          { kind: "message", key: "y" },
        ],
      },
    },
    story: [{ do: "start" }],
  },
  "a reset overlooks a debt below a child that the retention has deleted": {
    broke: "debt-repeated",
    program: {
      ...main({ kind: "spawn", id: "fixed", body: [sleep("8 days")] }),
      child: { body: [{ kind: "call" }] },
      grandchild: owing().main,
    },
    story: [{ do: "start" }, { do: "retention", days: 9 }, { do: "reset" }],
  },
  "a reset overlooks a debt below an open child with a random ID": {
    broke: "debt-repeated",
    program: {
      ...main({ kind: "call", id: "drawn" }),
      child: { body: [charge({ compensation: { sleep: "10m" } }), { kind: "call" }] },
      grandchild: owing().main,
    },
    story: [{ do: "start", thenWait: "90s" }, { do: "reset" }],
  },
  "the operator does not resume a run that has waited for the compensation of its grandchild": {
    broke: "run-stays-broken",
    program: {
      ...main(charge(), { kind: "call" }),
      child: { body: [{ kind: "call" }] },
      grandchild: { body: [charge({ compensation: { fails: "declines" } }), sleep("1m")] },
    },
    story: [start, { do: "reset", from: 2 }, { do: "cancel" }, { do: "retry" }],
  },
  "a dry run promises the same key for a step that was aborted before a reset": {
    broke: "charged-twice",
    program: main(map(2, { kind: "go", body: [declined()], other: [charge({ seconds: 20 })] })),
    story: [start, { do: "retry", from: 2 }],
  },
  "a dry run claims to be complete although a dead worker has begun a step without a write": {
    broke: "charged-twice",
    program: main(charge({ seconds: 45 })),
    story: [
      { do: "start" },
      { do: "settle" },
      { do: "reset" },
      { do: "outage", actions: 1, thenWait: "4m" },
      { do: "reset" },
    ],
  },
  "a fork repeats the work of a child that an unfinished reset has dropped, and that owes": {
    broke: "debt-repeated",
    program: {
      ...main({ kind: "call" }),
      child: { body: [charge({ compensation: { fails: "declines" } }), sleep("1m")] },
    },
    story: [start, { do: "reset", thenWait: "10s" }, { do: "fork" }],
  },
  "a fork repeats a cancelled call whose child owes": {
    broke: "debt-repeated",
    program: {
      ...main(
        charge(),
        map(1, { kind: "go", body: [charge(), charge({ fails: "is down", once: true })], other: [{ kind: "call" }] }),
      ),
      child: { body: [charge({ compensation: { fails: "declines" } }), sleep("1m")] },
    },
    story: [start, { do: "fork", from: 4 }],
  },
  "a fork repeats a cancelled call that its dry run has not listed": {
    broke: "fork-unannounced",
    program: {
      ...main(
        charge(),
        map(1, { kind: "go", body: [charge(), charge({ fails: "is down", once: true })], other: [{ kind: "call" }] }),
      ),
      child: { body: [charge(), sleep("1m")] },
    },
    story: [start, { do: "fork", from: 4 }],
  },
  "a compensation of a map hangs after a reset that keeps the failure": {
    broke: "run-stays-broken",
    program: {
      ...main(
        charge({ compensation: { sleep: "10m" } }),
        map(2, charge({ fails: "is down", onlyItem: 0, once: true, compensation: {} }), { kind: "call" }),
      ),
      child: { body: [] },
    },
    story: [{ do: "start" }, { do: "reset", from: 4, insists: true }],
  },
  "a reset gives a new key to a step that a waiting retry was to repeat": {
    broke: "charged-twice",
    program: { main: { rate: 2, body: [charge({ fails: "loses its response", once: true })] } },
    story: [
      { do: "start", count: 3 },
      { do: "retry", run: 3 },
      { do: "reset", run: 1 },
    ],
  },
  "a retry does not repeat the failure that a fork has copied from another item": {
    broke: "no-way-out",
    program: {
      ...main(map(2, { kind: "loop", body: [sleep("1s"), { kind: "uuid" }, { kind: "call" }] })),
      child: { body: [declined()] },
    },
    story: [
      { do: "start", thenWait: "1s" },
      { do: "fork", from: 6 },
    ],
  },
  "a reset repeats a step that was open when its run completed": {
    broke: "charged-twice",
    program: main({ kind: "try", body: [{ kind: "all", body: [declined(), charge({ seconds: 30 })] }] }, charge()),
    story: [start, { do: "reset", from: 2 }],
  },
  "a run with bugs in two branches times out, and forgets a compensation": {
    broke: "refund-missing",
    program: {
      main: {
        body: [{ kind: "go", body: [{ kind: "bug", way: "unawaited" }], other: [refundable(), { kind: "bug" }] }],
        timeout: "3m",
      },
    },
    story: [{ do: "start" }],
  },
  "a child's failure overtakes a completed charge, which is then not refunded": {
    broke: "refund-missing",
    program: main(
      map(2, {
        kind: "go",
        body: [charge({ fails: "declines", onlyItem: 1, compensation: {} })],
        other: [{ kind: "activity", fails: "declines" }],
      }),
    ),
    story: [{ do: "start" }],
  },
  "a failure hides a bug in another branch, and corrected code cannot finish the refund": {
    broke: "run-stays-broken",
    program: main(charge({ compensation: { fails: "is down" } }), {
      kind: "go",
      body: [declined()],
      other: [{ kind: "bug", way: "finally" }],
    }),
    story: [{ do: "start" }],
  },
  "the timeout of a scope hides a bug, and corrected code cannot finish the refund": {
    broke: "run-stays-broken",
    program: main(unpaidRefund(), timedOutBug()),
    story: [start],
  },
  "the timeout of a scope hides a bug in each item of a map": {
    broke: "run-stays-broken",
    program: main(unpaidRefund(), forFiveMinutes(map(3, sleep("5m"), bugWithFinally()))),
    story: [start],
  },
  "the timeout of a scope hides a bug, and the refund has the name of the corrected finally": {
    broke: "run-stays-broken",
    program: main(forFiveMinutes(unpaidRefund(), sleep("5m"), bugWithFinally())),
    story: [start],
  },
  "the timeout of a scope hides a bug, and the code catches that timeout outside of the scope": {
    broke: "run-stays-broken",
    program: main(unpaidRefund(), { kind: "try", body: [timedOutBug()] }, declined()),
    story: [start],
  },
  "the timeout of a scope hides a bug, and the code catches that timeout inside of the scope": {
    broke: "run-stays-broken",
    program: main(unpaidRefund(), forFiveMinutes({ kind: "try", body: [sleep("5m"), bugWithFinally()] }, declined())),
    story: [start],
  },
  "a worker that has lost its run to a settlement pauses that run": {
    broke: "run-stays-broken",
    program: { ...main(charge({ seconds: 20 }), sleep("1s"), sleep("1m")), hasCodec: true, secondWorker: "today" },
    story: [{ do: "start" }, { do: "settle" }],
  },
  "a retry is refused for an aborted step that was never called": {
    broke: "retry-refused",
    program: main(map(2, { kind: "message", key: "x" }, charge({ fails: "is down", once: true }))),
    story: [{ do: "start" }],
  },
  "a call gets the key of another call that has followed a caught timeout": {
    broke: "key-shared",
    program: {
      main: {
        timeout: "3m",
        body: [
          map(1, { kind: "try", body: [sleep("2m"), sleep("2m"), { kind: "activity" }] }, { kind: "activity" }),
          sleep("1s"),
        ],
      },
    },
    story: [{ do: "start", thenWait: "5m" }, { do: "retry" }],
  },
  "a cancellation overtakes the completed charge of a run that has a bug": {
    broke: "refund-missing",
    program: main({
      kind: "scope",
      body: [{ kind: "go", body: [sleep("10m")], other: [refundable(), { kind: "bug" }] }],
    }),
    story: [{ do: "start" }, { do: "cancel" }],
  },
  "the timeout of a scope overtakes the completed charge of a run that has a bug": {
    broke: "refund-missing",
    program: main(
      {
        kind: "scope",
        timeout: "3m",
        body: [{ kind: "go", body: [sleep("1 day")], other: [refundable(), { kind: "bug" }] }],
      },
      declined(),
    ),
    story: [{ do: "start", thenWait: "10m" }, { do: "deploy" }],
  },
  "a second retry repeats the compensated child of a run that had a bug": {
    broke: "retry-flips",
    program: {
      main: { timeout: "15m", body: [map(2, { kind: "call" }, { kind: "bug" })] },
      child: { body: [charge({ compensation: { sleep: "1m" } }), declined(1)] },
    },
    story: [{ do: "start" }, { do: "retry" }],
  },
  "a rule overlooks that the loop of a fork starts a deleted child of its original again": {
    broke: "charged-twice",
    program: {
      ...main(
        refundable(),
        { kind: "loop", body: [{ kind: "spawn", id: "fixed", isDetached: true, body: [sleep("1m")] }] },
        declined(),
      ),
      child: { body: [charge(), declined()] },
    },
    story: [{ do: "start" }, { do: "fork" }],
  },
  "a rule counts a child that an operator has revived by force as one that its parent owns": {
    broke: "child-unannounced",
    program: { ...main({ kind: "call" }), child: { body: [signal()] } },
    story: [
      start,
      { do: "reset", thenWait: "10s" },
      { do: "reset", ofChild: true, insists: true, thenWait: "10s" },
      { do: "reset" },
    ],
  },
  "a retry revives a child that has followed a caught timeout, and the code also starts a new one": {
    broke: "charged-twice",
    program: {
      main: { timeout: "3m", body: [{ kind: "try", body: [{ kind: "call" }, { kind: "call" }] }, { kind: "call" }] },
      child: { body: [charge({ compensation: { sleep: "10m" } }), declined()] },
    },
    story: [start],
  },
  "the operator charges by hand with a key that a reset has replaced": {
    broke: "charged-twice",
    program: main(charge({ fails: "declines", once: true })),
    story: [{ do: "start" }, { do: "crash" }, { do: "reset", isFixed: true }, { do: "settle" }],
  },
  "a rule overlooks that the operator has forced a replaced child to work beside its successor": {
    broke: "charged-twice",
    program: {
      ...main(
        map(2, { kind: "go", body: [{ kind: "call" }], other: [{ kind: "call", id: "fixed" }, { kind: "call" }] }),
      ),
      child: { body: [declined(1)], rate: 1 },
    },
    story: [{ do: "start" }, { do: "retry" }, { do: "reset", run: 2, ofChild: true, insists: true }],
  },
  "a retry deletes a child that an earlier failure has cancelled before it began, and its dry run does not say so": {
    broke: "child-unannounced",
    program: {
      main: {
        timeout: "3m",
        body: [map(2, { kind: "go", body: [{ kind: "call", id: "fixed" }], other: [declined()] })],
      },
      child: { body: [charge({ compensation: { fails: "is down" } }), sleep("1m")], rate: 1 },
    },
    story: [{ do: "start" }, { do: "settle" }],
  },
  "a rule takes a child with a fixed ID for its predecessor, which retention has deleted": {
    broke: "approval-lost",
    program: {
      ...main(map(2, charge({ compensation: { fails: "declines" } }), { kind: "call", id: "fixed" })),
      child: { body: [approval(), declined(1)] },
    },
    story: [start, { do: "approve" }, { do: "retention", days: 9 }],
  },
  "a retry is refused for a signal of a loop, although an earlier retry has dropped that signal": {
    broke: "retry-refused",
    program: main(refundable(), { kind: "loop", body: [signal()] }, declined()),
    story: [{ do: "start" }, { do: "tell" }, { do: "retry", dropSignals: true }],
  },
  "the operator trusts a dry run although the run has completed while that waited for a worker": {
    broke: "dry-run-differs",
    program: { ...main({ kind: "call" }), child: { body: [declined()] } },
    story: [
      { do: "start" },
      { do: "crash", isStored: true },
      { do: "retry", isFixed: true, thenWait: "10s" },
      { do: "fork", thenWait: "10s" },
      { do: "settle" },
    ],
  },
  "a fork relies on a charge of its original, whose refund a restart has hidden": {
    broke: "charge-undone",
    program: { ...main(refundable(), { kind: "call" }, sleep("10m"), declined()), child: { body: [] } },
    story: [{ do: "start" }, { do: "fork", from: 4 }, { do: "restart" }, { do: "fork", run: 1, from: 3 }],
  },
  "a rule expects a plain retry although that would delete a child with a customer's signal": {
    broke: "retry-refused",
    program: {
      ...main(refundable(), { kind: "spawn", id: "fixed", body: [] }),
      child: { body: [signal(), declined()] },
    },
    story: [{ do: "start" }, { do: "tell" }],
  },
  "a rule expects a plain retry although a worker has died between the beginning of a single attempt and its call": {
    broke: "retry-refused",
    program: main(charge({ seconds: 20 }), {
      kind: "go",
      body: [charge({ once: true })],
      other: [{ kind: "activity", fails: "declines" }],
    }),
    story: [{ do: "start" }, { do: "crash", isStored: true }],
  },
  "a reset keeps a charge whose refund a worker has executed right before it died": {
    broke: "charge-undone",
    program: { ...main(refundable(), sleep("1m"), { kind: "call" }), child: { body: [sleep("10s"), declined()] } },
    story: [
      { do: "start", thenWait: "65s" },
      { do: "crash", skips: 1, thenWait: "10s" },
      { do: "reset", from: 2, isFixed: true },
    ],
  },
  "a resume refuses the finally of the second item of a map in a loop": {
    broke: "run-stays-broken",
    program: main({ kind: "loop", body: [map(2, { kind: "uuid" }, bugWithFinally())] }),
    story: [start],
  },
  "a repair cannot delete a failed child that was paused right before its end": {
    broke: "no-way-out",
    program: {
      ...main(refundable(), { kind: "call", id: "drawn" }),
      grandchild: { body: [charge({ seconds: 20 }), sleep("1s"), declined()] },
    },
    story: [{ do: "start" }, { do: "settle" }],
  },
  "a reset repeats a change of the variables that the iteration of a parallel loop has stored": {
    broke: "tally-untrue",
    program: { ...main(nextToLoop([charge({ seconds: 45 })], charge())), hasTally: true },
    story: [
      { do: "start", thenWait: "50s" },
      { do: "reset", from: 1 },
    ],
  },
  "a reset repeats a loop whose changes of the variables a parallel loop has stored": {
    broke: "tally-untrue",
    program: {
      ...main(nextToLoop([charge({ seconds: 7 })], { kind: "loop", body: [charge({ seconds: 5 })] }, charge())),
      hasTally: true,
    },
    story: [
      { do: "start", thenWait: "4m" },
      { do: "reset", from: 1 },
    ],
  },
  "the retry of a failed loop repeats a change of the variables that a parallel loop has stored": {
    broke: "tally-untrue",
    program: {
      ...main(
        nextToLoop([charge({ seconds: 2 })], {
          kind: "loop",
          body: [charge(), charge({ fails: "declines", seconds: 10 })],
        }),
      ),
      hasTally: true,
    },
    story: [start],
  },
  "the retry of a failed loop repeats a change of the variables that the iteration of a parallel loop has stored": {
    broke: "tally-untrue",
    program: {
      ...main(
        nextToLoop([charge({ seconds: 5 })], {
          kind: "loop",
          body: [charge(), charge({ fails: "declines", seconds: 5 })],
        }),
      ),
      hasTally: true,
    },
    story: [start],
  },
  "the rule for variables expects a receipt that a worker has counted after a reset had ended its lease": {
    broke: "tally-untrue",
    program: { ...main(charge({ seconds: 45 })), secondWorker: "today", hasTally: true },
    story: [{ do: "start", thenWait: "40s" }, { do: "reset" }],
  },
  "a refund gets a new key, because a replay interrupts a select whose result had arrived with the failure": {
    broke: "keys-untrue",
    program: {
      ...main(
        map(3, {
          kind: "go",
          body: [{ kind: "call" }, charge({ fails: "declines", compensation: { isEarly: true, fails: "declines" } })],
          other: [{ kind: "call" }, { kind: "call" }],
        }),
      ),
      child: { body: [declined(0)] },
    },
    story: [start],
  },
  "the rule for variables expects the receipts of a deleted run in a later run with its ID": {
    broke: "tally-untrue",
    program: {
      main: { body: [sleep("8 days"), { kind: "call", id: "fixed" }], concurrency: 1 },
      child: { body: [charge()] },
      hasTally: true,
    },
    story: [{ do: "start" }, { do: "fork" }],
  },
  "a retry sets the variables back, because it drops the call with which a parallel iteration had begun": {
    broke: "tally-untrue",
    program: counted(nextToLoop([message(), sleep("5m")], loop({ ...message("y"), fails: "declines", sleep: "1m" }))),
    story: [start],
  },
  "a retry loses a change of the variables, because it replays the failed iterations of a map one after the other": {
    broke: "tally-untrue",
    program: counted(map(2, loop(message(), { kind: "activity", fails: "declines" }))),
    story: [start],
  },
  "a retry loses a change of the variables, because it replays an iteration behind the loop that had followed it": {
    broke: "tally-untrue",
    program: counted(map(2, loop(message(), charge()), declined())),
    story: [start],
  },
  "a retry pauses its run, because it replays the iteration of an inner loop before an entry of the outer one": {
    broke: "run-stays-broken",
    program: {
      ...counted(
        map(2, loop({ kind: "activity" }, loop(charge(), { kind: "activity", seconds: 20 })), { kind: "call" }),
      ),
      child: { body: [declined()] },
    },
    story: [start],
  },
  "a retry pauses its run, because the follower of an inner iteration has left the journal": {
    broke: "run-stays-broken",
    program: counted(map(2, loop(sleep("45s"), loop(charge(), declined(0))))),
    story: [start],
  },
  "a retry counts a change twice, because an iteration was cancelled in its first turn": {
    broke: "tally-untrue",
    program: counted({
      kind: "go",
      body: [{ kind: "scope", timeout: "30s", body: [loop(message(), sleep("30s"))] }],
      other: [message("y")],
    }),
    story: [start],
  },
  "a reset loses a change of the variables, because it removes the entry after which an iteration had begun": {
    broke: "tally-untrue",
    program: { ...counted(map(2, loop({ kind: "activity" }, { kind: "call" }))), child: { body: [declined()] } },
    story: [start, { do: "reset", from: 7 }],
  },
  "a fork counts a change twice, because a parallel loop has stored it before the failed iteration was kept": {
    broke: "tally-untrue",
    program: { ...main(nextToLoop([charge(), sleep("5m"), declined()], loop(message()))), hasTally: true },
    story: [
      { do: "start", thenWait: "10m" },
      { do: "fork", from: 5 },
    ],
  },
  "the dry run of a reset omits an inner loop that begins again, because it had begun before the point": {
    broke: "charged-twice",
    program: main(map(2, loop(sleep("10s"), loop(charge({ seconds: 20 }), declined(1))))),
    story: [
      { do: "start", thenWait: "10m" },
      { do: "reset", from: 2 },
    ],
  },
  "a retry loses a change of the variables, because it removes the timer that had followed two failed iterations": {
    broke: "tally-untrue",
    program: {
      ...counted(
        map(2, {
          kind: "scope",
          timeout: "70s",
          body: [loop(sleep("10s"), loop({ kind: "activity", seconds: 20 }, { kind: "call" }))],
        }),
      ),
      child: { body: [declined()] },
    },
    story: [
      { do: "start", thenWait: "10m" },
      { do: "fork", from: 2 },
    ],
  },
  "a retry keeps the cancellation of a loop, because another item has sent a message after it": {
    broke: "message-twice",
    program: {
      ...main(map(3, nextToLoop([{ kind: "call" }, message()], loop(message())))),
      child: { body: [declined(0)] },
      alwaysReplays: true,
    },
    story: [{ do: "crash", skips: 8 }, start],
  },
  "a refund gets a new key, because the note of a spared select has left the journal with an iteration": {
    broke: "keys-untrue",
    program: {
      ...main({
        kind: "scope",
        timeout: "30s",
        body: [
          {
            kind: "go",
            body: [
              {
                kind: "go",
                body: [{ kind: "scope", isShielded: true, body: [sleep("30s"), earlyDebt()] }],
                other: [loop({ kind: "activity", fails: "declines", seconds: 30 })],
              },
            ],
            other: [{ kind: "call" }],
          },
        ],
      }),
      child: { body: [sleep("30s")] },
    },
    story: [start],
  },
  "a refusal names only refunded work, although force also accepts that a variable counts twice": {
    broke: "tally-untrue",
    program: { ...main(map(2, refundable(), charge()), declined()), hasTally: true },
    story: [start, { do: "fork", from: 4, isFixed: true, insists: true }],
  },
  "a step that was aborted before its call counts as begun, after a refused commit has made the code execute again": {
    broke: "retry-refused",
    program: main(map(3, message(), charge({ fails: "declines", once: true }))),
    story: [start],
  },
  "a dry run claims to be complete, and omits a step that has begun without a write next to a recorded one": {
    broke: "charged-twice",
    program: { ...main(map(3, { kind: "activity", seconds: 20 }, charge({ seconds: 45 }))), activityLimit: 1 },
    story: [{ do: "start" }, { do: "retry" }, { do: "reset", thenWait: "40s" }, { do: "reset" }],
  },
  "a step that has returned when its sibling meets a bug executes again": {
    broke: "tally-untrue",
    program: { ...main(map(2, charge(), { kind: "bug" })), hasTally: true },
    story: [start],
  },
  "a rule takes the bug of a child that its parent's retry has continued for an ignored cancellation": {
    broke: "interruption-ignored",
    program: { ...main({ kind: "call" }), child: { body: [{ kind: "bug" }] } },
    story: [{ do: "start" }, { do: "cancel", ofChild: true }, { do: "retry" }],
  },
  "a step that has returned executes again, because the bug of its sibling has ended their iteration": {
    broke: "tally-untrue",
    program: { ...main(loop(map(2, charge(), { kind: "bug" }))), hasTally: true },
    story: [start],
  },
  "a resume gives the code a step before an earlier result, and so counts that result twice": {
    broke: "tally-untrue",
    program: {
      ...main({ kind: "go", body: [charge({ seconds: 20 }), { kind: "bug" }], other: [{ kind: "activity" }] }),
      hasTally: true,
    },
    story: [start],
  },
  "a retry that only compensates forgets the steps that were open when a timeout ended a bug": {
    broke: "charged-twice",
    program: {
      main: {
        timeout: "5m",
        body: [
          {
            kind: "scope",
            body: [
              {
                kind: "all",
                body: [
                  charge({ once: true, seconds: 20 }),
                  { kind: "scope", body: [refundable(), { kind: "bug" }] },
                  charge(),
                ],
              },
            ],
          },
        ],
      },
    },
    story: [start],
  },
  "a worker skips a refund, because it takes a run with a settled first step for one that waits at its limit": {
    broke: "refund-missing",
    program: {
      main: { body: [charge({ seconds: 45, compensation: { isEarly: true } })], concurrency: 1 },
    },
    story: [{ do: "start" }, { do: "outage", actions: 2 }, { do: "cancel" }, { do: "settle" }],
  },
  "a worker of the previous release completes a retry, and drops the refund of a catch": {
    broke: "deposit-missing",
    program: { ...main({ kind: "catch", hasDeposit: true, body: [declined()], other: [] }), beginsOutdated: true },
    story: [
      { do: "start", thenWait: "10s" },
      { do: "retry", isFixed: true },
    ],
  },
  "a forced resume gives the key of a step whose failure a retry has removed to another step": {
    broke: "key-shared",
    program: main({ kind: "catch", hasDeposit: true, body: [{ kind: "bug" }], other: [declined()] }),
    story: [{ do: "start" }],
  },
  "a worker of the previous release completes the retry of a map, and repeats a later item": {
    broke: "step-repeated",
    program: {
      ...main({
        kind: "map",
        items: 3,
        concurrency: 1,
        isStaggered: true,
        collects: true,
        body: [charge({ fails: "declines", onlyItem: 1 })],
      }),
      secondWorker: "previous",
    },
    story: [{ do: "start", thenWait: "1s" }, { do: "retry" }],
  },
};
