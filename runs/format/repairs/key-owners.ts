/**
 * An idempotency key follows from the name of an operation. A stored run may also have `keyOwners`: the work that a repair
 * has dropped without spending its name. Nothing adds to them, but they stay inputs of the keys.
 *
 * | the new work has | the dropped work had followed | its key |
 * | ---------------- | ----------------------------- | ------- |
 * | another name     | anything                      | is new  |
 * | another input    | a timeout or a cancellation   | is new  |
 * | another input    | a failure                     | stays   |
 * | no equal input   | a bug                         | is new  |
 *
 * Another input does not prove other work, because it may only have another time or another order of its fields.
 */
import { readAs } from "../format.ts";
import type { JournalEntry, KeyOwner, RunningData } from "../run.ts";

/** A step, or the start of a child. */
export interface Work extends Omit<KeyOwner, "isAfterInterruption" | "isAfterBug" | "laterBugs"> {
  readonly op: string;
}

type Owners = RunningData["keyOwners"];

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

function hasOtherInput({ input: old }: KeyOwner, { input }: Work): boolean {
  return old !== undefined && input !== undefined && old !== input && haveSameKey(old, input);
}

/** A worker with a codec makes its hashes with a secret key, and puts a tag of that key and a colon before them. */
export function haveSameKey(hash: string, other: string): boolean {
  const tagOf = (text: string) => /(\w+):/.exec(text)?.[1];
  return tagOf(hash) === tagOf(other);
}
