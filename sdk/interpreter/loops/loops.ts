/**
 * The records of `p.loop`. Only the carry, which is the state of the loop, and the entries of the current iteration are
 * kept. The end of an iteration drops everything that it has asked for.
 */
import { present } from "../../../protocol/frozen/present.ts";
import { readAs } from "../../../runs/format/format.ts";
import { isReceiptChannel, isReplyOf, isPromiseOf, ownChannels, ownerOf } from "../../../protocol/names.ts";
import { childTypesIn } from "../../../runs/rules/rewind/children.ts";
import {
  receivedByLoops,
  exchangeIn,
  promisesIn,
  valuesIn,
  withValues,
  type Values,
} from "../../../runs/rules/rewind/values.ts";
import type {
  FailedIteration,
  JournalEntry,
  LoopFrame,
  Received,
  Stored,
  WrittenError,
} from "../../../runs/format/run.ts";
import { shelvedIn } from "../../values/stored/shelf.ts";
import { keepCutOffValues } from "../commit/handovers.ts";
import { hasHandedOver, isInContest } from "../commit/contests.ts";
import { appendEntry } from "../replay/append.ts";
import { enterIteration, timeOf, unknownValues } from "../clock.ts";
import { epochIn, epochOf } from "../rewind/epochs.ts";
import { endFirstTurn, moveFirstTurns, varsOfEnd, varsOfIteration } from "../vars/loops.ts";
import { endMessages } from "../steps/messages.ts";
import type { Named, OpenLoop } from "../open.ts";
import { addName, callsOf, endScope, noteStoppedBranches, releaseEffects } from "../operations.ts";
import { countInCommit } from "../commit/parts.ts";
import { isBuiltIn } from "../origin.ts";
import { isCancelled, type Run } from "../run.ts";
import { isDroppedByFailure } from "../commit/unstored.ts";
import { ensureLoops } from "./records.ts";
import { newScope, type Scope } from "../scope.ts";
import { seenVarsOf } from "../vars/seen.ts";
import { forgetOlderWays } from "../replay/since.ts";
import { notePast, nowNotes, spanNotes } from "../commit/notes.ts";

/**
 * The most characters of JSON in a failed iteration that is kept for a retry. A retry begins a larger iteration again.
 */
const lastMax = 256 * 1024;
/** The most IDs in the carry that a loop keeps track of. The channels of further IDs stay as long as the run. */
const sparedMax = 1000;

/** What a replay has to wait for at a loop: its recorded end, or a cancellation that came before its iteration. */
export function waitOfLoop(run: Run, loop: Named): OpenLoop | undefined {
  if (run.journal.get(loop.op) !== undefined) return { kind: "loop", ...loop };
  const untilCancelled = run.loops?.frames.get(loop.op)?.cancelled;
  return untilCancelled && !loop.branch.cancellation.reason ? { kind: "loop", ...loop, untilCancelled } : undefined;
}

/** Records the carry, the variables and the time with which iteration `n` begins. */
export function keepCarry(run: Run, scope: Scope, { op, branch }: Named, n: number, stored: Stored): void {
  const { value: carry, ...notes } = stored;
  const vars = varsOfIteration(run, op);
  const cancelled = branch.cancellation.reason && (branch.cancellation.isUntold(branch) ? "untold" : true);
  const before: Partial<LoopFrame> = run.loops?.frames.get(op) ?? nowNotes(run);
  const { t, spared, received, lostValues, childTypes, promises, handedOver, messages } = before;
  ensureLoops(run).frames.set(op, {
    n,
    carry,
    ...notes,
    ...vars,
    ...epochOf(run, scope),
    ...timeOf(run, scope),
    ...present({ received, lostValues, childTypes, promises, handedOver, spared, t, cancelled, messages }),
  });
}

/**
 * Makes the scope of the next iteration. Until the loop ends, the code must not ask for operations of the outer
 * `scope`.
 */
export function beginIteration(run: Run, scope: Scope, { op }: Named): { frame: LoopFrame; iteration: Scope } {
  const time = enterIteration(run, scope, op);
  const frame = run.loops?.frames.get(op) as LoopFrame;
  scope.loop = op;
  const iteration = newScope(`${op}@${frame.n}`, scope.branch, scope);
  iteration.begun = { resultCount: run.code.resultCount, epoch: epochIn(frame), time };
  return { frame, iteration };
}

/** Calls the body of a loop. Up to its first `await`, the clock of every `p` shows the time of the iteration. */
export function callBody<T>(run: Run, iteration: Scope, body: () => T): T {
  const loops = ensureLoops(run);
  const outer = loops.entering;
  loops.entering = iteration;
  try {
    return body();
  } finally {
    loops.entering = outer;
  }
}

