/**
 * Commands about leases: take one by ID, extend it (heartbeat), release it, and end it after a failed callback.
 */

import { checkVersion, missing } from "../states/condition.ts";
import { openState, touch, type Draft } from "../states/draft.ts";
import { note } from "../states/history.ts";
import { releaseOffer } from "../limits/offer.ts";
import { revocation } from "../limits/place.ts";
import { abandonLease, checkLock, extendLease, lockRefusal, pause, setDelay, takeLease } from "./lock.ts";
import { readRestore } from "../restore.ts";
import { isRun } from "../states/run-state.ts";
import { deliveryOf } from "../states/settle.ts";
import type { CommandOf } from "../command.ts";
import type { Txn } from "../txn.ts";
import { accept, refuse, type Handled } from "../outcome.ts";

export function lockState(txn: Txn, command: CommandOf<"lock">): Handled {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const mismatch = checkVersion(draft.now.version, command.ifVersion);
  if (mismatch) return mismatch;
  return command.lock === undefined ? takeById(txn, draft, command) : heartbeat(txn, draft, command);
}

/** Releases the lease without a commit. Such a delivery does not count as an attempt. */
export function unlockState(txn: Txn, command: CommandOf<"unlock">): Handled {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const refusal = checkVersion(draft.now.version, command.ifVersion) ?? checkLock(txn, draft, command.lock);
  if (refusal) return refusal;
  abandonLease(txn, draft);
  note(txn, draft, "released");
  draft.now.attempt = Math.max(0, draft.now.attempt - 1);
  if (!releaseOffer(txn, draft, command.delayMs) && draft.now.places)
    txn.limits.releases.push({ draft, how: (place) => (place.phase === "delivered" ? revocation(place) : undefined) });
  setDelay(txn, draft, command.delayMs);
  touch(draft, "state.released");
  return stateResponse(draft);
}

/** The backoff after a receiver has accepted a state and has not committed it before the lease ended. */
const acceptedMs = { first: 1000, max: 300_000 };

/**
 * If the log notices the end of a lease late, the cluster was away, and the holder could not extend it. That holder may
 * have results of steps. So the run is delivered only after a head start, in which the holder can take it by its ID.
 */
const outage = { lateMs: 1000, headStartMs: 5000 };

export function noteFailure(txn: Txn, draft: Draft, error: string): void {
  const { now } = draft;
  note(txn, draft, "error", error);
  now.lastError = error;
  now.lastErrorAtMs = txn.nowMs;
  if (now.callback) now.failingSinceMs ??= txn.nowMs;
}

/** Whether the state has failed too often or for too long to be delivered again. */
function isGivenUp(txn: Txn, { now: { attempt, attemptsMax: own, callback, failingSinceMs } }: Draft): boolean {
  const { attemptsMax, callbackRetryMs } = txn.settings;
  const clusterMs = own === undefined ? callbackRetryMs : null;
  const retryMs = callback ? (callback.retryMs ?? clusterMs) : undefined;
  if (retryMs == null) return own !== 0 && attempt >= (own ?? attemptsMax);
  return txn.nowMs - (failingSinceMs ?? txn.nowMs) >= retryMs;
}

export function failCallback(txn: Txn, command: CommandOf<"callbackFailed">): Handled {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const refusal = checkLock(txn, draft, command.lock);
  if (refusal) return refusal;
  abandonLease(txn, draft);
  noteFailure(txn, draft, command.error);
  touch(draft, "state.released");
  if (command.pause) pause(txn, draft, "callback");
  else if (isGivenUp(txn, draft)) pause(txn, draft, "attempts");
  else setDelay(txn, draft, command.delayMs);
  return stateResponse(draft);
}

/** Ends a lease whose deadline is due, unless the holder has extended or ended it meanwhile. */
export function expireLease(txn: Txn, { state, token }: { readonly state: string; readonly token: string }): void {
  const draft = openState(txn, state);
  const lock = draft?.now.lock;
  if (!draft || lock?.token !== token || lock.untilMs > txn.nowMs) return;
  abandonLease(txn, draft);
  draft.now.expiredLock = token;
  touch(draft, "state.released");
  noteFailure(txn, draft, "its worker did not answer before the lease ended");
  if (draft.now.paused) return;
  if (isGivenUp(txn, draft)) return pause(txn, draft, "attempts");
  const { first, max } = acceptedMs;
  const backoffMs = draft.now.callback ? Math.min(max, first * 2 ** Math.min(draft.now.attempt - 1, 30)) : 0;
  const wasAway = txn.nowMs - lock.untilMs > outage.lateMs && isRun(draft.now);
  // A restore ends leases on purpose, because their holders must not continue.
  const hasHeadStart = wasAway && lock.untilMs > (readRestore(txn)?.atMs ?? 0);
  const delayMs = Math.max(backoffMs, hasHeadStart ? outage.headStartMs : 0);
  if (delayMs > 0) setDelay(txn, draft, delayMs);
}

export function stateResponse(draft: Draft): Handled {
  return accept(() => ({ kind: "state", id: draft.id, status: draft.now.status, version: draft.now.version }));
}

function takeById(txn: Txn, draft: Draft, command: CommandOf<"lock">): Handled {
  if (draft.now.lock) return lockRefusal(draft.now, "missing", "the state is locked by somebody else");
  if (draft.now.paused && !command.paused) return refuse("busy", "the state is paused", { Version: draft.now.version });
  takeLease(txn, draft, command.forMs, txn.worker);
  storeDetails(draft, command);
  return accept(() => ({ kind: "handOuts", handOuts: [deliveryOf(txn, draft)] }));
}

/** A heartbeat does not change the version of the state. */
function heartbeat(txn: Txn, draft: Draft, command: CommandOf<"lock">): Handled {
  const refusal = checkLock(txn, draft, command.lock);
  if (refusal) return refusal;
  extendLease(txn, draft, txn.nowMs + command.forMs);
  storeDetails(draft, command);
  draft.quiet = true;
  const { lock } = draft.now;
  return accept(() => ({ kind: "lease", token: lock?.token ?? "", untilMs: lock?.untilMs ?? 0 }));
}

/** Stores the details of a heartbeat. The next holder sees them if the lease ends without a commit. */
function storeDetails({ now }: Draft, { details }: CommandOf<"lock">): void {
  if (now.lock && details) now.lock = { ...now.lock, details };
}
