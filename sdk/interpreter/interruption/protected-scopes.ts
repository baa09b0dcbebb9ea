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

/** Hosted code has met a bug while one of its shields was unfinished. */
export function noteCutShield({ ending, phase }: Run): void {
  ending.hasCutScope ||= phase.is === "running";
}

/** Call it before a turn. A scope that has lost a select never reaches its end. */
export function forgetStoppedScopes({ ending: { protectedScopes } }: Run): void {
  for (const scope of protectedScopes) if (hasEnded(scope)) protectedScopes.delete(scope);
}

export function hasUnfinishedScope({ ending }: Run): boolean {
  return ending.hasCutScope || ending.protectedScopes.size > 0;
}
