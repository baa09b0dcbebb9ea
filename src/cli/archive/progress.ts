/**
 * How far an archive has come. `export.json` stores that after each file.
 *
 * The place to continue is the end of the last exported run, and not a time of this machine. The time of the log never
 * goes back, so no run can end before that place later on, whatever the clocks say.
 */
import type { ObjectStore } from "../../../objects/store.js";
import { exits, Stopped, UsageError } from "../errors.js";
import { option } from "../suggestions.js";
import { archiveFormat, filesAfter, readEnds, type End } from "./files.js";

/** Which runs an archive has. An empty string limits nothing. */
export interface Scope {
  readonly Namespace: string;
  readonly Prefix: string;
}

export interface Progress extends Scope {
  readonly Format: number;
  /** The exports have looked at all runs that ended before this time. Absent until the first one has read some. */
  readonly CompleteUntil?: number;
  readonly LastFile?: string;
  /** The exported runs that ended in the last millisecond with any. More runs can end in that millisecond. */
  readonly LastRuns: readonly End[];
  /** The user has accepted a gap since `LastRuns` was written. */
  readonly GapAccepted?: boolean;
}

const progressKey = "export.json";

/**
 * Also counts the files that `export.json` lacks, because an export was killed between the two writes.
 * @throws UsageError if the archive has another scope
 */
export async function readProgress(store: ObjectStore, scope: Scope, signal: AbortSignal): Promise<Progress> {
  const stored = await store.get(progressKey, { signal });
  let progress: Progress = stored ? parse(stored, store) : { Format: archiveFormat, ...scope, LastRuns: [] };
  if (progress.Namespace !== scope.Namespace || progress.Prefix !== scope.Prefix) {
    const message = `${store.url} is the archive of ${scopeText(progress)}, not of ${scopeText(scope)}`;
    throw new UsageError(message, "Give each namespace and prefix its own folder.");
  }
  for (const file of await filesAfter(store, progress.LastFile, signal))
    progress = withFile(progress, file, await readEnds(store, file, signal));
  // A store that refuses writes must fail now, and the scope must be there before the first file.
  if (stored === undefined) await writeProgress(store, progress, signal);
  return progress;
}

export function writeProgress(store: ObjectStore, progress: Progress, signal: AbortSignal): Promise<void> {
  return store.put(progressKey, Buffer.from(`${JSON.stringify(progress)}\n`), { signal });
}

/** @param ends in the order of their time */
export function withFile(progress: Progress, file: string, ends: readonly End[]): Progress {
  const lastMs = ends.at(-1)?.EndedAt ?? 0;
  const LastRuns = [...progress.LastRuns, ...ends].filter(({ EndedAt }) => EndedAt === lastMs);
  return { ...completeUntil(progress, lastMs), LastFile: file, LastRuns, GapAccepted: false };
}

export function completeUntil(progress: Progress, timeMs: number): Progress {
  return { ...progress, CompleteUntil: Math.max(progress.CompleteUntil ?? 0, timeMs) };
}

function parse(bytes: Uint8Array, { url }: ObjectStore): Progress {
  const { Format, ...rest } = jsonOf(bytes) ?? {};
  if (Format === archiveFormat && Array.isArray(rest.LastRuns)) return { Format, ...rest } as Progress;
  if (typeof Format === "number" && Format > archiveFormat) {
    const message = `${url} has the format ${Format}, and this release writes ${archiveFormat}`;
    throw new Stopped(exits.data, message, "Export with a newer release of slct.");
  }
  const advice =
    "If this folder is an archive, delete that file: the next export reads all files, and writes it again.";
  throw new Stopped(exits.data, `${progressKey} in ${url} is damaged, or belongs to another program`, advice);
}

function jsonOf(bytes: Uint8Array): Partial<Progress> | null {
  try {
    return JSON.parse(Buffer.from(bytes).toString()) as Partial<Progress> | null;
  } catch {
    return null;
  }
}

function scopeText({ Namespace, Prefix }: Scope): string {
  const flags = [Namespace && option("namespace", Namespace), Prefix && option("prefix", Prefix)].filter(Boolean);
  return flags.length === 0 ? "all runs" : `the runs of ${flags.join(" ")}`;
}
