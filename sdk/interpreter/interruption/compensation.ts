/**
 * The compensations of a run that has failed. They have their turns one after the other, and each turn has a number.
 *
 * A compensation that fails leaves a mark in the journal. A retry removes its failure (runs/format/repairs/owed.ts) and flags
 * the mark. The replay then postpones that compensation at its mark, where it waits for the operation that had failed.
 * The later compensations get their recorded results under their old operations. At the end, the postponed one has
 * another turn, in which it continues. So nothing that has finished executes again.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { exchangeIn } from "../../../runs/rules/rewind/values.ts";
import { errorOf } from "../../../runs/format/format.ts";
import { owedMark, type OwedMark } from "../../../runs/format/repairs/owed.ts";
import { marks, type Notes, type WrittenError } from "../../../runs/format/run.ts";
import { shortError } from "../../../runs/format/values/shorten.ts";
import { appendEntry } from "../replay/append.ts";
import { amendEntry } from "../changes.ts";
import { nowNotes } from "../commit/notes.ts";
import type { Open, OpenLoop } from "../open.ts";
import type { Run } from "../run.ts";
import { ensureCompensation } from "./records.ts";
import type { Scope } from "../scope.ts";
import { epochOf } from "../rewind/epochs.ts";
import { isWork } from "../../../runs/rules/rewind/risks.ts";

/**
 * The epoch to which a `p.defer` belongs. Each reset or fork with new keys begins an epoch. A `p.defer` from an epoch
 * before `defersFrom` has no effect, because it is for the work of that time. An item of a map that has no such work is
 * an exception: all that it compensates is done in the new epoch.
 */
export function epochOfDefer(run: Run, scope: Scope): number {
  const { epoch = 0 } = epochOf(run, scope);
  const { defersFrom = 0 } = run.data;
  const item = epoch < defersFrom && withAncestors(scope).find(({ parent }) => parent?.isMap);
  if (!item) return epoch;
  const compensation = ensureCompensation(run);
  compensation.withEarlierWork ??= scopesWithWorkBefore(run, defersFrom);
  return compensation.withEarlierWork.has(item.path) ? epoch : defersFrom;
}

/** The paths of the scopes that contain such work. The entry of a start has no epoch, so that of its turn counts. */
function scopesWithWorkBefore({ origin }: Run, defersFrom: number): ReadonlySet<string> {
  const { journal, loops = {} } = origin.data;
  const firstNew = journal.findIndex(({ epoch = 0 }) => epoch >= defersFrom);
  const earlier = journal.slice(0, firstNew < 0 ? undefined : firstNew).filter(isWork);
  const ops = [...earlier.map(({ op }) => op), ...Object.keys(loops)];
  return new Set(ops.flatMap((op) => Array.from(op.matchAll(/\./g), ({ index }) => op.slice(0, index))));
}

/**
 * The journal entry `undo` marks where the compensations begin. It has the operation counts of at most this many
 * scopes, the outer ones first.
 */
const countedMax = 100;

/**
 * Notes the scope in which the code has called `p.defer`. If the code has just received a value, the compensation may
 * reverse that value, so a repair must know of that receive.
 */
export function noteDefer(run: Run, scope: Scope): void {
  const compensation = ensureCompensation(run);
  const { scopes, deferredOn } = compensation;
  const { given } = run.code;
  compensation.hasDeferred = true;
  for (const one of withAncestors(scope).reverse()) if (scopes.size < countedMax) scopes.add(one);
  const value = given && exchangeIn(given);
  if (value?.Op === caseOps.recv && deferredOn.size < countedMax) deferredOn.set(value.Select, String(value.Chan));
}

/**
 * Lets the compensations keep their names, however many operations corrected code has asked for before them.
 * @returns the counts for a new mark `undo`
 */
export function settleCounts({ compensation, ending: { opCounts } }: Run): Notes["opCounts"] {
  if (!compensation?.scopes.size) return undefined;
  const { scopes } = compensation;
  for (const scope of scopes) scope.count = opCounts?.[scope.path] ?? scope.count;
  return Object.fromEntries(Array.from(scopes, ({ path, count }) => [path, count]));
}

