/**
 * Says what an error of the file system means for a store.
 */
import { hangCode, lostCode } from "../../side-process.ts";
import { HangError, StoreError, type StoreErrorKind } from "../store.ts";

type Meaning = readonly [kind: StoreErrorKind, text: string];

const noRight: Meaning = ["denied", "this user has no permission. Check the owner and the mode of the folder"];
const isFile: Meaning = ["refused", "a file is where a folder must be. Choose another folder, or remove the file"];
const isGone: Meaning = ["unreachable", "the disk or the network file system does not respond. Check the mount"];

const meanings: Readonly<Record<string, Meaning>> = {
  ENOSPC: ["full", "the disk is full. Free some space"],
  EDQUOT: ["full", "the disk quota is used up. Free some space, or raise the quota"],
  EACCES: noRight,
  EPERM: noRight,
  EROFS: ["denied", "the file system is read-only. Choose a folder that this process may write to"],
  ENOTDIR: isFile,
  EEXIST: isFile,
  EISDIR: ["refused", "a folder has this name. In a folder, a key cannot also be the path to other keys"],
  ENAMETOOLONG: ["bad_url", "the name is too long. Most file systems allow 255 bytes between two slashes"],
  EIO: isGone,
  ESTALE: isGone,
  ETIMEDOUT: isGone,
};

export function hasCode(error: unknown, codes: readonly string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? "");
}

export function isHang(error: unknown): boolean {
  return hasCode(error, [hangCode]);
}

/** @param failed the beginning of the message */
export function storeErrorOf(cause: unknown, failed: string): StoreError {
  const { code = "", message } = cause as NodeJS.ErrnoException;
  if (code === hangCode) return new HangError(`${failed}: ${isGone[1]}. (${message})`, { cause });
  if (code === lostCode) return new StoreError("unreachable", `${failed}: ${message}. Try again.`, { cause });
  const meaning = meanings[code];
  if (meaning === undefined) return new StoreError("refused", `${failed}: ${message}`, { cause });
  const [kind, text] = meaning;
  return new StoreError(kind, `${failed}: ${text}. (${code})`, { cause });
}
