/**
 * Finds the recorded operations that the code does not ask for. Only a forced repair sets them aside.
 *
 * The code executes as a probe, which continues where another replay would break: it skips a name whose record differs,
 * and ignores an entry for which the code does not wait. sdk/worker/repairs/leftovers.ts drives these probes.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { packRetries, unpackRetries } from "../../../runs/format/failed-steps.ts";
import { closedChannelOf, isOperation } from "../../../runs/format/format.ts";
import { parseLabel } from "../../../runs/format/operation.ts";
import { marks, readRetrySelect, type JournalEntry, type RunningData } from "../../../runs/format/run.ts";
import { rollBack } from "../../../runs/rules/rewind/rollback.ts";
import { exchangeIn, inOrder } from "../../../runs/rules/rewind/values.ts";
import { hasCompensated, mayContinue } from "../commit/commit.ts";
import { dataOf } from "../commit/data.ts";
import { isInComingItem } from "../loops/map-window.ts";
import { outcomeOf, type Run } from "../run.ts";
import type { Origin } from "../origin.ts";
import { hasFixedNames, type Scope } from "../scope.ts";

/** The part of an origin that tells what a run has done. */
export type Records = Pick<Origin, "data" | "registered" | "mayHaveBegun">;

/** No journal has so many entries in one scope, so a scope that skips them asks for no recorded name again. */
const restOfScope = 1_000_000_000;

/**
 * Lets a probe continue behind an operation that differs from its record.
 * @returns false if the run has to break
 */
export function skipMisfit(run: Run, scope: Scope, op: string): boolean {
  const { probe, origin, phase } = run;
  if (!probe || !origin.skips || phase.is === "compensating" || hasFixedNames(scope.path)) return false;
  probe.unasked.add(op);
  if (origin.skips === "rest") scope.count += restOfScope;
  return true;
}

/** The labels of the recorded operations that a probe has not asked for, by operation. */
export function leftoversIn(run: Run): Map<string, string> {
  const { probe, origin } = run;
  // A checkpoint leaves the results of finished iterations in the state.
  const isLeft = (op: string) => !probe?.asked.has(op) && !run.journal.isPast(op, run.loops?.frames);
  const recorded = recordedIn(origin);
  const left = [...recorded].filter(([op]) => probe?.unasked.has(op) || (isLeft(op) && !isInComingItem(run, op)));
  const expected = [...(probe?.unasked ?? [])].filter((op) => !recorded.has(op));
  const ops = new Set(left.map(([op]) => op));
  const passed = passedOn(origin.data.journal, ops).map(({ op, is }) => [op, is] as const);
  return new Map(
    [...left, ...passed, ...expected.map((op) => [op, "a step"] as const)].filter(([op]) => !hasFixedNames(op)),
  );
}

/**
 * The entries in which the run has received what these operations have sent, or has seen what they have closed. A channel
 * keeps the order of its values, so its later sends and receives count too.
 */
function passedOn(journal: readonly JournalEntry[], ops: ReadonlySet<string>): JournalEntry[] {
  if (ops.size === 0) return [];
  const closes = journal.flatMap(({ op, is }) => (ops.has(op) && parseLabel(is)) || []);
  const closed = new Set(closes.flatMap((one) => (one.kind === "close" ? one.chan : [])));
  const exchanges = inOrder(journal.flatMap((entry) => exchangeIn(entry) ?? []));
  const later = new Set<string>();
  for (const ofChannel of Map.groupBy(exchanges, ({ Chan }) => Chan).values()) {
    const [sends = [], receives = []] = [caseOps.send, caseOps.recv].map((Op) =>
      ofChannel.filter((one) => one.Op === Op),
    );
    const at = sends.findIndex(({ Select }) => ops.has(Select));
    if (at >= 0 && receives.length > at)
      for (const { Select } of [...sends.slice(at), ...receives.slice(at)]) later.add(Select);
  }
  return journal.filter((entry) => later.has(entry.op) || closed.has(closedChannelOf(entry) ?? ""));
}

