/**
 * The commands of the naive model for one state, other than PUT and PATCH: leases, pause, removal, and deadlines that
 * are due.
 */
import type { Command } from "../../../select/command.ts";
import { resume } from "./ends.ts";
import { revokeDelivered } from "./places.ts";
import { lease } from "./grants.ts";
import { nextCheckMs } from "./retention.ts";
import { objectToLock, type Objections } from "./rules.ts";
import { demand } from "./model-error.ts";
import type { ModelDeadline, ModelState } from "./records.ts";
import { textOf, type World } from "./world.ts";

export type StateCommand = Extract<
  Command,
  { readonly kind: "delete" | "lock" | "unlock" | "pause" | "resume" | "callbackFailed" }
>;

/** All reasons to refuse `command`; `state` is undefined if it does not exist. */
export function objectToVerb(world: World, command: StateCommand, state: ModelState | undefined): Objections {
  if (!state) return new Set(["not_found"]);
  const found: Objections = new Set();
  if ("ifVersion" in command && command.ifVersion !== undefined && command.ifVersion !== state.version) {
    found.add("version_mismatch");
  }
  const add = (objections: Objections) => objections.forEach((code) => found.add(code));
  if (command.kind === "delete" && !command.force) add(objectToLock(state, command.lock, world.nowMs));
  if (command.kind === "delete" && !command.force && state.owes) found.add("owed");
  if (command.kind === "unlock" || command.kind === "callbackFailed") {
    add(objectToLock(state, command.lock, world.nowMs));
  }
  if (command.kind === "lock") {
    if (command.lock !== undefined) add(objectToLock(state, command.lock, world.nowMs));
    else {
      if (state.lock) found.add("lock_error");
      if (state.paused !== undefined && !command.paused) found.add("busy");
    }
  }
  return found;
}

export function remove(world: World, state: ModelState): void {
  for (const select of state.selects) world.forget(select);
  for (const kind of ["lease", "delay", "retain"] as const) world.disarm(state, kind);
  world.states.delete(state.id);
  world.removed.push(state);
  world.dropOwned();
}

/** Ends the lease. `counts`: this delivery is a failed attempt. */
export function endLease(world: World, state: ModelState, counts: boolean): void {
  demand(state.lock, "a lease ends");
  if (state.lock.details !== undefined) state.lastDetails = state.lock.details;
  delete state.lock;
  world.disarm(state, "lease");
  if (!counts) state.attempt = Math.max(0, state.attempt - 1);
  world.touched.add(state);
}

export function fail(world: World, state: ModelState, error: string): void {
  state.lastError = error;
  state.lastErrorAtMs = world.nowMs;
  if (state.callback !== undefined) state.failingSinceMs ??= world.nowMs;
}

/** Whether it was delivered too often, or, with a callback and no limit of its own, failed for too long. */
function isGivenUp({ settings, nowMs }: World, state: ModelState): boolean {
  const { attemptsMax = Infinity, callbackRetryMs = null } = settings ?? {};
  const isCounted = state.attemptsMax !== undefined || callbackRetryMs === null;
  if (state.callback === undefined || isCounted)
    return state.attempt >= ((state.attemptsMax ?? attemptsMax) || Infinity);
  return nowMs - (state.failingSinceMs ?? nowMs) >= callbackRetryMs;
}

function delay(world: World, state: ModelState, delayMs: number): void {
  if (delayMs <= 0) return;
  state.delayedUntilMs = world.nowMs + delayMs;
  world.deadlines.push({ kind: "delay", dueMs: state.delayedUntilMs, state });
}

/**
 * Executes an accepted command.
 *
 * @param token the token of the engine's lease, for a lease by a command
 */
export function runVerb(world: World, command: StateCommand, state: ModelState, token: () => string): void {
  switch (command.kind) {
    case "delete":
      remove(world, state);
      return;
    case "lock":
      if (command.lock === undefined) {
        lease(world, state, { token: token(), leaseMs: command.forMs });
      } else extend(world, state, command.forMs);
      if (state.lock && command.details !== undefined) state.lock.details = textOf(command.details);
      return;
    case "unlock":
      endLease(world, state, false);
      revokeDelivered(world, state);
      delay(world, state, command.delayMs);
      return;
    case "pause":
      if (state.paused !== undefined) return;
      world.touched.add(state);
      state.paused = command.reason;
      return;
    case "resume":
      return resume(world, state);
    case "callbackFailed":
      endLease(world, state, true);
      fail(world, state, command.error);
      if (command.pause) state.paused = "callback";
      else if (isGivenUp(world, state)) state.paused = "attempts";
      else delay(world, state, command.delayMs);
  }
}

function extend(world: World, state: ModelState, forMs: number): void {
  demand(state.lock, "a heartbeat under a lock");
  state.lock.untilMs = world.nowMs + forMs;
  world.disarm(state, "lease");
  world.deadlines.push({ kind: "lease", dueMs: state.lock.untilMs, state });
}

/** Executes one due deadline of an `expire` command. The state or select may no longer need it. */
export function expire(world: World, due: ModelDeadline): void {
  if (!world.deadlines.includes(due) || due.dueMs > world.nowMs) return;
  const { state } = due;
  switch (due.kind) {
    case "limit":
    case "pool":
    case "spend":
      return;
    case "time":
    case "notBefore":
      world.fire(due);
      return;
    case "lease":
      demand(state, "a lease is of a state");
      endLease(world, state, true);
      fail(world, state, "its worker did not answer before the lease ended");
      if (state.paused !== undefined) return;
      if (isGivenUp(world, state)) state.paused = "attempts";
      else delayAfterLease(world, state, world.nowMs - due.dueMs);
      return;
    case "delay":
      demand(state, "a delay is of a state");
      world.disarm(state, "delay");
      delete state.delayedUntilMs;
      world.touched.add(state);
      return;
    case "retain":
      demand(state, "retention is of a state");
      return endRetention(world, state);
    case "request":
      world.deadlines = world.deadlines.filter((one) => one !== due);
      world.memory.delete(due.memory ?? "");
      return;
    case "wake":
    case "owned":
    case "closed":
    case "values":
    case "journal":
      throw new Error(`the model has no deadline ${due.kind}`);
  }
}

function endRetention(world: World, state: ModelState): void {
  const dueMs = nextCheckMs(world, state);
  if (dueMs === undefined) return remove(world, state);
  world.disarm(state, "retain");
  state.retainUntilMs = dueMs;
  world.deadlines.push({ kind: "retain", dueMs, state });
}

/** A callback has a backoff. The holder of a run gets a head start if the cluster was away at the end of its lease. */
function delayAfterLease(world: World, state: ModelState, lateMs: number): void {
  const isRun = state.resumeOn === "cancel" || state.selects.some(({ id }) => id === "cancel");
  const backoffMs = state.callback === undefined ? 0 : Math.min(300_000, 1000 * 2 ** (state.attempt - 1));
  const delayMs = Math.max(backoffMs, isRun && lateMs > 1000 ? 5000 : 0);
  if (delayMs > 0) delay(world, state, delayMs);
}
