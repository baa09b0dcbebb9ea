/**
 * Completes a rewind: checks that the code asks for the work that stays, and removes the waits that it does not ask for.
 *
 * The code executes as a probe: without effects, and with no answer where it had failed. Only a person may set work
 * aside, so the run is paused if the code has changed, or if the rewind did not know what had followed from the failure.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { readAs } from "../../../runs/format/format.ts";
import { cancelChannel, cancelSelect } from "../../../protocol/frozen/names.ts";
import { labelOf } from "../../../runs/format/operation.ts";
import { isOwedMark, reopened } from "../../../runs/format/repairs/owed.ts";
import { awaitedIn, childrenIn, type Child } from "../../../runs/rules/rewind/children.ts";
import { withFirstTurnsIn } from "../vars/loops.ts";
import { isWork } from "../../../runs/rules/rewind/risks.ts";
import { inOrder, valuesIn } from "../../../runs/rules/rewind/values.ts";
import {
  startSelect,
  type Begun,
  type Gaps,
  type JournalEntry,
  type Received,
  type RunningData,
} from "../../../runs/format/run.ts";
import { SlctError } from "../../values/errors.ts";
import { callsOf } from "../operations.ts";
import { brokenBy, type Run } from "../run.ts";
import type { Origin } from "../origin.ts";
import { hasNewKeys } from "../replay/since.ts";

/**
 * The data for the first probe of a retry that finishes compensations, and the steps that must keep their idempotency
 * keys.
 * @param replayed if the journal has no marks of failed compensations: the run after a whole replay, which has added
 *   them
 */
export function withGapsOfCompensations(
  given: RunningData,
  replayed: Run | undefined,
): Pick<Origin, "data" | "mayHaveBegun"> {
  const broken = replayed && brokenBy(replayed);
  if (broken) throw broken;
  const { journal, loops, at, removed } = reopened({ ...given, journal: replayed?.journal.entries ?? given.journal });
  const steps = new Map(removed.filter((entry) => readAs(entry, "step")).map(({ op, is }) => [op, { op, is }]));
  const data = { ...given, journal, loops, gaps: { children: {}, ...given.gaps, at } };
  return { data, mayHaveBegun: { steps, next: [] } };
}

/**
 * Changed code may fit only the first of the waits that came after the failure.
 * @param given the data with which the probe began
 * @returns the data with a shorter journal for another probe, or undefined if the code fits all
 * @throws SlctError if the code does not fit recorded work, or what was before the failure
 */
export function withFittingJournal(run: Run, given: RunningData): RunningData | undefined {
  const broken = brokenBy(run);
  if (broken === undefined) return undefined;
  const at = given.journal.findIndex(({ op }) => op === broken.details["Op"]);
  // A compensation that has finished must not run again under another operation.
  if (at < (given.gaps?.at ?? Infinity) || given.retried?.isOwed || given.journal.slice(at).some(isWork)) throw broken;
  return { ...given, received: withReturned(run, given, given.journal.slice(at)), journal: given.journal.slice(0, at) };
}

/**
 * A failed compensation continues behind its own `catch`, and a new epoch has dropped the loops that the code does not reach.
 * @throws SlctError `journal_mismatch` if the probe has not asked for other work
 */
export function checkAskedWork(run: Run): void {
  const { data } = run.origin;
  if (data.retried?.isOwed || hasNewKeys(data)) return;
  const stays = new Set(keptEntries(run));
  const loops = Object.entries(data.loops ?? {}).filter(([op, { n }]) => n > 0 && !run.probe?.asked.has(op));
  const entries = data.journal.filter((entry) => !stays.has(entry) && isWork(entry));
  const [unasked] = [...entries, ...loops.map(([op]) => ({ op, is: labelOf({ kind: "loop" }) }))];
  if (unasked === undefined) return;
  const message = `run ${run.origin.id}, operation ${unasked.op}: the journal has "${unasked.is}", but the code does not ask for it after the repair`;
  throw new SlctError("journal_mismatch", message, { details: { Op: unasked.op } });
}

/**
 * A step whose failure a retry has removed has used its idempotency key, so no other work may take its operation.
 * @throws SlctError `journal_mismatch`
 */
