/**
 * Appends the finished runs to an archive, file by file. It may be killed at any point: the next export continues
 * behind the last file, so each end of a run is in exactly one file. That also holds if several exports run at once,
 * because they agree on each file through the store.
 */
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import { ignoring } from "../../../sdk/values/errors.ts";
import { exits, Stopped } from "../errors.ts";
import { spanText } from "../output/text.ts";
import { agreeOnFile, removeClaims } from "./claims.ts";
import { endsIn, hourOf, nextFile, pack, type End } from "./files.ts";
import type { KnownFolder } from "./known-folders.ts";
import { checkStillThere, completeUntil, readProgress, withFile, writeProgress, type Progress } from "./progress.ts";
import { linesOf, runsOf, type Line, type Source } from "./source.ts";
import { copyValues } from "./values.ts";

export interface Export {
  readonly source: Source;
  readonly store: ObjectStore;
  /** The folder of the archive. It is absent if the archive is in a bucket. */
  readonly folder?: KnownFolder | undefined;
  readonly clusterId?: string | undefined;
  readonly namespace: string;
  /**
   * Runs that end at this time or later are left for the next export. With Infinity, all runs that have ended are
   * exported.
   */
  readonly untilMs: number;
  readonly retentionMs: number;
  /** The shortest retention time that the cluster has had before. */
  readonly formerRetentionMs?: number;
  /** A file ends when it reaches one of these. The bytes are those before compression. */
  readonly fileRunsMax: number;
  readonly fileBytesMax: number;
  readonly clock: () => number;
  readonly signal: AbortSignal;
}

export interface Written {
  readonly File: string;
  readonly Runs: number;
  readonly Bytes: number;
}

/** Yields each file when it is stored. @throws Stopped at a gap */
export async function* exportRuns(job: Export): AsyncGenerator<Written> {
  const { source, store, untilMs, signal } = job;
  const startedMs = job.clock();
  const scope = { Cluster: job.clusterId, Namespace: job.namespace, Prefix: source.prefix };
  const mustExist = job.folder?.hasArchive ?? false;
  let progress = await readProgress(store, scope, { signal, warn: source.warn, mustExist });
  rememberFolder(job);
  // A new archive begins with the oldest run that is left, while retention continues to delete runs.
  const isNew = progress.CompleteUntil === undefined;
  let files = filesOf(linesOf(source, progress.LastRuns, untilMs), job);
  for (let next = await files.next(); next.done !== true; next = await files.next()) {
    // This check follows the reads, because retention can overtake a slow export.
    if (!isNew) progress = await passGap(job, progress);
    const { File, ends, packed, isOwn } = await append(job, progress.LastFile, next.value);
    progress = withFile(progress, File, ends);
    await writeProgress(store, progress, signal);
    await removeClaims({ store, after: File, signal });
    yield { File, Runs: ends.length, Bytes: packed.length };
    if (!isOwn) files = filesOf(linesOf(source, progress.LastRuns, untilMs), job);
  }
  if (!isNew) progress = await passGap(job, progress);
  await checkStillThere(store, signal);
  await writeProgress(store, completeUntil(progress, Math.min(untilMs, startedMs)), signal);
  if (!(await removeClaims({ store, after: progress.LastFile, signal })))
    source.warn(`${store.url} keeps a copy of each file in claims/. Allow the export to delete objects there`);
}

/** Writes the next file. It has these lines, unless another export has proposed its own first. */
async function append({ source, store, signal }: Export, after: string | undefined, lines: readonly Line[]) {
  const own = await pack(lines.map(({ bytes }) => bytes));
  await checkStillThere(store, signal);
  await copyValues(lines, source, store, signal);
  await checkStillThere(store, signal);
  const packed = await agreeOnFile({ store, after, signal }, own);
  const isOwn = packed === own;
  const ends = isOwn ? lines.map(({ end }) => end) : await endsIn(packed);
  const File = nextFile(after, ends[0]?.EndedAt ?? 0);
  await store.put(File, packed, { signal });
  return { File, ends, packed, isOwn };
}

