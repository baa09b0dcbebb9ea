/**
 * The `expire` command: handles the deadlines that the leader found due.
 *
 * A deadline without a record was disarmed before the command came.
 */

import { isAbandonedHolder } from "../leases/abandoned.ts";
import { removeValues } from "../channels/chan.ts";
import { continueWaking, expireClosed } from "../channels/commands.ts";
import { mayContinue, neededUntilMs } from "../states/callers.ts";
import { owes } from "../states/debt.ts";
import { openState, touch, wake } from "../states/draft.ts";
import { expireLease } from "../leases/commands.ts";
import { removeEntries } from "../states/journal.ts";
import { dueOf, isDeadlineKey } from "../keys.ts";
import { spendLate } from "../limits/place.ts";
import { checkOwners } from "../channels/owner.ts";
import { caseDue } from "../select.ts";
import { removeState } from "../states/state.ts";
import { unreachable } from "../../protocol/frozen/invariant.ts";
import { arm, wholeMs } from "./timer.ts";
import type { Deadline } from "./timer.ts";
import type { Settings, StateId } from "../types.ts";
import type { Txn } from "../txn.ts";
import { done, type Handled } from "../outcome.ts";

/** Handles the deadlines in the given order. The leader sorts the keys, so the earliest deadline comes first. */
export function expireDeadlines(txn: Txn, keys: readonly string[]): Handled {
  for (const key of keys) {
    if (!isDeadlineKey(key)) continue;
    if (dueOf(key) <= txn.nowMs) txn.parts.push(() => expireOne(txn, key));
    else txn.parts.push(() => hasten(txn, key));
  }
  return done;
}

/** With a short retention time, channels of states are still looked at once a day. */
const ownedMsMax = 24 * 3_600_000;

/**
 * The latest time at which such a removal can be due. A later one was armed before the retention time became shorter.
 */
export function latestMs({ kind }: Deadline, nowMs: number, { retentionMs }: Settings): number {
  if (kind === "retain") return wholeMs(nowMs + retentionMs);
  return kind === "owned" ? wholeMs(nowMs + Math.max(retentionMs, ownedMsMax)) : Infinity;
}

/** Moves a removal that is later than {@link latestMs} to the time that it has with the retention time of today. */
function hasten(txn: Txn, key: string): void {
  const deadline = txn.get<Deadline>(key);
  if (deadline === undefined || dueOf(key) <= latestMs(deadline, txn.nowMs, txn.settings)) return;
  txn.del(key);
  if (deadline.kind === "owned") return checkOwners(txn, { ...deadline, afterMs: 0 });
  const draft = deadline.kind === "retain" ? openState(txn, deadline.state) : undefined;
  if (draft === undefined) return;
  const dueMs = Math.max(draft.now.updatedAtMs + txn.settings.retentionMs, txn.nowMs);
  draft.now.retainKey = arm(txn, wholeMs(dueMs), { kind: "retain", state: draft.id });
  draft.quiet = true;
}

function expireOne(txn: Txn, key: string): void {
  const deadline = txn.get<Deadline>(key);
  if (deadline === undefined) return;
  txn.del(key);
  expire(txn, deadline);
}

function expire(txn: Txn, deadline: Deadline): void {
  switch (deadline.kind) {
    case "time":
    case "notBefore":
      return caseDue(txn, deadline);
    case "lease":
      return expireLease(txn, deadline);
    case "delay":
      return endDelay(txn, deadline.state);
    case "retain":
      return endRetention(txn, deadline);
    case "request":
      return txn.del(deadline.key);
    case "owned":
      return checkOwners(txn, deadline);
    case "values":
      return removeValues(txn, deadline);
    case "journal":
      return removeEntries(txn, deadline);
    case "wake":
      return continueWaking(txn, deadline.chan);
    case "closed":
      return expireClosed(txn, deadline.chan);
    case "pool":
      return void txn.limits.woken.push(deadline.pool);
    case "spend":
      return spendLate(txn, deadline);
    case "limit":
      return void txn.limits.changed.push(deadline);
    default:
      return unreachable(deadline);
  }
}

function endDelay(txn: Txn, id: StateId): void {
  const draft = openState(txn, id);
  if (!draft?.now.delayed) return;
  draft.now.delayed = undefined;
  touch(draft, "state.changed");
  wake(txn, draft);
}

/** With a retention time of 0, a state that a caller needs must not be checked in every entry. */
const recheckMsMin = 1000;

function endRetention(txn: Txn, { state: id, removal }: Extract<Deadline, { kind: "retain" }>): void {
  // The retention time may have become longer since this deadline was armed.
  const { updatedAtMs = 0 } = removal ?? openState(txn, id)?.now ?? {};
  const keptMs = wholeMs(updatedAtMs + txn.settings.retentionMs);
  const untilMs = Math.max(keptMs, removal !== undefined && !mayContinue(removal) ? 0 : neededUntilMs(txn, id));
  const isNeeded = untilMs > txn.nowMs;
  // Only a state that is removed may be skipped. One that stays is written again, so it must be read.
  if (removal !== undefined && !isNeeded && !owes(removal)) txn.packing.skipReading(id, removal);
  const draft = openState(txn, id);
  if (!draft || draft.now.lock) return;
  if (draft.now.selects.length > 0 && !isAbandonedHolder(draft.now)) return;
  const isOwing = owes(draft.now);
  if (!isOwing && !isNeeded) return removeState(txn, draft);
  // A run that owes stays, even if its record has a removal.
  // A child that may continue is checked again later, because nothing tells it that its caller has ended or has paid its debt.
  const recheckMs = txn.nowMs + Math.max(txn.settings.retentionMs, recheckMsMin);
  const nextMs = wholeMs(Math.min(untilMs, recheckMs));
  draft.now.retainKey = isOwing ? undefined : arm(txn, nextMs, { kind: "retain", state: id });
  draft.quiet = true;
}
