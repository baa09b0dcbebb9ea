/**
 * The calls that an interruption of the run cancels. Spawned children continue, and so do the calls that protected scopes
 * and cleanups have made.
 *
 * | the run                             | the child is cancelled                              |
 * | ----------------------------------- | --------------------------------------------------- |
 * | is interrupted while it awaits it   | with the next commit                                |
 * | is interrupted at another operation | before the compensations, or with the end           |
 * | is terminated or deleted            | in that write, because it listens to its `caller`   |
 */
import { resultOwner } from "../../protocol/frozen/names.ts";
import type { Branch } from "./interruption/cancellation.ts";
import type { Open } from "./open.ts";
import type { Run } from "./run.ts";

/** Whether an interruption of the run cancels a call that this branch makes now. */
export function isInterruptible({ phase }: Run, branch: Branch): boolean {
  const { cancellation } = branch;
  const isCleanup = cancellation.reason !== undefined && !cancellation.isUntold(branch);
  return phase.is === "running" && !cancellation.isProtected && !isCleanup;
}

/** The children that this operation awaits, and whose calls are interrupted. A scope may await a call of outer code. */
export function interruptedCalls({ children }: Run, open: Open): string[] {
  const awaited = open.kind === "select" ? open.cases.flatMap(({ Chan }) => resultOwner(Chan) ?? []) : [];
  return awaited.filter((id) => children?.calls.get(id)?.branch.cancellation.reason !== undefined);
}
