/**
 * An idempotency key follows from the position of an operation. After a retry, the code may do other work at a position
 * that a `catch` has used. So the run remembers the work that the retry has dropped.
 *
 * | the new work has | the dropped work had followed | its key                              |
 * | ---------------- | ----------------------------- | ------------------------------------ |
 * | another name     | anything                      | is new                               |
 * | another input    | a timeout or a cancellation   | is new, as the dry run has announced |
 * | another input    | a failure                     | stays, and the worker warns          |
 * | no equal input   | a bug                         | is new, as the dry run has announced |
 *
 * Another input does not prove other work, because it may only have another time or another order of its fields.
 */
import { present } from "../../protocol/frozen/present.js";
import { readAs } from "./format.js";
import { labelOf, nameIn } from "./operation.js";
import type { JournalEntry, KeyOwner, RunningData } from "./run.js";

/** A step, or the start of a child. */
export interface Work extends Omit<KeyOwner, "isAfterInterruption" | "isAfterBug" | "laterBugs"> {
  readonly op: string;
}

type Owners = RunningData["keyOwners"];

/**
 * Each commit repeats the owners, so they must stay few. The first operations matter most, because the code takes
 * another path there.
 */
const ownersMax = 1000;
const loopLabel = labelOf({ kind: "loop" });

export function workOf(entry: JournalEntry): Work {
  const effect = readAs(entry, "effect");
  return { op: entry.op, is: entry.is, input: effect ? effect.inputFingerprint : entry.args };
}

/**
 * The name from which the keys of a step or a child are derived. This is its operation. If other work has used the keys
 * of that operation before a retry, the label is added, so that the keys differ.
 */
export function keyName({ keyOwners }: Pick<RunningData, "keyOwners">, work: Work): string {
  if (keyOwners === undefined) return work.op;
  const loops = droppedLoopsAround(keyOwners, work.op).map(([loop, owner]) => `${loop}/${bugsOf(owner)}`);
  return [nameAfter(keyOwners[work.op], work), ...loops].join(" ");
}

/**
 * How many bugs have led to other work at the operation of this start. The child then needs an ID of its own, or the code
 * would get the result of that work.
 * @returns undefined if there were none
 */
export function bugsAt({ keyOwners }: Pick<RunningData, "keyOwners">, start: Work): number | undefined {
  if (keyOwners === undefined) return undefined;
  const own = keyOwners[start.op];
  const loops = droppedLoopsAround(keyOwners, start.op).map(([, owner]) => owner);
  if (loops.length === 0 && nameAfter(own, start) === start.op) return undefined;
  return [own, ...loops].reduce((sum, owner) => sum + bugsOf(owner), 0) || undefined;
}

/** The warning for a start that equals one from after a bug. It may be a payment, so it must not execute twice. */
export function keptChildWarning(data: Pick<RunningData, "keyOwners">, start: Work): string | undefined {
  if (!data.keyOwners?.[start.op]?.isAfterBug || keyName(data, start) !== start.op) return undefined;
  const what = `the code has started "${nameIn(start.is)}" with the same input after its bug, so it gets that result`;
  return `${what}. If the work must happen again, as an unlock must, reset the run to "${start.op}"`;
}

function bugsOf(owner: KeyOwner | undefined): number {
  return (owner?.isAfterBug ? 1 : 0) + (owner?.laterBugs ?? 0);
}

/** The finished iterations of a loop have no entries. So a loop that a bug has led to owns the keys of all its work. */
function droppedLoopsAround(owners: NonNullable<Owners>, op: string): [loop: string, owner: KeyOwner][] {
  return [...op.matchAll(/@/g)].flatMap(({ index }): [string, KeyOwner][] => {
    const loop = op.slice(0, index);
    const owner = owners[loop];
    return owner && bugsOf(owner) > 0 ? [[loop, owner]] : [];
  });
}

