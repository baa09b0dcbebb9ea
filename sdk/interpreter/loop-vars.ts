/**
 * Records what loops do to `p.vars`. A replay builds the variables by executing the code, but it lacks finished
 * iterations: see restored-vars.ts.
 *
 * Nothing tells which code has changed a variable. So the variables are compared whenever the code of another loop may
 * get to run, and a change counts for the code before that moment and for the code after it.
 */
import { cancelSelect } from "../../protocol/frozen/names.js";
import { present } from "../../protocol/frozen/present.js";
import type { LoopFrame, ReplacedVars, VarChange } from "../../runs/format/run.js";
import type { Run } from "./run.js";
import { changedNames, changesBetween, memberOf, textsOf, valueOf, varsOf, withChanges } from "./var-changes.js";
import type { Members, VarTexts } from "./var-changes.js";
import { joinReplaced, objectsIn, replacedSince } from "./var-objects.js";

/** A loop next to other code stores a variable whole if its JSON has at most this many characters. */
const wholeMax = 1024;
/** The most deleted variables that a loop still counts as its own. */
const deletedMax = 100;

/** Call this when the code reaches a loop that has not ended. */
export function watchLoop(run: Run, loop: string): void {
  const watch = run.code.loopVars;
  compare(run, loop);
  if (watch.before.size === 0 || run.isReplay) takeCopy(run);
  watch.before.set(loop, { texts: watch.texts, objects: objectsIn(run.vars) });
  watch.actor = bodyOf(loop);
}

/** Call this when the code asks for an operation. */
export function noteActor(run: Run, op: string): void {
  const watch = run.code.loopVars;
  if (watch.before.size > 0 && loopOf(op) !== loopOf(watch.actor ?? "")) compare(run, op);
}

/** Call this when a turn begins. */
export function watchTurn(run: Run): void {
  run.code.loopVars.actor = run.code.given?.op ?? "";
}

/** Call this when a turn is over, and before the next one. */
export function settleVars(run: Run): void {
  const watch = run.code.loopVars;
  if (watch.actor === undefined) return noteChangesOfSteps(run);
  compare(run, watch.actor);
  noteFirstTurns(run);
  watch.actor = undefined;
}

/** The members of the frame of an iteration that begins now. */
export function varsOfIteration(run: Run, loop: string): Pick<LoopFrame, "vars" | "ownVars" | "replacedVars"> {
  const watch = run.code.loopVars;
  compare(run, bodyOf(loop));
  const texts = currentTexts(run);
  const hasVars = texts.size > 0 || Boolean(watch.before.get(loop)?.texts.size);
  const own = run.durable.loops.get(loop)?.ownVars;
  const forgotten = new Set(own?.filter((name) => !texts.has(name)).slice(0, -deletedMax));
  if (!run.isReplay) watch.begun.add(loop);
  const ownVars = own?.filter((name) => !forgotten.has(name));
  return { ...(hasVars && { vars: varsOf(texts), replacedVars: replacedDuring(run, loop) }), ...present({ ownVars }) };
}

function replacedDuring({ code, vars }: Run, loop: string): ReplacedVars {
  return replacedSince(code.loopVars.before.get(loop)?.objects ?? new Map(), vars);
}

function withReplaced(run: Run, loop: string, frame: LoopFrame): LoopFrame {
  if (frame.replacedVars === undefined) return frame;
  return { ...frame, replacedVars: joinReplaced([frame.replacedVars, replacedDuring(run, loop)]) };
}

interface EndOfLoop {
  readonly vars?: readonly VarChange[];
  readonly replacedVars?: ReplacedVars;
}

/** Call this when a loop ends. @returns what it has changed */
export function varsOfEnd(run: Run, loop: string): EndOfLoop {
  const watch = run.code.loopVars;
  compare(run, bodyOf(loop));
  const before = watch.before.get(loop)?.texts ?? watch.texts;
  const after = currentTexts(run);
  const own = run.durable.loops.get(loop)?.ownVars;
  const vars = own ? own.flatMap((name) => sharedChanges(before, after, name)) : changesBetween(before, after);
  const replacedVars = replacedDuring(run, loop);
  watch.before.delete(loop);
  watch.actor = loop;
  if (vars.length === 0) return {};
  // A replay repeats these changes here, which may be after it has restored a later iteration of another loop.
  if (!run.isReplay) attribute(run, [], [loop], watch.texts);
  return { vars, ...(Object.keys(replacedVars).length > 0 && { replacedVars }) };
}

/** The loop may have taken from a variable what other code had put in, so the difference alone can be too little. */
function sharedChanges(before: VarTexts, after: VarTexts, name: string): VarChange[] {
  const text = after.get(name);
  if (text !== undefined && text.length > wholeMax) return changesBetween(before, after, [name]);
  return [{ path: [name], ...present({ value: valueOf(text) }) }];
}

/** Call this before the entries with this prefix leave the journal, because a first turn must name one that stays. */
export function moveFirstTurns({ durable: { loops }, journal: { entries } }: Run, prefix: string): void {
  for (const [loop, frame] of loops) {
    const { firstTurn } = frame;
    if (!firstTurn?.after.startsWith(prefix)) continue;
    const at = entries.findLastIndex(({ op }) => op === firstTurn.after);
    const after = entries.slice(0, at).findLast(({ op }) => !op.startsWith(prefix))?.op ?? "";
    loops.set(loop, { ...frame, firstTurn: { ...firstTurn, after } });
  }
}

