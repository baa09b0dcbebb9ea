/**
 * Recognises the run of a workflow or of an object among the states. The test uses names, so it also works with a
 * codec.
 */
import { cancelSelect } from "../../protocol/frozen/names.ts";
import type { Raw, State } from "../types.ts";
import type { OpenState } from "./draft.ts";
import { packerOfChan } from "./packed.ts";

/** A run may list more of its reserved channels than other states, because it can pack only listed channels at its end. */
export const packedMax = 8;

const decoder = new TextDecoder();

/**
 * Whether a worker may keep the state in memory between two deliveries. The worker of a task reads it again each time.
 */
export function isWorkflowRun(state: State, data: Raw | undefined): boolean {
  return isRun(state) && !isTask(data);
}

/** Whether the state is the run of a workflow, an object or a task. */
export function isRun({ selects, resumeOn }: State | OpenState): boolean {
  return resumeOn === cancelSelect || selects.some(({ id }) => id === cancelSelect);
}

/** Whether the state lists all of its reserved channels that have a buffer, such as its inboxes. */
export function listsAllReserved({ id, listed = [], inherits }: State | OpenState): boolean {
  return listed.length < packedMax && inherits === undefined && packerOfChan(`${id}/~`) === id;
}

function isTask(data: Raw | undefined): boolean {
  const parsed = data && (JSON.parse(decoder.decode(data)) as { readonly task?: unknown } | null);
  return parsed?.task === true;
}
