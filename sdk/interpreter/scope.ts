/**
 * The names of operations.
 *
 * An operation is named by its position in the code: `3` is the third operation of the main function, `3.2` the second
 * one in the branch that `3` started, and `4@17.1` the first one in iteration 17 of the loop `4`. So the operations of
 * an old iteration can be found by their names, and dropped. A scope skips the names that a repair has spent.
 */
import type { Epoch, Moment } from "../../runs/format/run.ts";
import { SlctError } from "../values/errors.ts";
import type { Branch } from "./interruption/cancellation.ts";

/** A part of the code that numbers its own operations: the main function, a branch, or an iteration of a loop. */
export interface Scope {
  /** The prefix of the names of its operations. It is empty for the main function. */
  readonly path: string;
  readonly parent: Scope | undefined;
  /** The number of operations that its code has asked for. */
  count: number;
  /** See `spent` in the data of a run. All scopes of a run share this set. */
  readonly spent: ReadonlySet<string> | undefined;
  /** The iteration or branch is over. Operations that its code still asks for never end. */
  ended: boolean;
  readonly inLoop: boolean;
  /** The loop that runs in this scope. Until it ends, only the body of the loop may ask for operations. */
  loop: string | undefined;
  readonly branch: Branch;
  /** The scope is the body of a `p.scope`. */
  isPart?: true;
  /** A compensation has begun this `p.scope`. */
  isOfCompensation?: boolean;
  /** The scope numbers the items of a `p.map`. */
  isMap?: true;
  /**
   * Set for an iteration: the number of results that the code had got when it began, and the epoch and the time of that
   * turn.
   */
  begun?: { readonly resultCount: number; readonly epoch: Epoch; readonly time: TurnTime };
}

/** The time of a turn: see clock.ts. */
export interface TurnTime extends Moment {
  readonly now: number;
}

/**
 * The ID of a select has at most 256 characters, and the timer of a retry adds a suffix to the name of its operation.
 */
export const opLengthMax = 240;

export function newScope(path: string, branch: Branch, parent?: Scope, spent = parent?.spent): Scope {
  return { path, parent, count: 0, spent, ended: false, inLoop: path.includes("@"), loop: undefined, branch };
}

/** From now on `scope` is the body of a `p.scope`. */
export function beginPart(scope: Scope, isOfCompensation: boolean): void {
  scope.isPart = true;
  scope.isOfCompensation = isOfCompensation;
}

/** The record of the innermost iteration around `scope` that has begun in this turn, if there is one. */
export function begunNow({ resultCount }: { readonly resultCount: number }, scope: Scope): Scope["begun"] {
  for (let around: Scope | undefined = scope; around?.inLoop; around = around.parent)
    if (around.begun?.resultCount === resultCount) return around.begun;
  return undefined;
}

export function hasEnded({ ended, parent }: Scope): boolean {
  return ended || (parent !== undefined && hasEnded(parent));
}

export function isInPart({ isPart, isMap, parent }: Scope): boolean {
  return isPart ?? isMap ?? (parent !== undefined && isInPart(parent));
}

/**
 * The name under which the nearest `p.scope` owns the children that are spawned here. Undefined if a loop lies in
 * between, because its iteration would forget them.
 * @param isCompensating the scopes from before the failure are over, so they own nothing that a compensation spawns
 */
export function spawnsOf(scope: Scope, isCompensating = false): string | undefined {
  const { isPart, isOfCompensation, path, parent } = scope;
  if (isPart) return isCompensating && !isOfCompensation ? undefined : `${path}.spawned`;
  return parent && !/@\d+$/.test(path) ? spawnsOf(parent, isCompensating) : undefined;
}

/** The name of the next operation. @throws SlctError `not_durable` */
export function nextOp(scope: Scope): string {
  scope.count = countAhead(scope, 1);
  const op = lastOp(scope);
  if (op.length <= opLengthMax) return op;
  throw new SlctError("not_durable", `threads and loops are nested too deeply: operation ${op}`);
}

/** The name of a coming operation. With `distance` 1, that is the next one. */
export function opAhead(scope: Scope, distance = 1): string {
  return lastOp({ path: scope.path, count: countAhead(scope, distance) });
}

function countAhead({ path, count, spent }: Scope, distance: number): number {
  if (spent === undefined || hasFixedNames(path)) return count + distance;
  let ahead = count;
  for (let left = distance; left > 0;) if (!spent.has(lastOp({ path, count: ++ahead }))) left -= 1;
  return ahead;
}

/** A path with the number 0 belongs to the SDK, which computes the names in it. They give no keys. */
export function hasFixedNames(path: string): boolean {
  return /(^|\.)0(\.|$)/.test(path);
}

export function lastOp({ path, count }: Pick<Scope, "path" | "count">): string {
  return path === "" ? String(count) : `${path}.${count}`;
}
