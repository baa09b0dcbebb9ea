/**
 * Gives a replay the changes that finished iterations have made to `p.vars`: see loop-vars.ts.
 *
 * A replay begins the stored iteration as soon as the code reaches its loop. That is too early for parallel code, which
 * has still to repeat its own changes. So a loop next to such code restores only its own variables, and restores them
 * again where its iteration really began, in case the other code changes them too.
 */
import { readAs } from "../../runs/format/format.js";
import type { LoopFrame, ReplacedVars } from "../../runs/format/run.js";
import { varsAfterFirstTurn } from "./loop-vars.js";
import type { FirstTurns, Run } from "./run.js";
import { changedNames, memberOf, setMember, textsOf, valueOf, withChanges, type Members } from "./var-changes.js";
import { joinReplaced, turnedInto } from "./var-objects.js";

/** Gives the variables of the loop the values with which its stored iteration began. */
export function resumeLoop(run: Run, loop: string): void {
  const { vars, ownVars, replacedVars } = run.durable.loops.get(loop) ?? {};
  if (vars === undefined) return;
  restore(run, ownVars ?? changedNames(textsOf(run.vars), textsOf(vars)), structuredClone(vars), replacedVars);
}

/** Calls the body of a resumed loop. Up to its first `await`, it sees the variables of other code as they were then. */
export function withVarsOfIteration<T>(run: Run, loop: string, body: () => T): T {
  const { vars, ownVars } = run.durable.loops.get(loop) ?? {};
  if (vars === undefined || ownVars === undefined) return body();
  const texts = textsOf(vars);
  const own = new Set(ownVars);
  const others = changedNames(textsOf(run.vars), texts).filter((name) => !own.has(name));
  const values = { ...run.vars };
  for (const name of others) setMember(run.vars, name, valueOf(texts.get(name)));
  try {
    return body();
  } finally {
    for (const name of others) setMember(run.vars, name, memberOf(values, name));
  }
}

/** Repeats the changes of a loop that has ended. */
export function repeatChangesOf(run: Run, loop: string): void {
  const { changedVars, replacedVars = {} } = readAs(run.journal.get(loop), "loop") ?? {};
  if (changedVars === undefined) return;
  const names = new Set(changedVars.map(({ path: [name = ""] }) => name));
  restore(run, names, withChanges(run.vars, changedVars), replacedVars);
}

/** Call this when the replay has had the entry of this operation, and its turn is over. */
export function passEntry(run: Run, op: string): void {
  const watch = run.code.loopVars;
  watch.firstTurns ??= firstTurnsOf(run);
  const { names, replaced, byEntry } = watch.firstTurns;
  const latest = byEntry.get(op)?.findLast(([loop]) => watch.before.has(loop));
  if (latest) restore(run, names, varsAfterFirstTurn(latest[1]), replaced);
}

function firstTurnsOf({ origin, journal }: Run): FirstTurns {
  const frames = Object.entries(origin.data.loops ?? {}).filter(([, { vars }]) => vars !== undefined);
  const names = [...new Set(frames.flatMap(([, { ownVars = [] }]) => ownVars))];
  const replaced = joinReplaced(frames.map(([, { replacedVars = {} }]) => replacedVars));
  const byEntry = new Map<string, [string, LoopFrame][]>();
  // An earlier worker notes no first turn, and a rewind may drop its entry. The others would then set that loop back.
  const areKnown = frames.every(([, { firstTurn }]) => firstTurn && journal.get(firstTurn.after));
  if (!areKnown || names.length === 0) return { names, replaced, byEntry };
  const orderOf = ([, { firstTurn }]: [string, LoopFrame]) => firstTurn?.order ?? 0;
  for (const one of frames.toSorted((a, b) => orderOf(a) - orderOf(b))) {
    const after = one[1].firstTurn?.after ?? "";
    byEntry.set(after, [...(byEntry.get(after) ?? []), one]);
  }
  return { names, replaced, byEntry };
}

/** @param replaced undefined if each variable may have been replaced */
function restore(run: Run, names: Iterable<string>, wanted: Members, replaced: ReplacedVars | undefined): void {
  const { vars } = run;
  const { removed } = run.code.loopVars;
  for (const name of names) {
    const depth = replaced === undefined ? 0 : ((memberOf(replaced, name) as number | undefined) ?? Infinity);
    setMember(vars, name, turnedInto(memberOf(vars, name), memberOf(wanted, name), { depth, place: name, removed }));
  }
}