function rememberFolder({ folder, source, store }: Export): void {
  try {
    folder?.remember();
  } catch (error) {
    source.warn(`the next export cannot notice if ${store.url} is not mounted: ${(error as Error).message}`);
  }
}

/** Groups the lines of one hour, within the limits of a file. */
async function* filesOf(all: AsyncIterable<Line>, { fileRunsMax, fileBytesMax }: Export): AsyncGenerator<Line[]> {
  let lines: Line[] = [];
  let bytes = 0;
  for await (const line of all) {
    const isSameHour = hourOf(line.end.EndedAt) === hourOf((lines[0] ?? line).end.EndedAt);
    if (!isSameHour || lines.length >= fileRunsMax || bytes >= fileBytesMax) {
      yield lines;
      lines = [];
      bytes = 0;
    }
    lines.push(line);
    bytes += line.bytes.length;
  }
  if (lines.length > 0) yield lines;
}

async function passGap(
  { source, clock, retentionMs, formerRetentionMs }: Export,
  progress: Progress,
): Promise<Progress> {
  const gap = await findGap(source, progress, { nowMs: clock(), retentionMs, formerRetentionMs });
  if (gap === undefined) return progress;
  if (!source.acceptsGap) throw gap;
  source.warn(gap.message);
  return { ...progress, GapAccepted: true };
}

interface Times {
  readonly nowMs: number;
  readonly retentionMs: number;
  readonly formerRetentionMs: number | undefined;
}

/** A failed run stays as long as its caller, so it does not show how far retention has come. */
const endStatuses = ["completed", "cancelled", "terminated"] as const;

/**
 * Finds out whether retention may have deleted runs that the archive lacks.
 *
 * A deleted run leaves no trace. But retention deletes runs in the order of
 * their ends. So nothing is lost while the cluster still has a run that is older than all those which the archive lacks.
 * Without such a run, the retention time decides, unless the cluster contradicts it: it may have been shorter before.
 *
 * @returns the error that names the gap, if there may be one
 */
async function findGap(
  source: Source,
  progress: Progress,
  { nowMs, retentionMs, formerRetentionMs = Infinity }: Times,
): Promise<Stopped | undefined> {
  const { CompleteUntil, LastRuns, GapAccepted } = progress;
  if (CompleteUntil === undefined || (await hasRunBefore(source, CompleteUntil + 1))) return undefined;
  const since = new Date(CompleteUntil).toISOString();
  const lost = `runs that ended after ${since} may have been deleted before their export`;
  const goOn = "To continue without those runs, add --accept-gap once.";
  const retention = spanText(retentionMs);
  if (nowMs - CompleteUntil > retentionMs) {
    const reason = `That is ${spanText(nowMs - CompleteUntil)} ago, and the retention time is ${retention}.`;
    return new Stopped(exits.data, lost, reason, `${goOn} Then export more often, or keep runs longer.`);
  }
  if (!GapAccepted && nowMs - CompleteUntil > formerRetentionMs) {
    const reason = `The retention time was once ${spanText(formerRetentionMs)}, and the cluster has no older run.`;
    return new Stopped(exits.data, lost, reason, goOn);
  }
  const [last] = LastRuns;
  if (last === undefined || GapAccepted || nowMs - last.EndedAt >= retentionMs || (await exists(source, last)))
    return undefined;
  const reason = `${last.ID} and all runs before it are deleted, although the retention time of ${retention} is not over.`;
  return new Stopped(
    exits.data,
    lost,
    reason,
    `If the nodes have kept runs for a shorter time, give it with --retention. ${goOn}`,
  );
}

async function hasRunBefore(source: Source, before: number): Promise<boolean> {
  for (const status of endStatuses) {
    // Retention keeps a run that has a failed compensation, so such a run proves nothing either.
    for await (const run of runsOf(source, { status, before, order: "newest" }))
      if (run.Problem?.Code !== "owed") return true;
  }
  return false;
}

/** A run that was retried or restarted is missing among the ended runs, but retention has not deleted it. */
async function exists({ client, calls }: Source, { ID }: End): Promise<boolean> {
  return (await client.run(ID).get(calls).catch(ignoring("not_found"))) !== undefined;
}
