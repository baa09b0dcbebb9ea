/**
 * An idempotency key follows from the position of an operation. After a retry, the code may do other work at a position
 * that a `catch` has used. So the run remembers the work that the retry has dropped, and other work gets another key.
 */
import { present } from "../../protocol/frozen/present.js";
import { readAs } from "./format.js";
import { nameIn } from "./operation.js";
import type { JournalEntry, KeyOwner, RunningData } from "./run.js";

/** A step, or the start of a child. */
export interface Work extends KeyOwner {
  readonly op: string;
}

type Owners = RunningData["keyOwners"];

/**
 * Each commit repeats the owners, so they must stay few. The first operations matter most, because the code takes
 * another path there.
 */
const ownersMax = 1000;

export function workOf(entry: JournalEntry): Work {
  const effect = readAs(entry, "effect");
  return { op: entry.op, is: entry.is, input: effect ? effect.inputFingerprint : entry.args };
}

/**
 * The name from which the keys of a step or a child are derived. This is its operation. If other work has used the keys
 * of that operation before a retry, the label is added, so that the keys differ.
 */
export function keyName({ keyOwners }: Pick<RunningData, "keyOwners">, work: Work): string {
  const owner = keyOwners?.[work.op];
  return owner === undefined || isSameWork(owner, work) ? work.op : `${work.op} ${work.is}`;
}

/** Without two fingerprints that can be compared, only the labels tell the work apart. */
function isSameWork(one: KeyOwner, other: KeyOwner): boolean {
  if (one.is !== other.is) return false;
  if (one.input === undefined || other.input === undefined) return true;
  return one.input === other.input || !haveSameKey(one.input, other.input);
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
export function withOwners(owners: Owners, dropped: readonly JournalEntry[]): Owners {
  const work = dropped.filter(({ is }) => nameIn(is) !== undefined).map(workOf);
  if (work.length === 0) return undefined;
  const room = Math.max(0, ownersMax - Object.keys(owners ?? {}).length);
  const added = work.slice(0, room).map(({ op, is, input }) => [op, present({ is, input })] as const);
  return { ...Object.fromEntries(added), ...owners };
}

/**
 * Forgets the owners whose work the journal has again. If that work has failed, it must keep its keys in the next retry,
 * even if corrected code gives it another input.
 */
export function withoutRepeated(owners: Owners, journal: readonly JournalEntry[]): Owners {
  if (owners === undefined) return undefined;
  const recorded = new Map(journal.map((entry) => [entry.op, workOf(entry)]));
  const open = Object.entries(owners).filter(([op, owner]) => {
    const work = recorded.get(op);
    return work === undefined || !isSameWork(owner, work);
  });
  return Object.fromEntries(open);
}
