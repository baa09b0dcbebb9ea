/**
 * Files and directories that survive a crash: directories whose names are durable, and small files that are replaced as
 * a whole. All of them can be read by their owner only.
 *
 * Windows flushes only files that are open for writing, so no directory. NTFS writes changes of names to its journal in
 * order, and the next flush of the file makes them durable.
 */
import { closeSync, fsync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { mkdir, open, rename } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import { failpoint } from "../failpoint.ts";
import { isMissing } from "./storage-error.ts";

/** The folder in which an embedded node keeps large values, and a restore puts them. It is no part of the log or the records. */
export const ownValuesName = "large-values";

/** `slct init --from` writes this file into an embedded folder whose copy becomes the node of a cluster. */
export const handOverName = "moved-to-cluster";

const isWindows = () => process.platform === "win32";

/** Creates `path` and its parents with mode 0700. Their names are durable when it resolves. */
export async function makeDirectory(path: string): Promise<void> {
  const made = await mkdir(path, { recursive: true, mode: 0o700 });
  if (made === undefined || isWindows()) return;
  const top = dirname(resolve(made));
  for (let dir = resolve(path); dir !== top; dir = dirname(dir)) await syncDirectory(dirname(dir));
}

/** Yarn's Plug'n'Play replaces the class `FileHandle` by one whose `sync` throws. */
export function syncHandle({ fd }: { readonly fd: number }): Promise<void> {
  return promisify(fsync)(fd);
}

/** Makes the names in `path` durable. */
export async function syncDirectory(path: string): Promise<void> {
  if (!isWindows()) await sync(path, "r");
}

async function sync(path: string, flags: string): Promise<void> {
  const handle = await open(path, flags);
  try {
    await syncHandle(handle);
  } finally {
    await handle.close();
  }
}

/** What must be synced to make the new name of `file` durable, and how to open it. */
function holderOfName(file: string): [path: string, flags: string] {
  return isWindows() ? [file, "r+"] : [dirname(file), "r"];
}

/** Windows refuses a rename while another program, such as a virus scanner, has the file open. */
const busy = { codes: ["EPERM", "EACCES", "EBUSY"], triesMax: 40, pauseMs: 50 };

function mayRenameAgain(error: unknown, tries: number): boolean {
  return isWindows() && tries < busy.triesMax && busy.codes.includes((error as NodeJS.ErrnoException).code ?? "");
}

/** Renames a file or a directory. */
export async function move(from: string, to: string): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await rename(from, to);
    } catch (error) {
      if (!mayRenameAgain(error, tries)) throw error;
      await pause(busy.pauseMs);
    }
  }
}

function moveSync(from: string, to: string): void {
  for (let tries = 1; ; tries++) {
    try {
      return renameSync(from, to);
    } catch (error) {
      if (!mayRenameAgain(error, tries)) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busy.pauseMs);
    }
  }
}

/** The text of a small file; undefined if it does not exist. */
export function readIfThere(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** Like {@link replaceFile}, but does not block the event loop. */
export async function replaceFileLater(file: string, text: string): Promise<void> {
  const temporary = `${file}.new`;
  const handle = await open(temporary, "w", 0o600);
  try {
    await handle.writeFile(text);
    await syncHandle(handle);
  } finally {
    await handle.close();
  }
  await move(temporary, file);
  await sync(...holderOfName(file));
}

/**
 * Replaces a small file. After a crash it holds the old text or the new one; when this returns, the new one is durable.
 */
export function replaceFile(file: string, text: string): void {
  const temporary = `${file}.tmp`;
  const fd = openSync(temporary, "w", 0o600);
  try {
    writeFileSync(fd, text);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
  failpoint("file.before-rename");
  moveSync(temporary, file);
  failpoint("file.after-rename");
  const holder = openSync(...holderOfName(file));
  fsyncSync(holder);
  closeSync(holder);
}