/**
 * Drops all records of an iteration. The promises and children whose IDs occur in `next`, the next carry, keep their
 * channels.
 */
export function endIteration(run: Run, iteration: Scope, next?: unknown): void {
  const loop = iteration.path.slice(0, iteration.path.lastIndexOf("@"));
  const frame = run.loops?.frames.get(loop);
  const messages = endMessages(ensureLoops(run), iteration);
  const { dropped, spared, values, traces } = dropIteration(run, iteration, { next, frame });
  const received = frame && values && { received: undefined, ...withValues(frame, values) };
  if (frame) ensureLoops(run).frames.set(loop, Object.assign({}, frame, { spared, ...traces, ...messages }, received));
  forgetAborted(run, iteration);
  forgetOlderWays(run, loop);
  notePast(run, dropped);
  forgetMaps(run, iteration);
}

function forgetMaps(run: Run, { path }: Scope): void {
  forgetInside(run.maps?.noted, `${path}.`);
}

function forgetAborted(run: Run, { path }: Scope): void {
  forgetInside(run.attempts?.aborted, `${path}.`);
}

function forgetInside(byOp: Map<string, unknown> | Set<string> | undefined, prefix: string): void {
  if (byOp) for (const op of byOp.keys()) if (op.startsWith(prefix)) byOp.delete(op);
}

interface DroppedIteration {
  readonly dropped: readonly JournalEntry[];
  readonly spared: LoopFrame["spared"];
  /** What the iteration has received. Undefined for an object, which is never rewound. */
  readonly values: Values | undefined;
  /** The traces that the loop has after this iteration. An object notes none. */
  readonly traces: Traces;
}

/** A rewind uses these to find the children and the promises of finished iterations. */
type Traces = Pick<Received, "childTypes" | "promises">;

function tracesIn({ origin, data }: Run, entries: readonly JournalEntry[], loops: readonly Received[]): Traces {
  return { ...childTypesIn(data.seed, entries, loops), ...promisesIn(origin.id, entries, loops) };
}

function dropIteration(
  run: Run,
  iteration: Scope,
  { next, frame }: { readonly next: unknown; readonly frame: LoopFrame | undefined },
): DroppedIteration {
  const inside = `${iteration.path}.`;
  // No replay reaches this iteration again, so its postponed effects must be committed now.
  releaseEffects(run, (op) => op.startsWith(inside));
  endScope(run, iteration);
  const spared = disownUnknown(run, new Set([...(frame?.spared ?? []), ...madeIn(run, inside)]), next);
  const { frames, made, vars } = ensureLoops(run);
  const inner = [...frames].flatMap(([op, loop]) => (op.startsWith(inside) ? loop : []));
  const ofOthers = [run.stopped, run.unused?.changedVars, run.attempts?.ended];
  for (const byOp of [frames, made, vars.before, vars.seen, ...ofOthers]) forgetInside(byOp, inside);
  for (const [id, { op }] of run.children?.calls ?? []) if (op.startsWith(inside)) run.children?.calls.delete(id);
  moveFirstTurns(run, inside);
  const dropped = run.journal.drop(iteration.path);
  if (isBuiltIn(run.origin.workflow)) return { dropped, spared, values: undefined, traces: {} };
  const { seed } = run.data;
  const estimates = receivedByLoops(dropped).flatMap(([op, { unknown }]) => (unknown ? unknownValues(run, op) : []));
  const within = [...inner, ...estimates];
  const values = valuesIn({ id: run.origin.id, seed }, dropped, within);
  const loops = [frame ?? {}, ...within];
  const handedOver = isInContest(run, iteration.path) && hasHandedOver(run, dropped, loops) && { handedOver: true };
  return { dropped, spared, values, traces: Object.assign(tracesIn(run, dropped, loops), handedOver) };
}

/**
 * The IDs of the children and promises that the operations with this prefix have made, or that their loops still keep
 * track of.
 */
function* madeIn(run: Run, prefix: string): Iterable<string> {
  const { frames, made } = ensureLoops(run);
  for (const [op, id] of made) if (op.startsWith(prefix)) yield id;
  for (const [op, { spared }] of frames) if (spared && op.startsWith(prefix)) yield* spared;
  for (const { op, spared } of run.journal.entries) if (spared && op.startsWith(prefix)) yield* spared;
}