/** The variables at the end of the turn in which the iteration began. */
export function varsAfterFirstTurn({ vars = {}, firstTurn }: LoopFrame): Members {
  return withChanges(structuredClone(vars), firstTurn?.changes ?? []);
}

/** Call this at the end of the replay. Later changes are compared with the variables that it has built. */
export function watchAfterReplay(run: Run): void {
  const watch = run.code.loopVars;
  watch.removed.clear();
  if (watch.before.size === 0) return;
  takeCopy(run);
  // Changed code may have made changes of which the stored frames know nothing.
  attribute(run, changedNames(textsOf(run.stored.vars), watch.texts), [], watch.texts);
}

function takeCopy(run: Run): void {
  const watch = run.code.loopVars;
  watch.texts = textsOf(run.vars);
  watch.values = { ...run.vars };
}

function currentTexts(run: Run): VarTexts {
  return run.isReplay ? textsOf(run.vars) : run.code.loopVars.texts;
}

/** @param next an operation of the code that runs from now on */
function compare(run: Run, next: string): void {
  const watch = run.code.loopVars;
  const { actor = next, texts } = watch;
  watch.actor = next;
  // The stored frames have the changes of a replay already.
  if (watch.before.size === 0 || run.isReplay) return;
  takeCopy(run);
  const names = changedNames(texts, watch.texts);
  if (names.length > 0) attribute(run, names, [actor, next], texts);
}

/**
 * Notes the changed variables in the frames of the loops that run next to other code.
 * @param actors operations of the code that may have changed them. Without any, that may be the code of each loop
 * @param earlier the variables before these changes
 */
function attribute(run: Run, names: readonly string[], actors: readonly string[], earlier: VarTexts): void {
  const { loops } = run.durable;
  for (const [loop, { texts: before }] of run.code.loopVars.before) {
    const frame = loops.get(loop);
    const inside = actors.filter((op) => op === cancelSelect || op.startsWith(bodyOf(loop)));
    if (frame === undefined || (frame.ownVars === undefined && inside.length === actors.length)) continue;
    const isOwn = inside.length > 0 || actors.length === 0;
    const ownVars = [...new Set([...(frame.ownVars ?? changedNames(before, earlier)), ...(isOwn ? names : [])])];
    if (ownVars.length !== frame.ownVars?.length) loops.set(loop, { ...frame, ownVars });
  }
}

/** Notes where the iterations of this turn have begun among the entries of the journal. */
function noteFirstTurns(run: Run): void {
  const { journal } = run;
  const { loops } = run.durable;
  const { begun, texts } = run.code.loopVars;
  const frames = [...begun].filter((loop) => loops.get(loop)?.vars);
  begun.clear();
  if (frames.length === 0) return;
  const after = journal.entries.at(-1)?.op ?? "";
  const order = 1 + [...loops.values()].reduce((most, { firstTurn }) => Math.max(most, firstTurn?.order ?? 0), 0);
  for (const loop of frames) {
    const frame = withReplaced(run, loop, loops.get(loop) as LoopFrame);
    loops.set(loop, { ...frame, firstTurn: { after, order, ...changesSince(frame.vars, texts) } });
  }
}

function changesSince(vars: LoopFrame["vars"] = {}, texts: VarTexts): { readonly changes?: readonly VarChange[] } {
  const changes = changesBetween(textsOf(vars), texts);
  return changes.length > 0 ? { changes } : {};
}

/**
 * No replay repeats what a step does between two turns. So its changes inside a list or an object count as made before
 * the current iterations.
 */
function noteChangesOfSteps(run: Run): void {
  const watch = run.code.loopVars;
  const { texts, values } = watch;
  if (watch.before.size === 0 || run.isReplay) return;
  takeCopy(run);
  const names = changedNames(texts, watch.texts);
  if (names.length === 0) return;
  const steps = [...run.open.values()].flatMap(({ kind, op }) => (kind === "step" ? op : []));
  attribute(run, names, steps, texts);
  const mutated = names.filter((name) => memberOf(values, name) === memberOf(run.vars, name));
  const changes = changesBetween(texts, watch.texts, mutated).map(asAppended);
  if (changes.length === 0) return;
  const { loops } = run.durable;
  for (const [loop, frame] of loops) loops.set(loop, withEarlier(withReplaced(run, loop, frame), changes));
}

/** The list of a frame lacks the items that its iteration has added, so the new items go to its end. */
function asAppended({ path, added, ...change }: VarChange): VarChange {
  return added?.length ? { path, added } : { path, ...change, ...present({ added }) };
}

function withEarlier(frame: LoopFrame, changes: readonly VarChange[]): LoopFrame {
  if (frame.vars === undefined) return frame;
  const vars = withChanges(frame.vars, changes);
  if (frame.firstTurn === undefined) return { ...frame, vars };
  const { after, order } = frame.firstTurn;
  const later = textsOf(withChanges(varsAfterFirstTurn(frame), changes));
  return { ...frame, vars, firstTurn: { after, order, ...changesSince(vars, later) } };
}

/** The start of the names of all operations in the loop. */
function bodyOf(loop: string): string {
  return `${loop}@`;
}

/** The innermost loop around the operation, as {@link bodyOf} gives it. */
function loopOf(op: string): string {
  return op.slice(0, op.lastIndexOf("@") + 1);
}
