/**
 * Appends the finished runs to an archive, file by file. It may be killed at any point: the next export continues behind
 * the last file, so each end of a run is in exactly one file.
 */
import type { ObjectStore } from "../../../objects/store.js";
import { exits, Stopped } from "../errors.js";
import { filesAfter, hourOf, nextFile, pack } from "./files.js";
import { findGap } from "./gaps.js";
import { completeUntil, readProgress, withFile, writeProgress, type Progress } from "./progress.js";
import { linesOf, type Line, type Source } from "./source.js";
import { copyValues } from "./values.js";

export interface Export {
  readonly source: Source;
  readonly store: ObjectStore;
  readonly clusterId?: string | undefined;
  readonly namespace: string;
  /** Runs that end at this time or later are left for the next export. Infinity: none that has ended is. */
  readonly untilMs: number;
  readonly retentionMs: number;
  readonly acceptsGap: boolean;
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
  let progress = await readProgress(store, scope, { signal, warn: source.warn });
  // A new archive begins with the oldest run that is left, while retention goes on deleting.
  const isNew = progress.CompleteUntil === undefined;
  for await (const lines of filesOf(linesOf(source, progress.LastRuns, untilMs), job)) {
    // This check follows the reads, because retention can overtake a slow export.
    if (!isNew) progress = await passGap(job, progress);
    const ends = lines.map(({ end }) => end);
    const File = nextFile(progress.LastFile, ends[0]?.EndedAt ?? 0);
    const packed = await pack(lines.map(({ bytes }) => bytes));
    await copyValues(lines, source, store, signal);
    await checkAlone(job, progress);
    await store.put(File, packed, { signal });
    progress = withFile(progress, File, ends);
    await writeProgress(store, progress, signal);
    yield { File, Runs: lines.length, Bytes: packed.length };
  }
  if (!isNew) progress = await passGap(job, progress);
  await writeProgress(store, completeUntil(progress, Math.min(untilMs, startedMs)), signal);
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

async function passGap({ source, clock, retentionMs, acceptsGap }: Export, progress: Progress): Promise<Progress> {
  const gap = await findGap(source, progress, { nowMs: clock(), retentionMs });
  if (gap === undefined) return progress;
  if (!acceptsGap) throw gap;
  source.warn(gap.message);
  return { ...progress, GapAccepted: true };
}

/** A store has no locks. This finds a second export, unless both write a file at the same moment. */
async function checkAlone({ store, signal }: Export, { LastFile }: Progress): Promise<void> {
  const [other] = await filesAfter(store, LastFile, signal);
  if (other === undefined) return;
  const message = `another export has written ${other} in ${store.url} meanwhile`;
  throw new Stopped(exits.conflict, message, "Run one export at a time for each archive.");
}
