/**
 * Recognises the run of a workflow or of an object among the states. The test uses names, so it also works with a
 * codec.
 */
import { cancelSelect } from "../../protocol/frozen/names.js";
import type { Raw, State } from "../types.js";

const decoder = new TextDecoder();

/**
 * Whether a worker may keep the state in memory between two deliveries. The worker of a task reads it again each time.
 */
export function isWorkflowRun({ selects, resumeOn }: State, data: Raw | undefined): boolean {
  const isRun = resumeOn === cancelSelect || selects.some(({ id }) => id === cancelSelect);
  return isRun && !isTask(data);
}

function isTask(data: Raw | undefined): boolean {
  const parsed = data && (JSON.parse(decoder.decode(data)) as { readonly task?: unknown } | null);
  return parsed?.task === true;
}