function recordedIn({ data, registered, mayHaveBegun }: Records): Map<string, string> {
  const entries = [...data.journal, ...(data.ended ?? []), ...(data.aborted ?? []).filter((one) => !one.hasOldKey)];
  const spent = new Set(data.spent);
  const recorded: (readonly [string, string])[] = [
    ...Array.from(registered, ([id, is]) => [opOfSelect(id), is] as const),
    ...Array.from(mayHaveBegun?.steps ?? [], ([op, step]) => [op, "is" in step ? step.is : "a step"] as const),
    ...Array.from(unpackRetries(data), ([op, { is }]) => [op, is] as const),
    ...Object.keys(data.loops ?? {}).map((op) => [op, "loop"] as const),
    ...entries.map(({ op, is }) => [op, is] as const),
  ];
  return new Map(recorded.filter(([op]) => isOperation(op) && !spent.has(op)));
}

function opOfSelect(id: string): string {
  return readRetrySelect(id)?.op ?? id;
}

/** Whether one of these operations belongs to a compensation. Such work is never set aside. */
export function hasCompensationIn({ journal }: RunningData, ops: ReadonlyMap<string, string>): boolean {
  const at = journal.findIndex(({ op }) => op === marks.undo);
  return at >= 0 && journal.slice(at).some(({ op }) => ops.has(op));
}

/** The records as they are when a repair has set these operations aside. */
export function withSpent({ data, registered, mayHaveBegun }: Records, ops: ReadonlyMap<string, string>): Records {
  const stays = ({ op }: { readonly op: string }) => !ops.has(op);
  const keeps = ([op]: readonly [string, unknown]) => !ops.has(opOfSelect(op));
  const gaps = data.gaps && { ...data.gaps, at: data.journal.slice(0, data.gaps.at).filter(stays).length };
  return {
    registered: new Map([...registered].filter(keeps)),
    mayHaveBegun: mayHaveBegun && { ...mayHaveBegun, steps: new Map([...mayHaveBegun.steps].filter(keeps)) },
    data: {
      ...data,
      ...(gaps && { gaps }),
      moreRetries: undefined,
      ...packRetries([...unpackRetries(data)].filter(keeps)),
      journal: data.journal.filter(stays),
      ended: (data.ended ?? []).filter(stays),
      loops: Object.fromEntries(Object.entries(data.loops ?? {}).filter(keeps)),
      spent: [...(data.spent ?? []), ...ops.keys()],
    },
  };
}

/**
 * Whether the end of this run must list, as `followed`, the work that came after its failure. A retry needs that list.
 */
export function lacksFollowed(run: Run): boolean {
  return run.ending.followed === undefined && "error" in (outcomeOf(run) ?? {}) && mayContinue(run);
}

/**
 * The records of a run that has ended with an error, without the failures that a retry would remove.
 * @returns undefined if nothing can have followed them. A run that has compensated starts over, and keeps nothing
 */
export function withoutFailures(run: Run): Records | undefined {
  const outcome = outcomeOf(run);
  if (!outcome || !("error" in outcome) || run.origin.workflow.task) return undefined;
  if (run.ending.owed || hasCompensated(run)) return undefined;
  const data = dataOf(run, []);
  const rollback = rollBack(data, outcome.error, undefined);
  if (rollback === undefined) return undefined;
  const { journal, loops, at, removed } = rollback;
  // The failures keep their names, and a step of a `catch` may have failed too.
  const [first, ...later] = removed.filter(({ op }) => op !== marks.failed);
  const others = later.length + (data.aborted?.length ?? 0) + (data.ended?.length ?? 0);
  if (first === undefined) return undefined;
  const hasOtherLoop = Object.keys(loops).some((loop) => !first.op.startsWith(`${loop}@`));
  if (journal.length === at && others === 0 && !hasOtherLoop) return undefined;
  const steps = new Map([first, ...later].filter(({ op }) => isOperation(op)).map(({ op, is }) => [op, { op, is }]));
  return {
    registered: new Map(),
    mayHaveBegun: { steps, next: [] },
    data: { ...data, journal, loops, retries: {}, moreRetries: undefined, gaps: { at, children: {} } },
  };
}
