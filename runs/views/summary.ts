/**
 * Reads the state of a run as the routes for runs show it: status, input, output and problem. No view shows the seed.
 */
import type { HoldOut } from "../../protocol/http/holds.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { StateOut } from "../../protocol/http/responses.ts";
import { isRunData, factsOf } from "../format/format.ts";
import { inStoredForm } from "../stored.ts";
import { namespaceOf, splitId } from "../../protocol/frozen/names.ts";
import { isWorkflowName, typeOf } from "../../protocol/names.ts";
import { owedOf, problemOf } from "./problem.ts";
import { isEnvelope, runOf, taskOf } from "../format/run.ts";
import { shortError } from "../format/values/shorten.ts";
import { traceIn } from "../format/values/trace.ts";
import { markLabel, withoutMark } from "../../protocol/labels.ts";
import type { DoneData, StepRetry, StoredData, WrittenError } from "../format/run.ts";
import type {
  Action,
  ErrorOut,
  RunOut,
  RunStatus,
  RunStatusFilter,
  RunSummaryOut,
  WorkerOut,
} from "../../protocol/http/runs.ts";
import { terminatingReason } from "../format/pauses.ts";

/** A state that is a run. */
export interface RunView {
  readonly state: StateOut;
  /**
   * The namespace of the run, with its colon. `ownId` is the ID without it, because the names in the data have no
   * namespace.
   */
  readonly space: string;
  readonly ownId: string;
  /** Undefined if the run has ended and kept nothing, or if a codec hides it. */
  readonly run: StoredData | undefined;
  /** Undefined until the run has ended, or if a codec hides it. */
  readonly done: DoneData | undefined;
  readonly codec: string | undefined;
  readonly status: RunStatus;
}

/**
 * @param data `state.Data`, decoded if the caller can decode it
 * @returns undefined if the state is no run
 */
export function viewOf(state: StateOut, data: unknown = state.Data): RunView | undefined {
  const { id: ownId } = splitId(state.ID);
  const where = { state, space: namespaceOf(state.ID), ownId };
  if (!ownId.includes("/") || !isWorkflowName(typeOf(ownId))) return undefined;
  if (isEnvelope(data))
    return { ...where, run: undefined, done: undefined, codec: data.codec, status: statusOf(state) };
  if (!isRunData(data) || !isWellFormed(data)) return undefined;
  const kept = runOf(data);
  const done = "result" in data ? data : undefined;
  const codec = isEnvelope(kept) ? kept.codec : undefined;
  return {
    ...where,
    run: codec === undefined && kept ? inStoredForm(kept) : undefined,
    done,
    codec,
    status: done ? endOf(done) : statusOf(state),
  };
}

/** Anybody may write a state. A state whose data only resembles a run must not break a list of runs. */
function isWellFormed(data: { readonly [Field in "version" | "result" | "retries"]?: unknown }): boolean {
  const { version, result = {}, retries } = data;
  const steps = Object.values((retries ?? {}) as Record<string, Partial<StepRetry> | null>);
  if (!steps.every((step) => typeof step?.is === "string" && typeof step.error?.message === "string")) return false;
  const { error = { message: "" } } = (result ?? { error: null }) as { readonly error?: WrittenError | null };
  return typeof version === "string" && typeof result === "object" && typeof error?.message === "string";
}

/** The status as far as the state tells it. This is for open runs, and for ended runs whose data a codec hides. */
export function statusOf({ Status, Labels }: Pick<StateOut, "Status" | "Labels">): RunStatus {
  if (Status !== "done") return Status;
  return Labels?.[markLabel] === "cancelled" || Labels?.[markLabel] === "owed" ? "cancelled" : "completed";
}

export function endOf({ result, failed, end }: DoneData): RunStatus {
  if (!("error" in result)) return "completed";
  return end ?? (!failed && result.error.code === "cancelled" ? "cancelled" : "failed");
}

/**
 * Without a status, an action by filter looks at all open runs. A retry with `Now` needs that, because the step in
 * backoff may be in a child, which the status does not show.
 */
