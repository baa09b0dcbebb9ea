/**
 * The error that stops a node because of its disk. It tells the operator the file, the place in it, and what to do.
 *
 * Errors of LevelDB and of the file system are translated to it: {@link storageErrorKind} decides what they mean.
 */
import { InvariantError } from "../../protocol/frozen/invariant.ts";

/**
 * `corrupt`: data that was durable is damaged or missing. `newer`: the data have a format that this program does not know.
 * `foreign`: the data belong to another node or cluster. `in_use`: another process has the directory open. `io`: the
 * operating system refused a read or a write.
 */
export type StorageErrorKind = "corrupt" | "newer" | "foreign" | "in_use" | "io";

export interface StoragePlace {
  readonly file: string;
  /** Bytes from the start of the file. */
  readonly offset?: number;
  /** The last log index before the place that is known to be intact. */
  readonly index?: number;
}

const advice = {
  corrupt:
    "Do not cut or delete the file: this node may have acknowledged what is missing. Restore it from a copy of this node's" +
    " disk, or remove the node from the cluster and let it join under a new id with a new data directory.",
  newer:
    "The data are intact, but were written by a newer version of slct. Start that version or a later one, and keep the" +
    " directory as it is.",
  foreign: "Check the data directory and the configured cluster id and node id.",
  in_use: "Stop the other process first; one data directory serves one process.",
  io: "Check the disk (space, kernel messages), then start the node again: it writes again what was in flight.",
} satisfies Record<StorageErrorKind, string>;

export class StorageError extends Error {
  override readonly name = "StorageError";
  readonly kind: StorageErrorKind;
  readonly place: StoragePlace;

  constructor(kind: StorageErrorKind, what: string, place: StoragePlace, cause?: unknown) {
    const offset = place.offset === undefined ? "" : `, offset ${place.offset}`;
    const index = place.index === undefined ? "" : `, after index ${place.index}`;
    super(`${what} (${place.file}${offset}${index}). ${advice[kind]}`, cause === undefined ? undefined : { cause });
    this.kind = kind;
    this.place = place;
  }
}

/** Intact data have a format that this program does not know. {@link storageErrorOf} adds the place. */
export class NewerFormatError extends Error {
  override readonly name = "NewerFormatError";
}

/** The error for data that differ from what was written. */
export function damaged(part: "log" | "store", what: string, place: StoragePlace): StorageError {
  return new StorageError("corrupt", `the ${part} is damaged: ${what}`, place);
}

/**
 * Translates an error of LevelDB or of the file system. Errors that already say what is wrong are returned as they are.
 *
 * @param what the operation that failed, for the operator
 */
export function storageErrorOf(error: unknown, what: string, place: StoragePlace): Error {
  if (error instanceof StorageError || error instanceof InvariantError) return error;
  return new StorageError(storageErrorKind(error), what, place, error);
}

/**
 * Like {@link storageErrorOf}, for a read of records. Records that the disk cannot read count as damaged, because the
 * node can restore them from another member.
 */
export function readErrorOf(error: unknown, what: string, place: StoragePlace): Error {
  const { code, message } = (error ?? {}) as { code?: unknown; message?: unknown };
  const isUnreadable = code === "EIO" || String(message).endsWith(": Input/output error");
  return isUnreadable ? new StorageError("corrupt", what, place, error) : storageErrorOf(error, what, place);
}

/** LevelDB reports a table that is missing or too short as an I/O error. */
const tableIsGone = /\.(ldb|sst): (Invalid argument|No such file or directory)$/;

/** Classifies an error of LevelDB or of the file system. */
export function storageErrorKind(error: unknown): StorageErrorKind {
  if (error instanceof NewerFormatError) return "newer";
  const { code, message, cause } = (error ?? {}) as { code?: unknown; message?: unknown; cause?: unknown };
  switch (code) {
    case "LEVEL_DATABASE_NOT_OPEN":
      // The reason is the cause.
      return cause === undefined ? "io" : storageErrorKind(cause);
    case "LEVEL_LOCKED":
      return "in_use";
    case "LEVEL_CORRUPTION":
      return "corrupt";
    default:
      return tableIsGone.test(String(message)) ? "corrupt" : "io";
  }
}

/** The file or directory does not exist. */
export function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ENOENT";
}
