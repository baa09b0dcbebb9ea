/**
 * The files of an archive: their names and their lines. See docs/internals/archive.md.
 *
 * A file is written once. Its name sorts behind those of all earlier files.
 */
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import { exits, Stopped } from "../errors.ts";

/** The number of the format that each line and `export.json` have. */
export const archiveFormat = 1;

export const hourMs = 3_600_000;

/** Tells one end of a run from all others. A retry gives the same ID another end, with a higher version. */
export interface End {
  readonly ID: string;
  readonly Version: number;
  readonly EndedAt: number;
}

const folder = "runs/";
const fileName = /^(runs\/day=\d{4}-\d\d-\d\d\/\d\d)(?:_(\d{5}))?\.jsonl\.gz$/;

export function hourOf(timeMs: number): number {
  return Math.floor(timeMs / hourMs) * hourMs;
}

/** The first file of an hour is `HH.jsonl.gz`. Further ones have a number behind `_`, which sorts behind the dot. */
export function nextFile(lastFile: string | undefined, endedAtMs: number): string {
  const time = new Date(endedAtMs).toISOString();
  const stem = `${folder}day=${time.slice(0, 10)}/${time.slice(11, 13)}`;
  const [, lastStem, lastPart = 1] = fileName.exec(lastFile ?? "") ?? [];
  if (lastStem !== stem) return `${stem}.jsonl.gz`;
  return `${stem}_${String(Number(lastPart) + 1).padStart(5, "0")}.jsonl.gz`;
}

export async function filesAfter(
  store: ObjectStore,
  after: string | undefined,
  signal: AbortSignal,
): Promise<string[]> {
  const files: string[] = [];
  for await (const { key } of store.list(folder, { after, signal })) if (fileName.test(key)) files.push(key);
  return files;
}

/**
 * Text that was cut in the middle of an emoji has half of a surrogate pair. Readers such as DuckDB refuse a whole file for
 * it. So the line gets U+FFFD in its place, and keeps its exact JSON as a string.
 */
export function lineOf(run: object): Buffer {
  const exact = JSON.stringify({ Format: archiveFormat, ...run });
  const valid = exact.replace(/\\(?:(ud[89a-f]..)|.)/g, (escape, half) => (half ? "\ufffd" : escape));
  return Buffer.from(valid === exact ? `${exact}\n` : `${valid.slice(0, -1)},"Exact":${JSON.stringify(exact)}}\n`);
}

export function pack(lines: readonly Buffer[]): Promise<Buffer> {
  return promisify(gzip)(Buffer.concat(lines));
}

/** @throws Stopped if the file is damaged */
export async function readEnds(store: ObjectStore, file: string, signal: AbortSignal): Promise<End[]> {
  const packed = await store.get(file, { signal });
  try {
    return await endsIn(packed ?? new Uint8Array());
  } catch (error) {
    const advice =
      "Delete it and the files behind it. The next export writes their runs again, if the cluster has them.";
    throw new Stopped(exits.data, `${file} in ${store.url} is damaged: ${(error as Error).message}`, advice);
  }
}

export async function endsIn(packed: Uint8Array): Promise<End[]> {
  const text = String(await promisify(gunzip)(packed));
  return text.trimEnd().split("\n").map(endIn);
}

function endIn(line: string): End {
  const { Format, ID, Version, EndedAt } = JSON.parse(line) as End & { readonly Format: unknown };
  if (Format !== archiveFormat) throw new Error(`a line does not have the format ${archiveFormat}`);
  return { ID, Version, EndedAt };
}
