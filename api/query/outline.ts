/**
 * Reads from the data of a state what its record does not tell: whether it is a run, how it has ended, and its version.
 */
import { encodedErrorMessage } from "../../protocol/encoded-values.js";
import { cancelSelect, splitId } from "../../protocol/frozen/names.js";
import { isWorkflowName, typeOf } from "../../protocol/names.js";
import type { StateOut } from "../../protocol/responses.js";
import type { RunStatus } from "../../protocol/runs.js";
import { codeVersionOf, isEnd, viewOf, type RunView } from "../../runs/views/summary.js";
import type { Raw, State } from "../../select/types.js";
import { splitLabel } from "../wire/traits.js";

/** A field is undefined if a codec hides it. */
export interface Outline {
  readonly status: RunStatus;
  /** Empty until a worker has chosen it. */
  readonly version: string | undefined;
  /** The message of the error with which the run has ended, or empty. */
  readonly error: string | undefined;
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
