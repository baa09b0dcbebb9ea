/**
 * The records of a run that has compensations or protected scopes, or whose branches may be stopped with a value.
 */
import type { ResultOut } from "../../../protocol/http/responses.ts";
import type { Scope } from "../scope.ts";
import type { Branch } from "./cancellation.ts";

/** See compensation.ts. */
export interface Compensation {
  /** The code has registered a compensation with `p.defer`. */
  hasDeferred: boolean;
  /** The scopes whose `p` a compensation may use. */
  readonly scopes: Set<Scope>;
  /** The receives that a `p.defer` has directly followed: the channel of each, by its operation. */
  readonly deferredOn: Map<string, string>;
  /** The scopes with work from before `defersFrom`, once a `p.defer` has needed them. */
  withEarlierWork?: ReadonlySet<string>;
  /** The compensation that executes now. */
  turn: CompensationTurn | undefined;
}

export function ensureCompensation(run: { compensation: Compensation | undefined }): Compensation {
  return (run.compensation ??= { hasDeferred: false, scopes: new Set(), deferredOn: new Map(), turn: undefined });
}

export interface CompensationTurn {
  readonly number: number;
  /** The operations that the compensation has asked for. */
  readonly asked: string[];
  /** Set if a retry postpones the compensation at its mark: how many operations each of its scopes had there. */
  readonly counts: { readonly [path: string]: number } | undefined;
}

/** See protected-scopes.ts. */
export interface Protection {
  /** The scopes with `cancel: "ignore"` that were open when this turn began, or have begun since. */
  readonly scopes: Set<Scope>;
  /** A bug has kept such a scope, or a shield of hosted code, from finishing. */
  hasCutScope: boolean;
  /** The operations of protected scopes that have ended after the failure. The mark `undo` stores them as `wentOn`. */
  readonly endedAfterFailure: string[];
}

export function ensureProtection(run: { protection: Protection | undefined }): Protection {
  return (run.protection ??= { scopes: new Set(), hasCutScope: false, endedAfterFailure: [] });
}

/** See unused-values.ts. */
export interface UnusedValues {
  /** The values that branches have received and not finished with, while they are being stopped. */
  readonly held: Map<string, HeldValue>;
  /** The values that stopped branches have not finished with. Each commit stores them. */
  unfinished: readonly ResultOut[];
  /** The selects whose turns have changed the variables. */
  readonly changedVars: Set<string>;
  /** The JSON of the variables before this turn, if a select of a branch has begun it. */
  varsBefore: string | undefined;
}

export function newUnusedValues(unfinished: readonly ResultOut[]): UnusedValues {
  return { held: new Map(), unfinished, changedVars: new Set(), varsBefore: undefined };
}

export function ensureUnused(run: { unused: UnusedValues | undefined }): UnusedValues {
  return (run.unused ??= newUnusedValues([]));
}

export interface HeldValue {
  /**
   * How far the branch has got with the value. With `tried` the value may have had an effect, but no work on it has
   * ended.
   */
  readonly use: "none" | "tried" | "begun";
  /** The operations of the branch that are being stopped. */
  readonly waits: readonly string[];
  /** The branch of the last of those operations. */
  readonly branch: Branch;
  /** A timeout within its own branch has stopped those operations. */
  readonly isTimedOut?: true;
}
