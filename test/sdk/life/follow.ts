/**
 * Brings the model up to date with the list of runs, and with what the code has recorded since the last look.
 */
import type { RunSummaryOut } from "../../../sdk/client.js";
import { childKey, type EventFact, type Fact, type StepFact } from "./application.js";
import type { Model, Origin, Run, Violation } from "./model.js";
import { workflowNames } from "./story.js";

export type Recorded = Fact & { readonly atMs: number };

/** What the cluster shows when it is quiet. */
export interface Look {
  readonly nowMs: number;
  readonly listed: readonly RunSummaryOut[];
  readonly facts: readonly Recorded[];
}

/** What has happened between two looks. */
export interface News extends Look {
  /** In the order in which they began. */
  readonly begun: readonly Run[];
  readonly ended: readonly Run[];
  /** Runs that have come or gone without a cause. */
  readonly surprises: readonly Violation[];
}

export const scheduleName = "tick";

export function follow(model: Model, look: Look): News {
  const listed = look.listed.filter(({ Type }) => workflowNames.some((name) => name === Type));
  const [wereOpen, known] = [model.open, model.runs.length];
  const surprises: Violation[] = [];
  for (const shown of listed.toSorted((one, other) => one.CreatedAt - other.CreatedAt))
    surprises.push(...adopt(model, shown, model.isCalm));
  for (const run of wereOpen)
    if (!listed.some(({ ID, CreatedAt }) => ID === run.id && CreatedAt === run.createdMs))
      surprises.push(lose(run, model));
  model.nowMs = look.nowMs;

  const active = [...wereOpen, ...model.runs.slice(known)];
  const begun = new Set<Run>();
  for (const fact of look.facts) {
    if (fact.kind === "event") noteEvents(model, fact);
    const run = fact.kind === "step" ? model.find(fact.id) : undefined;
    // The worker that completes a retry enters the code before the run waits for its limits, so a later entry counts.
    if (run && begun.has(run) && run.steps.size === 0) run.beganMs = undefined;
    if (fact.kind !== "step" || !run || !noteStep(run, fact)) continue;
    begun.delete(run);
    begun.add(run);
  }
  for (const run of active) {
    const shown = listed.find(({ ID, CreatedAt }) => ID === run.id && CreatedAt === run.createdMs);
    if (shown) update(model, run, shown);
  }
  model.expected.clear();
  model.retried.clear();
  const ended = active.filter(({ endedMs }) => endedMs !== undefined);
  return { ...look, begun: [...begun].filter(({ beganMs }) => beganMs !== undefined), ended, surprises };
}

/** Adds a run that is new or was retried. */
function adopt(model: Model, shown: RunSummaryOut, hasCalmStart: boolean): Violation[] {
  const { ID: id, CreatedAt: createdMs } = shown;
  const last = model.find(id);
  const isSame = last?.createdMs === createdMs;
  if (isSame && (last.endedMs === undefined || hasSameEnd(model, last, shown))) return [];
  const origin = isSame ? last : originOf(model, id);
  if (origin === undefined) return [{ rule: "changed", text: `${id} has started, and nothing has asked for that` }];
  const { name, workflow, way, job, priority, timeoutMs, parent, isFork = false } = origin;
  model.runs.push({
    ...{ name, workflow, way, job, priority, timeoutMs, parent, isFork, id, createdMs, hasCalmStart },
    sinceMs: isSame ? model.nowMs : createdMs,
    hasPast: isSame || isFork,
    repeats: model.retried.get(id) ?? [],
    steps: new Set(),
    status: "pending",
    shownPriority: 0,
    ...(isSame && { version: last.version }),
  });
  if (!isSame || model.retried.has(id) || followsLateRetry(model, last)) return [];
  return [{ rule: "changed", run: last, text: `${id} had ended, and runs again without a retry` }];
}

/** A worker completes a retry, and only then continues the failed child. A fault can delay that beyond the action. */
function followsLateRetry(model: Model, { parent: id, endedMs = Infinity }: Run): boolean {
  const parent = model.find(id);
  return parent !== undefined && parent.hasPast && endedMs <= parent.sinceMs && !model.isCalm;
}

/** A worker whose write was held up locks the run to see what has become of it. That moves the time that lists show as its end. */
function hasSameEnd(model: Model, run: Run, { EndedAt, Status }: RunSummaryOut): boolean {
  if (EndedAt === undefined || run.status === "reset") return false;
  const mayBeLate = Status === run.status && !model.retried.has(run.id) && !model.isPast(model.upsetMs);
  if (mayBeLate) run.shownEndMs = EndedAt;
  return EndedAt === (run.shownEndMs ?? run.endedMs);
}

function originOf(model: Model, id: string): Origin | undefined {
  const expected = model.expected.get(id);
  if (expected) return expected;
  const window = id.split("/", 2).join("/");
  const awaited = model.awaited.get(window);
  if (awaited && model.awaited.delete(window)) return awaited;
  const scheduled = model.schedule?.origin;
  if (scheduled && id.startsWith(`${scheduled.name}-`)) {
    const earlier = model.runs.filter(({ way, hasPast }) => way === "schedule" && !hasPast);
    return { ...scheduled, name: `${scheduled.name}-${earlier.length + 1}` };
  }
  for (const { id: parent, job } of model.runs) {
    if (job.child && id === `${job.child.workflow}/${childKey(parent.slice("order/".length), job)}`)
      return model.originOf({ ...job.child, name: id, way: "child", parent });
  }
  return undefined;
}

function lose(run: Run, { nowMs }: Model): Violation {
  run.status = "deleted";
  run.endedMs = nowMs;
  return { rule: "lost", run, text: `${run.name} is gone, although it had not ended` };
}

/**
 * The step `begin` runs again if a worker has died before it stored anything, and then the later time counts. A run with a past
 * may have no step to execute.
 * @returns whether the run has begun
 */
function noteStep(run: Run, { step, version, hasFailed, isRepeat, atMs }: StepFact & Recorded): boolean {
  run.version = version;
  if (step !== "enter") run.steps.add(step);
  if (step === "charge") run.chargedMs = atMs;
  if (step === "end") run.lastStepMs = atMs;
  if (hasFailed) run.hasFailedStep = true;
  const begins = run.beganMs === undefined ? step === "begin" || run.hasPast : step === "begin" && !isRepeat;
  if (begins) run.beganMs = atMs;
  return begins;
}

function noteEvents(model: Model, { input, handling }: EventFact): void {
  for (const { n } of [input].flat()) {
    const sent = model.events.find(({ event }) => event.n === n);
    sent?.handlings.add(handling);
    if (sent) sent.wasAlone = !Array.isArray(input);
  }
}

function update(model: Model, run: Run, shown: RunSummaryOut): void {
  if (run.status === "paused" || shown.Status === "paused") run.pausedMs = model.nowMs;
  run.status = shown.Status;
  run.shownPriority = shown.Priority ?? 0;
  run.errorCode = shown.Error?.Code;
  if (shown.CodeVersion) run.version = Number(shown.CodeVersion);
  if (shown.EndedAt !== undefined) run.endedMs = shown.EndedAt;
  // Its worker has died before it stored the beginning, and the run has lost its places since.
  if (shown.Limit) run.beganMs = undefined;
  if (run.beganMs === undefined && model.isCalm) run.queuedMs ??= model.nowMs;

  const isThrowing = model.isThrowing && run.job.isFragile === true;
  if (isThrowing) run.mayPause = true;
}
