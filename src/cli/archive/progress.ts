/**
 * How far an archive has come. `export.json` stores that after each file.
 *
 * The place to continue is the end of the last exported run, and not a time of this machine. The time of the log never
 * goes back, so no run can end before that place later on, whatever the clocks say.
 */
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import { exits, Stopped, UsageError } from "../errors.ts";
import { option } from "../output/suggestions.ts";
import { archiveFormat, filesAfter, readEnds, type End } from "./files.ts";

/** Which runs an archive has. An empty string limits nothing. */
export interface Scope {
  readonly Namespace: string;
  readonly Prefix: string;
  /** The ID of the cluster. The stored progress of an archive may lack it. */
  readonly Cluster?: string | undefined;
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

interface Reading {
  readonly signal: AbortSignal;
  readonly warn: (message: string) => void;
  readonly mustExist: boolean;
}

const progressKey = "export.json";

/**
 * Also counts the files that `export.json` lacks, because an export was killed between the two writes.
 * @throws UsageError if the archive has another scope; Stopped if `mustExist` and there is none
 */
export async function readProgress(
  store: ObjectStore,
  scope: Scope,
  { signal, warn, mustExist }: Reading,
): Promise<Progress> {
  const bytes = await store.get(progressKey, { signal });
  const stored = bytes && parse(bytes, store);
  const files = await filesAfter(store, stored?.LastFile, signal);
  if (mustExist && stored === undefined && files.length === 0) throw vanished(store);
  // An export that was refused has decided nothing.
  const hasBegun = stored !== undefined && (stored.CompleteUntil !== undefined || files.length > 0);
  if (hasBegun) checkScope(store, stored, scope);
  if (stored === undefined && files.length > 0)
    warn(`${progressKey} is missing in ${store.url}. This export takes it for the archive of ${scopeText(scope)}`);
  let progress: Progress = hasBegun
    ? { ...stored, Cluster: stored.Cluster ?? scope.Cluster }
    : { Format: archiveFormat, ...scope, LastRuns: [] };
  for (const file of files) progress = withFile(progress, file, await readEnds(store, file, signal));
  // A store that refuses writes must fail now, and the scope must be there before the first file.
  if (!hasBegun) await writeProgress(store, progress, signal);
  return progress;
}

/** A folder can be unmounted while an export runs. @throws Stopped */
export async function checkStillThere(store: ObjectStore, signal: AbortSignal): Promise<void> {
  if ((await store.get(progressKey, { signal })) === undefined) throw vanished(store);
}

function vanished({ url }: ObjectStore): Stopped {
  const advice = "If its disk is not mounted, mount it. If you have removed the archive, add --new-archive once.";
  return new Stopped(exits.io, `${url} no longer has the archive that was exported there`, advice);
}

function checkScope({ url }: ObjectStore, stored: Scope, asked: Scope): void {
  if (stored.Cluster !== undefined && asked.Cluster !== undefined && stored.Cluster !== asked.Cluster) {
    const message = `${url} is the archive of the cluster ${stored.Cluster}, not of ${asked.Cluster}`;
    throw new UsageError(message, "Give each cluster its own folder, also a cluster that a restore has made.");
  }
  if (stored.Namespace === asked.Namespace && stored.Prefix === asked.Prefix) return;
  const message = `${url} is the archive of ${scopeText(stored)}, not of ${scopeText(asked)}`;
  throw new UsageError(message, "Give each namespace and prefix its own folder.");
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
    "If this folder is an archive, delete that file. Then export with the --namespace and --prefix of its earlier exports.";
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