/**
 * Begins the turn of a compensation.
 * @param scope the scope in which the code has called `p.defer`
 * @param waiting what {@link postponeCompensation} has given, if the compensation continues
 * @returns the wait for the mark at which the compensation is postponed, if a retry has flagged that mark
 */
export function beginCompensationTurn(
  run: Run,
  turn: number,
  scope: Scope,
  waiting: readonly Open[],
): OpenLoop | undefined {
  for (const open of waiting) if (run.stopped?.delete(open.op)) run.open.add(open, run.selects.registered.has(open.op));
  const mark = run.journal.get(owedMark(turn)) as OwedMark | undefined;
  ensureCompensation(run).turn = {
    number: turn,
    asked: waiting.map(({ op }) => op),
    counts: mark?.again && mark.counts,
  };
  return mark?.again && { kind: "loop", op: mark.op, is: mark.is, branch: scope.branch };
}

/**
 * Postpones the current compensation, because the replay has reached its mark.
 * @returns the operations that the compensation waits for
 */
export function postponeCompensation(run: Run, scope: Scope): readonly Open[] {
  const { asked = [], counts = {} } = run.compensation?.turn ?? {};
  const waiting = asked.flatMap((op) => run.open.get(op) ?? []);
  for (const open of waiting) {
    run.open.delete(open.op);
    (run.stopped ??= new Map()).set(open.op, open);
  }
  // The compensation may have asked for more operations after its failure, for example in a `catch`. Their numbers stay
  // taken.
  for (const one of withAncestors(scope)) one.count = counts[one.path] ?? one.count;
  return waiting;
}

/**
 * Records that the current compensation has failed, so that a retry can continue it. The journal gets the mark of this
 * turn. The end of the run reports only the first failed compensation, which `run.ending.owed` keeps.
 * @param thrown the operations that the error has come from, as far as that is known
 */
export function failCompensationTurn(run: Run, scope: Scope, error: WrittenError, thrown: readonly string[]): void {
  const { journal } = run;
  const compensationTurn = run.compensation?.turn;
  const op = owedMark(compensationTurn?.number ?? 0);
  const asked = compensationTurn?.asked ?? [];
  const entries = asked.flatMap((one) => journal.get(one) ?? []);
  const failed = thrown.length > 0 ? thrown : entries.filter(errorOf).map((entry) => entry.op);
  // A retry removes the entries of the causes that have an error. An operation that is still open is a cause too,
  // because it may fail after this mark.
  const causes = [...failed, ...asked.filter((one) => run.open.has(one))];
  // The later compensations take their operation numbers from these counts, and a replay must give them the same ones.
  const counts = Object.fromEntries(withAncestors(scope).map(({ path, count }) => [path, count]));
  const mark: OwedMark = { op, is: "owed", did: shortError(error), causes, counts, ...nowNotes(run) };
  // A replay usually finds the mark. If the journal has none, it goes before the entries that are still to be replayed.
  // It is `derived` because each replay can add it again, so no step waits until it is stored.
  const [next] = run.code.agenda;
  const coming = next?.kind === "replay" ? run.origin.data.journal[next.at] : undefined;
  if (journal.get(op) === undefined) appendEntry(run, mark, "derived", coming);
  const [cause] = failed;
  run.ending.owed ??= { error, ...(cause !== undefined && { op: cause, is: journal.get(cause)?.is ?? "" }) };
}

/** Records that the current turn waits for unawaited work, so that each replay waits there too. */
export function noteWaitInTurn(run: Run): void {
  const turn = run.compensation?.turn?.number ?? 0;
  const mark = run.journal.get(marks.undo);
  if (mark === undefined || hasWaitedInTurn(run, turn)) return;
  amendEntry(run, { ...mark, waitedIn: [...(mark.waitedIn ?? []), turn] });
}

/** Whether a worker has called {@link noteWaitInTurn} in this turn. */
export function hasWaitedInTurn({ journal }: Run, turn: number): boolean {
  return journal.get(marks.undo)?.waitedIn?.includes(turn) ?? false;
}

/** A compensation may use the `p` of any function around its `p.defer`. */
function withAncestors(scope: Scope): Scope[] {
  return scope.parent ? [scope, ...withAncestors(scope.parent)] : [scope];
}
