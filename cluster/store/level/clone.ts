/**
 * Copies an open LevelDB, as it is now, to another directory. The copy can be opened as a LevelDB of its own.
 *
 * Tables never change once they are listed in the MANIFEST, so they are linked. The log is copied, and the clone gets a
 * short MANIFEST with the same list. Tables that are not listed must not be linked: a merge may still be writing them,
 * and the clone would use the same file numbers.
 *
 * Some file systems have no hard links. There the tables are copied, a part of the time and while writes go on. So the
 * clone is made in several steps: each takes what is new since the one before.
 */
import { copyFile, link, mkdir, readdir, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { move } from "../../disk/directory.ts";
import { isMissing, StorageError } from "../../disk/storage-error.ts";
import { isTable } from "./format.ts";
import type { Manifest } from "./manifest.ts";
import { restFor } from "../range.ts";

/** LevelDB changes its list of files a few times a second at most, and an attempt takes a tenth of a second. */
const attemptsMax = 100;
/** Each step copies what was merged during the one before, which is less and less. */
const stepsMax = 100;
/** Writes wait while so many bytes of tables are copied, but not for more. */
const heldBytesMax = 16 * 1024 * 1024;
/** The share of the time that copying may take while writes continue. */
const copyShare = 0.5;
/**
 * The errors of `link` without support for hard links, between two file systems, and for a file with too many links.
 */
const noLink = new Set(["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EXDEV", "EMLINK"]);

export interface CloneOptions {
  readonly from: string;
  /** A new directory. */
  readonly to: string;
  /** The manifest of `from`. A step takes longer if much was added to it since its last update. */
  readonly manifest: Manifest;
  /** Runs a step while nothing is written to LevelDB. The clone shows LevelDB as it is in the last step. */
  readonly exclusive: <T>(step: () => Promise<T>) => Promise<T>;
  /** Ends the copying. */
  readonly signal: AbortSignal;
}

interface Table {
  readonly name: string;
  readonly bytes: number;
}

/**
 * @throws StorageError `io` when the files keep changing, `corrupt` when the MANIFEST is damaged; Error of the file
 * system, or of `signal`
 */
export async function cloneLevel(options: CloneOptions): Promise<void> {
  const { from, to, exclusive, signal } = options;
  await mkdir(to, { recursive: true, mode: 0o700 });
  /** The tables that the clone has. */
  const taken = new Set<string>();
  for (let step = 0; step < stepsMax; step++) {
    const missing = await exclusive(() => takeFiles(options, taken));
    if (missing.length === 0) return;
    for (const table of missing) {
      signal.throwIfAborted();
      const startedMs = performance.now();
      // A table that was merged and removed meanwhile is not in the next list.
      await unlessMissing(() => copyTable(from, to, table, taken));
      await restFor(performance.now() - startedMs, { share: copyShare, signal });
    }
  }
  throw changing(from);
}

/**
 * LevelDB may merge tables meanwhile, so the files count only if the MANIFEST is the same before and after. Merges end
 * soon, because nothing is written.
 * @returns tables to copy before the next step; none: the clone is complete
 */
async function takeFiles({ from, to, manifest }: CloneOptions, taken: Set<string>): Promise<readonly Table[]> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    await manifest.update();
    const { name: manifestName, end, tables } = manifest;
    const content = manifest.toBuffer();
    const missing = await unlessMissing(async () => {
      const names = await readdir(from);
      const unlinked = await linkTables({ from, to, names, tables }, taken);
      if (unlinked.reduce((sum, { bytes }) => sum + bytes, 0) > heldBytesMax) return unlinked;
      for (const table of unlinked) await copyTable(from, to, table, taken);
      for (const name of names) if (/^\d+\.log$/.test(name)) await copyFile(join(from, name), join(to, name));
      await writeFile(join(to, manifestName), content);
      await writeFile(join(to, "CURRENT"), `${manifestName}\n`);
      return (await stat(join(from, manifestName))).size === end ? [] : undefined;
    });
    if (missing !== undefined) return missing;
  }
  throw changing(from);
}

interface Listed {
  readonly from: string;
  readonly to: string;
  readonly names: readonly string[];
  /** The tables of the store, in the form of {@link Manifest.tables}. */
  readonly tables: ReadonlyMap<number, number>;
}

/** @returns the tables that cannot be linked */
async function linkTables({ from, to, names, tables }: Listed, taken: Set<string>): Promise<Table[]> {
  const unlinked: Table[] = [];
  for (const name of names) {
    const bytes = isTable(name) ? tables.get(Number.parseInt(name)) : undefined;
    if (bytes === undefined || taken.has(name)) continue;
    if (await isLinked(join(from, name), join(to, name))) taken.add(name);
    else unlinked.push({ name, bytes });
  }
  return unlinked;
}

/** @returns false when the table must be copied */
async function isLinked(from: string, to: string): Promise<boolean> {
  // Windows cannot delete any name of a table while LevelDB has it open.
  if (process.platform === "win32") return false;
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if (noLink.has((error as NodeJS.ErrnoException).code ?? "")) return false;
    throw error;
  }
}

/** Copies a table under another name first, so that a part of it never counts as the table. */
async function copyTable(from: string, to: string, { name, bytes }: Table, taken: Set<string>): Promise<void> {
  const part = join(to, `${name}.part`);
  await copyFile(join(from, name), part);
  if ((await stat(part)).size !== bytes)
    throw new StorageError("io", `only a part of a table could be copied`, { file: join(from, name) });
  await move(part, join(to, name));
  taken.add(name);
}

/** Undefined when a file that `use` needs does not exist any longer: it was merged. */
async function unlessMissing<T>(use: () => Promise<T>): Promise<T | undefined> {
  try {
    return await use();
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

function changing(from: string): StorageError {
  return new StorageError("io", "LevelDB changes its files all the time", { file: from });
}
