/**
 * Tells whether broken code has left a scope with `cancel: "ignore"` unfinished. An interruption must not end such a run.
 *
 * A bug ends the scopes that it passes before it breaks the run, so the open operations do not show that.
 */
import { interruptionOf, type Run } from "../run.ts";
import { ensureProtection, type Protection } from "./records.ts";
import { hasEnded, type Scope } from "../scope.ts";

/** A scope of a cleanup or a compensation does not count, because a retry finishes that after the end of the run. */
export function beginProtected(run: Run, scope: Scope): void {
  if (run.phase.is === "running" && !interruptionOf(run)) ensureProtection(run).scopes.add(scope);
}

export function endProtected({ protection }: Run, scope: Scope, { isBug }: { readonly isBug: boolean }): void {
  if (protection?.scopes.delete(scope) && isBug) protection.hasCutScope = true;
}

/** Notes that a workflow in another language has met a bug inside a protected part, such as `asyncio.shield`. */
export function noteCutShield(run: Run): void {
  if (run.phase.is === "running") ensureProtection(run).hasCutScope = true;
}

/** Forgets the protected scopes that have lost a select, because they never reach their end. Call it before a turn. */
export function forgetStoppedScopes({ scopes }: Protection): void {
  for (const scope of scopes) if (hasEnded(scope)) scopes.delete(scope);
}

export function hasUnfinishedScope({ protection }: Run): boolean {
  return protection !== undefined && (protection.hasCutScope || protection.scopes.size > 0);
}
