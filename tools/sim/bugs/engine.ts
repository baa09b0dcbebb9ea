/**
 * Bugs in the select engine.
 */
import type { Bug } from "./bug.js";

export const engineBugs: readonly Bug[] = [
  {
    name: "last-in-first-out",
    file: "select/select.ts",
    find: "let key = queueOf(chan, side).head;",
    replace: "let key = queueOf(chan, side).tail;",
    why: "the newest waiter is served first",
  },
  {
    name: "losers-stay",
    file: "select/select.ts",
    find: "if (parked) withdrawSelect(txn, select);",
    replace: "if (parked && select.cases.length === 1) withdrawSelect(txn, select);",
    why: "the other cases of a resolved select stay in their queues",
  },
  {
    name: "timer-early",
    file: "select/select.ts",
    find: 'if (one.op === "time") return one.deadlineMs <= txn.nowMs;',
    replace: 'if (one.op === "time") return one.deadlineMs <= txn.nowMs + 5;',
    why: "a time case is ready some milliseconds too early",
  },
  {
    name: "timer-twice",
    file: "select/expire.ts",
    find: "  txn.del(key);\n  expire(txn, deadline);",
    replace: '  if (deadline.kind !== "delay") txn.del(key);\n  expire(txn, deadline);',
    why: "the timer of a finished delay is not removed",
  },
  {
    name: "no-refill",
    file: "select/select.ts",
    find: "    refill(txn, chan);\n    return;",
    replace: "    if (chan.count > 0) refill(txn, chan);\n    return;",
    why: "a blocked sender is not served when a receive empties the buffer",
  },
  {
    name: "token-reused",
    file: "select/lock.ts",
    find: "tokenOf({ seed: txn.seed, index: txn.index, seq: txn.nextSeq() })",
    replace: "tokenOf({ seed: txn.seed, index: 1 + (txn.nextSeq() % 16), seq: 1 })",
    why: "two leases get the same token",
  },
  {
    name: "expired-lease-valid",
    file: "select/lock.ts",
    find: "return txn.nowMs <= now.lock.untilMs ? undefined",
    replace: "return now.lock.untilMs > 0 ? undefined",
    why: "an expired lease is accepted until its timer is applied",
  },
  {
    name: "answers-not-remembered",
    file: "select/machine.ts",
    find: "if (!recalled) remember(txn, answer);",
    replace: 'if (!recalled && answer.kind !== "state") remember(txn, answer);',
    why: "a repeated request is applied twice",
  },
  {
    name: "pending-lost-on-restart",
    file: "select/machine.ts",
    find: "      this.#pending.add(taker, id, seq, priority);",
    replace: '      if (taker === "callback") this.#pending.add(taker, id, seq, priority);',
    why: "a restarted node does not know which states wait for a worker, and writes other records",
  },
  {
    name: "demand-order-lost",
    file: "select/demand.ts",
    find: "if (head && (oldest === undefined || head.demand.seq < oldest.demand.seq)) oldest = head;",
    replace: "if (head) oldest = head;",
    why: "a poll with a longer prefix is served before older ones",
  },
  {
    name: "buffer-overflows",
    file: "select/select.ts",
    find: "chan.count < chan.buffer && chan.sendq.count === 0",
    replace: "chan.count <= chan.buffer && chan.buffer > 0",
    why: "a buffer takes one value too many",
  },
  {
    name: "heirs",
    file: "select/chan.ts",
    find: "if (state?.life === life) return true;",
    replace: "if ((state?.life ?? 0) >= life) return true;",
    why: "a new state gets what the channels of an earlier one with its ID had",
  },
  {
    name: "journal-not-cut",
    file: "select/journal.ts",
    find: "if (length < before) removeEntries",
    replace: "if (length < before && kept > 0) removeEntries",
    why: "the entries of a journal that was emptied stay for ever",
  },
  {
    name: "heartbeat-too-long",
    file: "select/lock.ts",
    find: "  disarm(txn, now.lock.deadlineKey);\n  const until = wholeMs(untilMs);",
    replace: "  const until = wholeMs(untilMs);",
    why: "the old deadline of an extended lease is not removed",
  },
];
