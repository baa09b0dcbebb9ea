/**
 * The failure or the cancellation of a run can hide a bug that is on its way through a `finally`. The run then
 * compensates, and nothing records the bug. Corrected code does not fit that journal, but has to finish the
 * compensations, for which the whole journal must stay.
 *
 * So a replay that does not fit is followed by one in which the code throws where it differs: see way-out.ts.
 *
 * The `finally` may have left no entry, because the timeout of its scope has interrupted it at once. Corrected code gets
 * that timeout in its `try`, and then waits in its `finally` for an operation that the run never had. That shows only
 * when the replay is stuck there. So a further replay throws at that operation too.
 *
 * Only a retry of failed compensations does this. A run that is still on its way pauses as with any changed code, and the
 * earlier code can finish it. There a wrong guess could skip a `p.defer` unnoticed.
 */
import { marks } from "../../runs/format/run.js";
import type { Named, Open } from "./open.js";
import { brokenBy, type HiddenBug, type Run } from "./run.js";
import type { Scope } from "./scope.js";

/** The most replays that follow one that does not fit. Each gets past one more `finally` that has left no entry. */
const replaysMax = 20;

/**
 * Decides whether a replay that does not fit is worth another one.
 * @returns where the code throws in that replay
 */
export function hiddenBugOf(run: Run): HiddenBug | undefined {
  const { data, repeatsBug, findsWayOut } = run.origin;
  if (!data.retried?.isOwed || findsWayOut || brokenBy(run)?.code !== "journal_mismatch") return undefined;
  if (repeatsBug === undefined) return { replay: 1, unrecorded: new Set() };
  const hasFailed = data.journal.some(({ op }) => op === marks.undo);
  if (!hasFailed || repeatsBug.replay === replaysMax) return undefined;
  const stuck = [...run.open.values()].filter((open) => isStuck(run, open)).map(keyOf);
  const unrecorded = new Set([...repeatsBug.unrecorded, ...stuck]);
  return unrecorded.size > repeatsBug.unrecorded.size ? { replay: repeatsBug.replay + 1, unrecorded } : undefined;
}

/** Whether the replay waits for this operation in vain. Any run may have left a select, unless it was cleaning up. */
function isStuck({ journal }: Run, { kind, op, branch }: Open): boolean {
  return journal.get(op) === undefined && (kind === "step" || (kind === "select" && branch.knowsOfEnd));
}

function keyOf({ op, is }: Named): string {
  return `${op} ${is}`;
}

/**
 * Whether the run has begun its compensations without this operation. A compensation may have taken its name.
 * @param differs the journal has another operation under that name
 */
export function wasNeverAsked({ origin }: Run, named: Named, differs: boolean): boolean {
  if (origin.repeatsBug?.unrecorded.has(keyOf(named))) return true;
  if (origin.repeatsBug === undefined || !differs) return false;
  const { journal } = origin.data;
  const failedAt = journal.findIndex(({ op }) => op === marks.undo);
  return failedAt >= 0 && !journal.slice(0, failedAt).some(({ op }) => op === named.op);
}

/**
 * The timeout or the cancellation that has replaced the bug in this scope. The replay throws that error, because the
 * code around the scope has got it too.
 */
export function errorThatHidBug(run: Run, scope: Scope | undefined): Error | undefined {
  if (run.origin.repeatsBug === undefined || scope === undefined) return undefined;
  const { knowsOfEnd, cancellation } = scope.branch;
  return (knowsOfEnd ? cancellation.reason : undefined) ?? errorThatHidBug(run, scope.parent);
}
