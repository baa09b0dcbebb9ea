/**
 * Reads from the data of a state what its record does not tell: whether it is a run, how it has ended, its version and
 * its problem.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { encodedErrorMessage } from "../../protocol/encoded-values.ts";
import { cancelSelect, splitId } from "../../protocol/frozen/names.ts";
import type { HoldOut } from "../../protocol/http/holds.ts";
import { isWorkflowName, typeOf } from "../../protocol/names.ts";
import type { StateOut } from "../../protocol/http/responses.ts";
import type { RunStatus, RunSummaryOut, WorkerOut } from "../../protocol/http/runs.ts";
import { codeVersionOf, isEnd, summaryOf, viewOf, type RunView } from "../../runs/views/summary.ts";
import { mayBeStuck } from "../../runs/views/waiting.ts";
import type { Case, Raw, State } from "../../select/types.ts";
import { splitLabel } from "../wire/traits.ts";

/** A field is undefined if a codec hides it. */
export interface Outline {
  readonly status: RunStatus;
  /** Empty until a worker has chosen it. */
  readonly version: string | undefined;
  /** The message of the error with which the run has ended, or empty. */
  readonly error: string | undefined;
}

/** The fields of a summary that decide the name `problem`. Only the code of the problem is exact. */
export type Symptom = Pick<RunSummaryOut, "Problem" | "Codec" | "EndedAt">;

/** What the problem of a pending run depends on, besides the run. */
export interface Demand {
  readonly workers: readonly WorkerOut[] | undefined;
  readonly hold: HoldOut | undefined;
}

const decoder = new TextDecoder();

/** A view whose state has only the fields that a status and a version depend on. Undefined if the state is no run. */
export function briefViewOf(state: State, data: Raw | undefined): RunView | undefined {
  const { id: ID, status: Status, updatedAtMs: UpdatedAt, labels, paused } = state;
  const Labels = labels && Object.fromEntries(labels.map(splitLabel));
  const brief = { ID, Status, UpdatedAt, Labels, PausedReason: paused?.reason } as StateOut;
  return data && viewOf(brief, JSON.parse(decoder.decode(data)));
}

export function outlineOf(view: RunView): Outline {
  const version = codeVersionOf(view) ?? (view.codec === undefined ? "" : undefined);
  return { status: view.status, version, error: errorOf(view) };
}

/**
 * Finds the problem of a run from its brief view.
 * @returns undefined if that needs more: the holder of the run, the search for `stuck`, or other fields of its state
 */
export function symptomOf(view: RunView, state: State, demand: Demand | undefined): Symptom | undefined {
  const { id: ID, status: Status, selects, callback, places, lastDetails } = state;
  if (Status === "running") return undefined;
  if (Status === "pending" && (demand === undefined || (callback ?? places ?? lastDetails) !== undefined))
    return undefined;
  const symptom = summaryOf(view, demand?.workers, demand?.hold);
  const Selects = selects.map(({ cases }) => ({ Cases: cases.map(briefCaseOf) }));
  return symptom.Problem === undefined && mayBeStuck({ ID, Status, Selects }) ? undefined : symptom;
}

function briefCaseOf(one: Case) {
  const Op = caseOps[one.op];
  if (one.op === "take") return { Op, Needs: one.needs };
  return one.op === "send" || one.op === "recv" ? { Op, Chan: one.chan } : { Op };
}

function errorOf({ done, status }: RunView): string | undefined {
  if (!isEnd(status) || status === "completed") return "";
  const message = done && "error" in done.result ? done.result.error.message : undefined;
  return message === encodedErrorMessage ? undefined : message;
}

/** Whether a run could have this ID. */
export function mayBeRun(id: string): boolean {
  const { id: own } = splitId(id);
  return own.includes("/") && isWorkflowName(typeOf(own));
}

/** Whether the record alone shows that such a state is an open run. A paused one may have ended. */
export function isOpenRun({ status, selects }: State): boolean {
  return status !== "paused" && selects.some(({ id }) => id === cancelSelect);
}
