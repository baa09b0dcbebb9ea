/**
 * Where the time of a run went: work, queue and wait. The command and the console show these sums.
 *
 * Branches and children overlap, so each moment counts once: as work if any step ran, else as queue if any run waited
 * for a worker, else as a wait.
 */
import type { ChangeOut } from "../../protocol/http/inspection.ts";
import type { Repair } from "../format/repairs/repair.ts";
import type { RecordOut, RunSummaryOut, TimelineOut } from "../../protocol/http/runs.ts";

/** The clock of a worker may be behind that of the log, so the code can seem to continue before the resume. */
const clockMarginMs = 250;

/** A period of time, in unix milliseconds. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export type Use = "work" | "queue" | "wait";

/** A part of the time of a record. */
export interface Piece extends Span {
  /** `failed` is the work of an attempt that has failed. A `span` covers other records. An `event` takes no time. */
  readonly kind: Use | "failed" | "span" | "event";
  readonly isOpen?: boolean;
}

/** The time between two neighbouring ends of pieces. */
export interface Slice extends Span {
  readonly use: Use;
}

/** The sums, in milliseconds. */
export type TimeSpent = Readonly<Record<Use, number>>;

export interface RunRecords extends Pick<TimelineOut, "ID" | "Records"> {
  /** Without the run, the time since it was last queued counts as a wait. */
  readonly run?: RunSummaryOut | undefined;
}

/**
 * @param runs see {@link withAwaited}
 * @param whole the period to divide. It ends now if the run is open
 */
export function timeSpent(runs: readonly RunRecords[], whole: Span): TimeSpent {
  const pieces = runs.flatMap(({ Records, run }) => [
    ...Records.flatMap((record) => piecesOf(record, whole.to)),
    ...openQueueOf(run, whole.to),
  ]);
  const slices = slicesOf(pieces.flatMap((piece) => clipped(piece, whole)));
  const sumOf = (use: Use): number => lengthOf(slices.filter((slice) => slice.use === use));
  const work = sumOf("work");
  const queue = sumOf("queue");
  return { work, queue, wait: lengthOf([whole]) - work - queue };
}

/** How long one run has waited for workers in all, even while a step of it ran. */
export function queuedMs({ Records, run }: RunRecords, nowMs: number): number {
  const pieces = [...Records.flatMap((record) => piecesOf(record, nowMs)), ...openQueueOf(run, nowMs)];
  const slices = slicesOf(pieces.filter(({ kind }) => kind === "queue"));
  return lengthOf(slices.filter(({ use }) => use === "queue"));
}

/**
 * The runs whose time counts for `root`: itself, the children that it awaits, and theirs.
 * `isComplete` is false if `children` lacks one of them. The time of that child then counts as a wait.
 */
export function withAwaited<Run extends RunRecords>(
  root: Run,
  children: ReadonlyMap<string, Run>,
): { readonly runs: readonly Run[]; readonly isComplete: boolean } {
  const runs = new Set([root]);
  let isComplete = true;
  for (const { Records } of runs) {
    for (const record of Records) {
      const id = record.Kind === "spawn" ? undefined : childOf(record);
      if (id === undefined || id === root.ID) continue;
      const child = children.get(id);
      if (child) runs.add(child);
      else isComplete = false;
    }
  }
  return { runs: [...runs], isComplete };
}

/** The child of a record. The receiver of a signal or a request is also in `Child`, but is no child. */
export function childOf({ Kind, Child }: RecordOut): string | undefined {
  return Kind === "message" || Kind === "request" || Kind === "answer" ? undefined : Child;
}

export function isOpen({ Status }: RecordOut): boolean {
  return Status === "running" || Status === "retrying" || Status === "waiting";
}

/**
 * A worker notes only when a case has fired and when the code got it. If the run was resumed in between, it has waited
 * for a worker only since then. The history has each recent resume, and the repairs have older ones.
 */
export function withoutPauses(
  records: readonly RecordOut[],
  changes: readonly ChangeOut[],
  repairs: readonly Repair[],
): RecordOut[] {
  const resumes = [
    ...changes.flatMap(({ Kind, At }) => (Kind === "resumed" ? At : [])),
    ...repairs.flatMap(({ what, t }) => (what === "resume" ? t : [])),
  ];
  return records.map((record) => {
    const { EndedAt, QueuedMs } = record;
    if (EndedAt === undefined || !QueuedMs) return record;
    const takenAt = EndedAt + QueuedMs;
    const latestAt = takenAt + Math.min(clockMarginMs, QueuedMs);
    const resumedAt = Math.max(EndedAt, ...resumes.filter((at) => at <= latestAt));
    return { ...record, QueuedMs: Math.max(0, takenAt - resumedAt) };
  });
}