export function defaultStatus(action: Action, { Now }: { readonly Now?: boolean | undefined }): RunStatusFilter {
  if (action === "resume") return "paused";
  return action === "retry" && !Now ? "failed" : "open";
}

export function isEnd(status: RunStatus): boolean {
  return status === "completed" || status === "failed" || status === "cancelled" || status === "terminated";
}

/** Whether the run has ended, and one of its compensations has failed. */
export function isOwing({ state, done, status }: RunView): boolean {
  return isEnd(status) && owedOf(state, done) !== undefined;
}

/** Undefined until a worker has chosen it, and if a codec hides it. */
export function codeVersionOf({ run, done }: RunView): string | undefined {
  return run && factsOf(run).isUnpinned ? undefined : (run ?? done)?.version || undefined;
}

export function summaryOf(view: RunView, workers: readonly WorkerOut[] | undefined, hold?: HoldOut): RunSummaryOut {
  const { state, space, run, done, codec, status } = view;
  const { ID, Priority, CreatedAt, UpdatedAt, Version, PausedReason } = state;
  const Activity = run && taskOf(run)?.activity;
  const Labels = withoutMark(state.Labels);
  const Problem = isEnd(status) ? owedOf(state, done) : problemOf({ state, run, workers, hold });
  return present({
    ID,
    Type: typeOf(ID),
    Status: status,
    CodeVersion: codeVersionOf(view),
    Activity,
    Parent: run?.parent === undefined ? undefined : space + run.parent,
    Labels: Object.keys(Labels).length > 0 ? Labels : undefined,
    Priority,
    CreatedAt,
    UpdatedAt,
    EndedAt: isEnd(status) ? UpdatedAt : undefined,
    Version,
    Error: done && "error" in done.result ? errorOut(shortError(done.result.error)) : undefined,
    Problem,
    PausedReason: status === "paused" ? PausedReason : undefined,
    Codec: codec,
  });
}

/** What a single run shows besides its summary and its open records. */
export function valuesOf({ state: { Vars }, space, run, done }: RunView): Partial<RunOut> {
  const Input = run && inputOf(run);
  const forkOf = run?.retried?.forkOf;
  const loops = Object.entries(run?.loops ?? {}).filter(([, frame]) => frame?.carry != null);
  return present({
    Input,
    ...(done && resultOut(done.result)),
    Vars: Vars && Object.keys(Vars).length > 0 ? Vars : undefined,
    Loops: loops.length > 0 ? Object.fromEntries(loops.map(([op, { carry }]) => [op, carry])) : undefined,
    ForkOf: forkOf === undefined ? undefined : space + forkOf,
  });
}

export function resultOut(result: DoneData["result"]): Pick<RunOut, "Output" | "Error"> {
  if ("error" in result) return { Error: errorOut(result.error) };
  return result.none ? {} : { Output: result.value };
}

/** The input of a run. For a task, this is the input of its activity. */
export function inputOf(run: StoredData): RunOut["Input"] {
  return run.none ? undefined : (taskOf(run) ?? run).input;
}

export function errorOut(error: WrittenError): ErrorOut {
  const { message, code, details, fields, cause } = error;
  const { class: Class, frames: Frames } = traceIn(error);
  return present({
    Message: message,
    Code: code,
    Details: details ?? fields,
    Cause: cause ? errorOut(cause) : undefined,
    Class,
    Frames,
  });
}

/** A wait for a status also ends when the run ends or is paused. */
export interface Wait {
  readonly until?: RunStatus | "ended" | undefined;
  /** The wait continues until the run has a higher `Version` than this. */
  readonly after?: number | undefined;
}

export function isReached(
  run: Pick<RunOut, "Status" | "Version" | "PausedReason">,
  { until, after = -1 }: Wait,
): boolean {
  const { Status, Version, PausedReason } = run;
  const isStopped = isEnd(Status) || (Status === "paused" && PausedReason !== terminatingReason);
  return Version > after && (until === undefined || until === Status || isStopped);
}
