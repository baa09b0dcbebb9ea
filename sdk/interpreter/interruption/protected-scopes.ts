/**
 * Tells whether broken code has left a scope with `cancel: "ignore"` unfinished. An interruption must not end such a run.
 *
 * A bug ends the scopes that it passes before it breaks the run, so the open operations do not show that.
 */
import { interruptionOf, type Run } from "../run.js";
import { hasEnded, type Scope } from "../scope.js";

/** A scope of a cleanup or a compensation does not count, because a retry finishes that after the end of the run. */
export function beginProtected(run: Run, scope: Scope): void {
  if (run.phase.is === "running" && !interruptionOf(run)) run.ending.protectedScopes.add(scope);
}

export function endProtected({ ending }: Run, scope: Scope, { isBug }: { readonly isBug: boolean }): void {
  if (ending.protectedScopes.delete(scope) && isBug) ending.hasCutScope = true;
}

/** Notes that a workflow in another language has met a bug inside a protected part, such as `asyncio.shield`. */
export function noteCutShield({ ending, phase }: Run): void {
  ending.hasCutScope ||= phase.is === "running";
}

/** Forgets the protected scopes that have lost a select, because they never reach their end. Call it before a turn. */
export function forgetStoppedScopes({ ending: { protectedScopes } }: Run): void {
  for (const scope of protectedScopes) if (hasEnded(scope)) protectedScopes.delete(scope);
}

export function hasUnfinishedScope({ ending }: Run): boolean {
  return ending.hasCutScope || ending.protectedScopes.size > 0;
}