/** The time since the run was queued, if it is queued now. No record has that time until a worker takes the run. */
export function openQueueOf(run: RunSummaryOut | undefined, nowMs: number): Piece[] {
  const since = (from: number): Piece[] => [{ kind: "queue", from, to: Math.max(from, nowMs), isOpen: true }];
  // Workers that lack the run's version take it and release it, which changes `UpdatedAt` each time.
  if (run?.Problem?.Code === "no_version") return since(run.Problem.Since);
  return run?.Status === "pending" ? since(run.UpdatedAt) : [];
}

/** Divides the time of a record. Later pieces are drawn over earlier ones. A record without times has no pieces. */
export function piecesOf(record: RecordOut, nowMs: number): Piece[] {
  const from = record.StartedAt ?? record.EndedAt ?? record.SentAt;
  if (from === undefined) return [];
  // The clocks of the worker, the node and the reader differ, so an end can seem to come before its start.
  const to = Math.max(from, record.EndedAt ?? (isOpen(record) ? nowMs : from));
  const whole = { from, to, isOpen: isOpen(record) };
  const queue: Piece[] = record.QueuedMs ? [{ kind: "queue", from: to, to: to + record.QueuedMs }] : [];
  if (record.Kind === "step") return [...attemptsOf(record, whole), ...queue];
  if (record.Kind === "loop") return [{ kind: "span", ...whole }];
  // The items of a map have no records, so all of its time counts as work.
  if (record.Kind === "map") return [{ kind: record.Status === "failed" ? "failed" : "work", ...whole }];
  return [{ kind: to > from || whole.isOpen ? "wait" : "event", ...whole }, ...queue];
}

function attemptsOf({ Status, Attempts = [], AttemptAt }: RecordOut, whole: Omit<Piece, "kind">): Piece[] {
  const failed = Attempts.flatMap(({ StartedAt, EndedAt }): Piece[] => {
    const from = StartedAt ?? EndedAt;
    return from === undefined ? [] : [{ kind: "failed", from, to: Math.max(from, EndedAt ?? from) }];
  });
  if (Status === "retrying" || Status === "waiting") return [{ kind: "wait", ...whole }, ...failed];
  const from = Math.min(Math.max(AttemptAt ?? whole.from, whole.from), whole.to);
  const backoff: Piece[] = from > whole.from ? [{ kind: "wait", from: whole.from, to: from }] : [];
  const last: Piece = { ...whole, kind: Status === "failed" ? "failed" : "work", from };
  return [...backoff, ...failed.filter((one) => one.from < from), last];
}

function clipped(piece: Piece, whole: Span): Piece[] {
  const from = Math.max(piece.from, whole.from);
  const to = Math.min(piece.to, whole.to);
  return from < to ? [{ ...piece, from, to }] : [];
}

/** The period from the start of the first piece to the end of the last one. */
export function extentOf(pieces: readonly Piece[]): Span | undefined {
  if (pieces.length === 0) return undefined;
  return { from: Math.min(...pieces.map(({ from }) => from)), to: Math.max(...pieces.map(({ to }) => to)) };
}

export function slicesOf(pieces: readonly Piece[]): Slice[] {
  const changes = pieces.flatMap((piece) => {
    const work = Number(piece.kind === "work" || piece.kind === "failed");
    const queue = Number(piece.kind === "queue");
    return [
      { at: piece.from, work, queue },
      { at: piece.to, work: -work, queue: -queue },
    ];
  });
  changes.sort((a, b) => a.at - b.at);
  const slices: Slice[] = [];
  let working = 0;
  let queued = 0;
  for (const [n, { at, work, queue }] of changes.entries()) {
    working += work;
    queued += queue;
    const to = changes[n + 1]?.at ?? at;
    const idleUse = queued > 0 ? "queue" : "wait";
    if (to > at) slices.push({ from: at, to, use: working > 0 ? "work" : idleUse });
  }
  return slices;
}

export function lengthOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { from, to }) => sum + to - from, 0);
}
