/** What a record of a timeline did at which time: work, queue and wait. Pure. */
import type { RecordOut } from "../../protocol/runs.js";

/** `failed` is the work of an attempt that has failed. `span` covers other rows. An `event` takes no time. */
export type PieceKind = "work" | "failed" | "queue" | "wait" | "span" | "event";
export type Piece = { readonly kind: PieceKind; readonly from: number; readonly to: number; readonly isOpen?: boolean };

export const isOpen = ({ Status }: RecordOut) => Status === "running" || Status === "retrying" || Status === "waiting";

/** Later pieces are drawn over earlier ones. A record without times has none. */
export function piecesOf(record: RecordOut, nowMs: number): Piece[] {
  const from = record.StartedAt ?? record.EndedAt ?? record.SentAt;
  if (from === undefined) return [];
  // The clocks of the worker, the node and the browser differ, so an end can seem to come before its start.
  const to = Math.max(from, record.EndedAt ?? (isOpen(record) ? nowMs : from));
  const whole = { from, to, isOpen: isOpen(record) };
  const queue: Piece[] = record.QueuedMs ? [{ kind: "queue", from: to, to: to + record.QueuedMs }] : [];
  if (record.Kind === "step") return [...attemptsOf(record, whole), ...queue];
  if (record.Kind === "loop") return [{ kind: "span", ...whole }];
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

export const isWork = ({ kind }: Piece) => kind === "work" || kind === "failed";

/** From the first piece to the last. */
export function extentOf(pieces: readonly Piece[]): { from: number; to: number } | undefined {
  if (pieces.length === 0) return undefined;
  return { from: Math.min(...pieces.map(({ from }) => from)), to: Math.max(...pieces.map(({ to }) => to)) };
}

/** The time between two neighbouring ends of pieces, and what it was spent on. */
export type Slice = { readonly from: number; readonly to: number; readonly use: "work" | "queue" | "wait" };

/** Each moment counts once: as work if any piece works, else as queue if any is queued, else as wait. */
export function slicesOf(pieces: readonly Piece[]): Slice[] {
  const changes = pieces.flatMap((piece) => {
    const [work, queue] = [Number(isWork(piece)), Number(piece.kind === "queue")];
    return [
      { at: piece.from, work, queue },
      { at: piece.to, work: -work, queue: -queue },
    ];
  });
  changes.sort((a, b) => a.at - b.at);
  const slices: Slice[] = [];
  let [working, queued] = [0, 0];
  for (const [n, { at, work, queue }] of changes.entries()) {
    [working, queued] = [working + work, queued + queue];
    const to = changes[n + 1]?.at ?? at;
    if (to > at) slices.push({ from: at, to, use: working > 0 ? "work" : queued > 0 ? "queue" : "wait" });
  }
  return slices;
}

export const lengthOf = (parts: readonly { from: number; to: number }[]) =>
  parts.reduce((sum, { from, to }) => sum + to - from, 0);
