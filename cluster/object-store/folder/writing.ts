/**
 * Writes a file so that it is whole or absent after a crash: a temporary file, fsync, rename, and fsync of the folders.
 */
import { mkdir, open, rename, rm, writeFile, type FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { hasCode } from "./errors.js";
import { temporaryName } from "./names.js";

/** A delete may remove an empty folder just after a put has made it. The put then makes it again. */
const folderAttemptsMax = 100;

export async function writeDurably(
  { root, path }: { readonly root: string; readonly path: string },
  content: Uint8Array | AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const temporary = join(dirname(path), temporaryName());
  const file = await create({ root, path: temporary });
  try {
    await writeFile(file, content, { signal });
    await file.sync();
    await file.close();
    signal?.throwIfAborted();
    await rename(temporary, path);
  } catch (error) {
    await Promise.allSettled([file.close(), rm(temporary)]);
    throw error;
  }
  // Another put may have made a folder on the way, and not have synced it yet.
  await syncFolders({ from: dirname(path), upTo: root });
}

async function create({ root, path }: { readonly root: string; readonly path: string }): Promise<FileHandle> {
  for (let attempt = 1; ; attempt++) {
    try {
      if (attempt > 1) await makeFolder({ root, path: dirname(path) });
      return await open(path, "wx", 0o600);
    } catch (error) {
      // A recursive mkdir may report a folder that vanishes under it as ENOTDIR.
      if (!hasCode(error, ["ENOENT", "ENOTDIR"]) || attempt === folderAttemptsMax) throw error;
    }
  }
}

async function makeFolder({ root, path }: { readonly root: string; readonly path: string }): Promise<void> {
  const first = await mkdir(root, { recursive: true, mode: 0o700 });
  if (first !== undefined) await syncFolders({ from: dirname(root), upTo: dirname(first) });
  await mkdir(path, { recursive: true, mode: 0o700 });
}

async function syncFolders({ from, upTo }: { readonly from: string; readonly upTo: string }): Promise<void> {
  // Windows cannot sync a folder.
  if (process.platform === "win32") return;
  for (let folder = from; ; folder = dirname(folder)) {
    await syncFolder(folder);
    if (folder === upTo) return;
  }
}

async function syncFolder(path: string): Promise<void> {
  try {
    const folder = await open(path, "r");
    await folder.sync().finally(() => folder.close());
  } catch (error) {
    // The object and its folder may be deleted already. Some network file systems do not sync folders.
    if (!hasCode(error, ["ENOENT", "EINVAL", "ENOTSUP"])) throw error;
  }
}
