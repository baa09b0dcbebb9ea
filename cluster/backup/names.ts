/**
 * The names of the objects in the folder of one cluster. Numbers are padded, so a list is in the order of the log.
 *
 * - `log/<group>/<first>-<last>`: the entries from `first` to `last`
 * - `parts/<snapshot>/<number>`: a part of a snapshot
 * - `snapshots/<snapshot>`: the number of its parts. It is written last, so the snapshot is complete if it exists
 * - `claims/node-<ID>`: where the data directory of a node is (claim.ts)
 * - `copies/…`: large values (../values/copies.ts)
 *
 * A snapshot is named `<index>-<term of the node that uploaded it>-<log time>`.
 */
import type { Index, Term } from "../../raft/types.ts";

export interface LogRange {
  readonly first: Index;
  readonly last: Index;
}

export interface SnapshotId {
  readonly index: Index;
  /** Tells apart two uploads at the same index. */
  readonly term: Term;
  /** Log time at `index`, unix ms. */
  readonly timeMs: number;
}

export const logPrefix = "log/";
export const partsPrefix = "parts/";
export const snapshotsPrefix = "snapshots/";

export const copiesPrefix = "copies/";
const claimsPrefix = "claims/";
/** The objects with which the members prove that they share a store, also one of values (../settings/proof.ts). */
export const proofsPrefix = "members/";
/**
 * All prefixes of a backup. A removal follows this order, so a restore never begins with a snapshot whose rest is gone.
 */
export const backupPrefixes = [snapshotsPrefix, partsPrefix, logPrefix, copiesPrefix, claimsPrefix];
/** An empty file that keeps the folder of a cluster in a store that is a folder (src/node/mounted-folders.ts). */
export const anchorName = "mounted";

export function claimName(nodeId: string): string {
  return `${claimsPrefix}node-${nodeId}`;
}

/** The most entries in an object. So a reader knows from which name on it must list to find an entry. */
export const objectEntriesMax = 16_384;
/** Objects are in groups by their first entry, so that no directory gets too many files. */
const groupEntries = 10_000;

export function logName({ first, last }: LogRange): string {
  return `${logNameBefore(first)}-${padded(last)}`;
}

/** Sorts before all objects that begin at `first` or later, and behind all others. */
export function logNameBefore(first: Index): string {
  return `${logPrefix}${padded(Math.floor(first / groupEntries), 12)}/${padded(first)}`;
}

/** Undefined if {@link logName} did not write it. */
export function parseLogName(name: string): LogRange | undefined {
  const [, first, last] = /^log\/\d{12}\/(\d{16})-(\d{16})$/.exec(name) ?? [];
  return first === undefined ? undefined : { first: Number(first), last: Number(last) };
}

export function snapshotName(id: SnapshotId): string {
  return snapshotsPrefix + idText(id);
}

export function partsPrefixOf(id: SnapshotId): string {
  return `${partsPrefix}${idText(id)}/`;
}

export function partName(id: SnapshotId, number: number): string {
  return partsPrefixOf(id) + padded(number, 6);
}

/** The snapshot that an object describes or is a part of. Undefined for other objects. */
export function parseSnapshotName(name: string): SnapshotId | undefined {
  const [, index, term, timeMs] = /^(?:snapshots|parts)\/(\d{16})-(\d{16})-(\d{1,16})(?:\/\d{6,})?$/.exec(name) ?? [];
  return index === undefined ? undefined : { index: Number(index), term: Number(term), timeMs: Number(timeMs) };
}

function idText({ index, term, timeMs }: SnapshotId): string {
  return `${padded(index)}-${padded(term)}-${Math.floor(timeMs)}`;
}

function padded(number: number, digits = 16): string {
  return String(number).padStart(digits, "0");
}
