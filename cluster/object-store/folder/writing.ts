/**
 * Writes a file so that it is whole or absent after a crash: a temporary file, fsync, rename, and fsync of the folders.
 */
import { dirname, join } from "node:path";
import { hasCode, isHang } from "./errors.ts";
import { chunkBytesMax, type Files, type OpenFile } from "./files.ts";
import { temporaryName } from "./names.ts";

/** A delete may remove an empty folder just after a put has made it. The put then makes it again. */
const folderAttemptsMax = 100;

/** A file in the folder `root`. */
export interface Place {
  readonly files: Files;
  readonly root: string;
  readonly path: string;
}

export async function writeDurably(
  place: Place,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { files, root, path } = place;
  const temporary = join(dirname(path), temporaryName());
  const file = await create({ ...place, path: temporary });
  try {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += chunkBytesMax) {
        signal?.throwIfAborted();
        await file.append(chunk.subarray(at, at + chunkBytesMax));
      }
    }
    await file.sync();
    await file.close();
    signal?.throwIfAborted();
    await files.rename(temporary, path);
  } catch (error) {
    // After a hang the file is closed, and a later list removes it.
    if (!isHang(error)) await Promise.allSettled([file.close(), files.unlink(temporary)]);
    throw error;
  }
  // Another put may have made a folder on the way, and not have synced it yet.
  await syncFolders(files, { from: dirname(path), upTo: root });
}

async function create(place: Place): Promise<OpenFile> {
  const { files, path } = place;
  for (let attempt = 1; ; attempt++) {
    try {
      if (attempt > 1) await makeFolder({ ...place, path: dirname(path) });
      return await files.open(path, "wx", 0o600);
    } catch (error) {
      // A recursive mkdir may report a folder that vanishes under it as ENOTDIR.
      if (!hasCode(error, ["ENOENT", "ENOTDIR"]) || attempt === folderAttemptsMax) throw error;
    }
  }
}

async function makeFolder({ files, root, path }: Place): Promise<void> {
  const first = await files.mkdir(root, { recursive: true, mode: 0o700 });
  if (first !== undefined) await syncFolders(files, { from: dirname(root), upTo: dirname(first) });
  await files.mkdir(path, { recursive: true, mode: 0o700 });
}

async function syncFolders(files: Files, { from, upTo }: { readonly from: string; readonly upTo: string }) {
  // Windows cannot sync a folder.
  if (process.platform === "win32") return;
  for (let folder = from; ; folder = dirname(folder)) {
    await syncFolder(files, folder);
    if (folder === upTo) return;
  }
}

async function syncFolder(files: Files, path: string): Promise<void> {
  try {
    const folder = await files.open(path, "r");
    await folder.sync().finally(() => folder.close().catch(() => undefined));
  } catch (error) {
    // The object and its folder may be deleted already. Some network file systems do not sync folders.
    if (!hasCode(error, ["ENOENT", "EINVAL", "ENOTSUP"])) throw error;
  }
}