function nameAfter(owner: KeyOwner | undefined, work: Work): string {
  if (owner === undefined) return work.op;
  const isOther = owner.is !== work.is || (owner.isAfterInterruption && hasOtherInput(owner, work));
  if (!isOther && !mayDifferAfterBug(owner, work)) return work.op;
  return owner.laterBugs === undefined ? `${work.op} ${work.is}` : `${work.op}/${owner.laterBugs} ${work.is}`;
}

/** A step of TypeScript has no recorded input, so nothing shows that it is the work which a bug has led to. */
function mayDifferAfterBug(owner: KeyOwner, work: Work): boolean {
  return owner.isAfterBug === true && (owner.input === undefined || hasOtherInput(owner, work));
}

/**
 * The name under which `childKeys` has the keys of a child with an ID from the code. The code may start that child at
 * another operation after a retry. That includes the first iteration of a loop, but a start in a later one is other work.
 */
export function nameOfChildKeys(op: string, id: string): string {
  const iteration = /^.*@\d+/.exec(op)?.[0] ?? "";
  const isLater = /@[1-9]/.test(iteration);
  return `${isLater ? iteration : ""} ${id}`;
}

/** The warning for work that gets the key of dropped work although its input differs. */
export function sharedKeyWarning(data: Pick<RunningData, "keyOwners">, work: Work): string | undefined {
  const owner = data.keyOwners?.[work.op];
  if (owner === undefined || keyName(data, work) !== work.op || !hasOtherInput(owner, work)) return undefined;
  const what = `"${nameIn(work.is)}" gets the idempotency key that it had before the retry, but another input`;
  return `${what}. If a catch has done other work under that name, the other side may ignore this one: give it its own name`;
}

function hasOtherInput({ input: old }: KeyOwner, { input }: Work): boolean {
  return old !== undefined && input !== undefined && old !== input && haveSameKey(old, input);
}

/** A worker with a codec makes its hashes with a secret key, and puts a tag of that key and a colon before them. */
export function haveSameKey(hash: string, other: string): boolean {
  const tagOf = (text: string) => /(\w+):/.exec(text)?.[1];
  return tagOf(hash) === tagOf(other);
}

/**
 * The owners after a retry has dropped these entries. The first owner of an operation keeps it.
 * @returns undefined if the entries have used no keys
 */
export function withOwners(
  owners: Owners,
  dropped: readonly JournalEntry[],
  isAfterInterruption: (entry: JournalEntry) => boolean,
  isAfterBug?: true,
): Owners {
  const work = dropped.filter(({ is }) => nameIn(is) !== undefined || (isAfterBug && is === loopLabel));
  if (work.length === 0) return undefined;
  const room = Math.max(0, ownersMax - Object.keys(owners ?? {}).length);
  const added = work.slice(0, room).map((entry): [string, KeyOwner] => {
    const { op, is, input } = workOf(entry);
    return [op, present({ is, input, isAfterInterruption: isAfterInterruption(entry) || undefined, isAfterBug })];
  });
  const counted = work.flatMap(({ op }): [string, KeyOwner][] => {
    const owner = isAfterBug && owners?.[op];
    return owner ? [[op, { ...owner, laterBugs: (owner.laterBugs ?? 0) + 1 }]] : [];
  });
  return { ...Object.fromEntries(added), ...owners, ...Object.fromEntries(counted) };
}

/**
 * Forgets the owners whose work the journal has again. If that work has failed, it must keep its keys in the next retry,
 * even if corrected code gives it another input.
 */
export function withoutRepeated(owners: Owners, journal: readonly JournalEntry[]): Owners {
  if (owners === undefined) return undefined;
  const recorded = new Map(journal.map((entry) => [entry.op, workOf(entry)]));
  const open = Object.entries(owners).filter(([op]) => {
    const work = recorded.get(op);
    return work === undefined || keyName({ keyOwners: owners }, work) !== op;
  });
  return Object.fromEntries(open);
}