export function checkFailedSteps(run: Run, failed: readonly Begun[]): void {
  for (const { op, is } of failed) {
    const asked = run.probe?.asked.get(op);
    if (asked === undefined || labelOf(asked) === is) continue;
    const message = `run ${run.origin.id}, operation ${op}: the journal has "${is}", the code now asks for "${labelOf(asked)}"`;
    throw new SlctError("journal_mismatch", message, { details: { Op: op } });
  }
}

/** The children that the code waits for, and about which the rewind has not decided. */
export function wantedChildren(run: Run): Child[] {
  const { data } = run.origin;
  const kept = keptEntries(run);
  const calls = new Set(callsOf(run).calls);
  const labels = new Set(kept.map(({ is }) => is));
  // The code may cancel a child on purpose, and then wait for its end.
  const isCalled = (id: string) =>
    (calls.has(id) || run.children?.calls.has(id)) && !labels.has(labelOf({ kind: "close", chan: cancelChannel(id) }));
  const isWanted = (id: string) =>
    !(id in (data.gaps?.children ?? {})) && (run.children?.owned.has(id) || isCalled(id));
  const awaited = awaitedIn(kept, run.probe?.asked);
  // The probe tells the IDs of the children, because not every stored entry has one.
  const starts = kept.flatMap((entry) => {
    const child = run.probe?.spawned.get(entry.op);
    return child !== undefined && isWanted(child) && !awaited.has(child) ? { ...entry, child } : [];
  });
  return childrenIn(data.seed, starts);
}

/**
 * Removes the entries and loops that the probe has not asked for.
 * @param run a probe that fits its journal
 * @param decided tells for each of the {@link wantedChildren} whether it continues
 * @returns the data without `gaps`
 */
export function closeGaps(run: Run, decided: Gaps["children"] = {}): RunningData {
  const { gaps, ...data } = run.origin.data;
  if (gaps === undefined || run.probe === undefined) return data;
  const { asked, spawned } = run.probe;
  const kept = keptEntries(run);
  const stays = new Set(kept);
  const awaited = awaitedIn(kept, asked);
  // A call that has ended with its caller is made again, unless a recorded select has its ID.
  const isLost = (id: string | undefined) =>
    id !== undefined && !(decided[id] ?? gaps.children[id] ?? !run.children?.owned.has(id)) && !awaited.has(id);
  // A retry that only compensates must not repeat a call from before the interruption.
  const interruptedAt = data.retried?.isOwed ? kept.findIndex(({ op }) => op === cancelSelect) : -1;
  const loops = Object.entries(data.loops ?? {});
  const dropped = data.journal.filter((entry) => !stays.has(entry));
  const ended = loops.flatMap(([op, frame]) => (asked.has(op) ? [] : frame));
  const received = withReturned(run, run.origin.data, dropped, ended);
  const journal = kept.filter(({ op }, at) => at < interruptedAt || !isLost(spawned.get(op)));
  return {
    ...data,
    // The result of a send stays only if the code still asks for that send. Another send would have another value.
    received: received.filter(({ Op, Select }) => Op === caseOps.recv || asked.has(Select)),
    // A reset has freed the places of the state.
    ...(data.takes && { takes: undefined }),
    journal,
    loops: withFirstTurnsIn(Object.fromEntries(loops.filter(([op]) => asked.has(op))), data.journal, journal),
  };
}

function keptEntries({ origin: { data }, probe }: Run): JournalEntry[] {
  const isAsked = (op: string) => (op === startSelect || probe?.asked.has(op)) && !probe?.unasked.has(op);
  const stays = (entry: JournalEntry) => isOwedMark(entry) || entry.op === cancelSelect || isAsked(entry.op);
  return data.journal.filter((entry, at) => at < (data.gaps?.at ?? Infinity) || stays(entry));
}

/** The received values that the code has still to get, including those of the dropped entries and loops. */
function withReturned(
  { origin }: Run,
  { seed, gaps, received = [] }: RunningData,
  entries: readonly JournalEntry[],
  loops: readonly Received[] = [],
): readonly ResultOut[] {
  return gaps?.dropsSignals
    ? received
    : inOrder([...valuesIn({ id: origin.id, seed }, entries, loops).returned, ...received]);
}