/** Gives up the channels of the IDs that `value` does not name. @returns the other IDs */
function disownUnknown(run: Run, ids: ReadonlySet<string>, value: unknown): LoopFrame["spared"] {
  if (ids.size === 0) return undefined;
  const text = JSON.stringify(value) ?? "";
  // Most IDs are whole strings in the value, so a set finds them without a search.
  const strings = new Set(ids.size > 1 ? text.split('"') : []);
  const spared: string[] = [];
  for (const id of ids) {
    if (strings.has(id) || text.includes(JSON.stringify(id).slice(1, -1))) spared.push(id);
    else for (const chan of channelsOf(run, id)) addName(run, "disowned", chan);
  }
  return spared.length > 0 ? spared.slice(0, sparedMax) : undefined;
}

/** @param id the ID of a child or a promise, or the channel for a receipt or for the reply to a request */
function channelsOf({ origin }: Run, id: string): readonly string[] {
  const isChannel = isPromiseOf(origin.id, id) || isReceiptChannel(id) || isReplyOf(ownerOf(id) ?? "", id);
  return isChannel ? [id] : ownChannels(id);
}

type LoopEnd = Stored | { readonly error: WrittenError; readonly causes: readonly string[] };

/** Ends a loop. One entry with its outcome replaces all its records. */
export function endLoop(run: Run, { op, is, branch }: Named, iteration: Scope, end: LoopEnd): void {
  const vars = varsOfEnd(run, op);
  endMessages(ensureLoops(run), iteration);
  // A failed iteration keeps its entries, and they must tell which of its values have returned.
  if ("error" in end) noteStoppedBranches(run, iteration);
  if ("error" in end && branch.cancellation.reason) endFirstTurn(run, op);
  // A cancelled child keeps its iteration, because a retry of its caller lets it continue.
  const mayContinue = !isCancelled(run) || run.compensation?.turn !== undefined || run.data.parent !== undefined;
  const last = "error" in end && mayContinue && { last: failedIteration(run, op, iteration, end.causes) };
  const frame = run.loops?.frames.get(op);
  const head = { op, is, ...spanNotes(run, frame?.t), ...epochOf(run, iteration), ...timeOf(run, iteration), ...vars };
  const entry: JournalEntry = "error" in end ? { ...head, error: end.error, ...last } : { ...head, ...end };
  // A retry of a failed loop begins with the same carry.
  const { dropped, spared, values, traces } = dropIteration(run, iteration, {
    next: "value" in end ? end.value : frame?.spared,
    frame,
  });
  if (!last || last.last.journal.length === 0) {
    notePast(run, dropped);
    forgetMaps(run, iteration);
    if ("error" in end) keepCutOffValues(run, dropped);
  }
  // A retry returns into the failed iteration, so that needs its old branches and aborted steps.
  if (!last) forgetOlderWays(run, op);
  if (!last) forgetAborted(run, iteration);
  run.loops?.frames.delete(op);
  leaveLoop(iteration.parent as Scope);
  if (!last) Object.assign(entry, values && withValues(frame ?? {}, values), traces);
  if (spared && iteration.parent?.inLoop) Object.assign(entry, { spared });
  if (branch.knowsOfEnd && branch.cancellation.reason) Object.assign(entry, { told: true });
  Object.assign(entry, seenVarsOf(run, op));
  appendEntry(run, entry, "derived");
  // The ends of many loops can be in one commit, each with its changes of the variables.
  if (vars.vars) countInCommit(run, vars.vars);
}

/** Lets the code around a loop ask for operations again. */
export function leaveLoop(scope: Scope): void {
  scope.loop = undefined;
}

function failedIteration(run: Run, loop: string, { path }: Scope, thrown: readonly string[]): FailedIteration {
  const frame = run.loops?.frames.get(loop) as LoopFrame;
  const inside = `${path}.`;
  const causes = thrown.length > 0 && { causes: thrown };
  const effects = run.unstored.outside?.effects;
  const journal = run.journal.entries.filter(
    ({ op }) => op.startsWith(inside) && !isDroppedByFailure(effects?.get(op)),
  );
  const loops = Object.fromEntries([...ensureLoops(run).frames].filter(([op]) => op.startsWith(inside)));
  if (!journal.some(shelvedIn) && JSON.stringify(journal).length <= lastMax)
    return { frame, journal, loops, ...callsOf(run, inside), ...causes };
  const { returned, lost } = valuesIn({ id: run.origin.id, seed: run.data.seed }, journal, Object.values(loops));
  const received = withValues(frame, { returned: [], dropped: [], lost: lost + returned.length });
  const hadEffects = journal.some((entry) => readAs(entry, "effect", "loop") ?? exchangeIn(entry));
  const traces = tracesIn(run, journal, [frame, ...Object.values(loops)]);
  return {
    frame: { ...frame, received: undefined, ...received, ...traces },
    journal: [],
    ...(hadEffects && { hadEffects }),
    ...causes,
  };
}
