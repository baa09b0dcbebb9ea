/**
 * Where the time of a run went. Threads and children overlap, so each moment counts once: as work if any step ran, else as
 * queue if any run waited for a worker, else as a wait.
 */
import type { RecordOut } from "../../../protocol/runs.js";
import { childOf, type Branch, type Tree } from "./tree.js";

export interface TimeSpent {
  readonly workMs: number;
  readonly queueMs: number;
  readonly waitMs: number;
}

interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Undefined if a timeline that counts is missing or cut. */
export function timeSpent({ root, children }: Tree, whole: Span): TimeSpent | undefined {
  const awaited = new Set<Branch | undefined>([root]);
  const [work, queue]: [Span[], Span[]] = [[], []];
  for (const branch of awaited) {
    if (!branch?.Complete || branch.Missing?.length || branch.Totals?.length) return undefined;
    for (const record of branch.Records) {
      const child = record.Kind === "spawn" ? undefined : childOf(record);
      if (child !== undefined && child !== root.ID) awaited.add(children.get(child));
      work.push(...workOf(record, whole.toMs));
    }
    for (const span of queueOf(branch)) queue.push(span);
  }
  const workMs = covered(work, whole);
  const busyMs = covered([...work, ...queue], whole);
  return { workMs, queueMs: busyMs - workMs, waitMs: whole.toMs - whole.fromMs - busyMs };
}

/** How long the run has waited for workers, in all. */
export function queuedMs(branch: Branch, nowMs: number): number {
  return covered(queueOf(branch), { fromMs: 0, toMs: nowMs });
}

function workOf({ Kind, Status, StartedAt, AttemptAt = StartedAt, EndedAt, Attempts = [] }: RecordOut, nowMs: number) {
  if (Kind !== "step") return [];
  const last = { StartedAt: AttemptAt, EndedAt: Status === "running" ? nowMs : EndedAt };
  return [...Attempts, last].flatMap(({ StartedAt: fromMs, EndedAt: toMs }): Span[] =>
    fromMs === undefined || toMs === undefined ? [] : [{ fromMs, toMs }],
  );
}

function queueOf({ Records, run }: Branch): Span[] {
  const past = Records.flatMap(({ EndedAt, QueuedMs }) =>
    EndedAt === undefined || QueuedMs === undefined ? [] : { fromMs: EndedAt, toMs: EndedAt + QueuedMs },
  );
  // Workers without its version take the run and give it back, which changes it each time.
  if (run?.Problem?.Code === "no_version") return [...past, { fromMs: run.Problem.Since, toMs: Infinity }];
  return run?.Status === "pending" ? [...past, { fromMs: run.UpdatedAt, toMs: Infinity }] : past;
}

/** The length of the union of the spans, within `whole`. */
function covered(spans: readonly Span[], whole: Span): number {
  let [sumMs, reachedMs] = [0, whole.fromMs];
  for (const { fromMs, toMs } of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const endMs = Math.min(toMs, whole.toMs);
    sumMs += Math.max(0, endMs - Math.max(fromMs, reachedMs));
    reachedMs = Math.max(reachedMs, endMs);
  }
  return sumMs;
}
