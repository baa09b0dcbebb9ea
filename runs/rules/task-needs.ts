/**
 * What a task needs of its limits, for a node or a host. They have no code, so they use the stored definition and what
 * the caller has computed.
 */
import { fieldsIn, needsOf, newestOf, type DefinitionOut } from "../../protocol/definitions.ts";
import { isReference, type Reference } from "../../protocol/large-values.ts";
import type { Json } from "../../protocol/http/responses.ts";
import type { WorkersOut } from "../../protocol/http/runs.ts";
import { limited } from "../../protocol/serves.ts";
import type { StoredData, TaskInput } from "../format/run.ts";
import type { Arrival } from "./take-limits.ts";

export interface Queue {
  readonly definitions: readonly DefinitionOut[];
  /**
   * The activities that the queue's workers say they serve. A worker whose token may not declare definitions names
   * its limits only there.
   */
  readonly offers: ReadonlySet<string>;
}

interface Task {
  readonly input: TaskInput;
  readonly data: Pick<StoredData, "needs">;
}

/** Why a worker leaves a task to others. Each completes "The activity …". */
export const reasons = {
  code: "has a limit that needs a TypeScript worker. Declare it with a field for its key and weight",
  token: "has a limit that the token of the worker may not take. Declare its definition",
} as const;

export function offersIn(listed: WorkersOut | undefined): ReadonlySet<string> {
  return new Set(listed?.Workers.flatMap(({ Types }) => Types.flatMap(({ Serves = [] }) => Serves)));
}

/** The fields of a large input that must be read from the store, because the caller has not computed the needs. */
export function hiddenFields(
  { input: { activity, input }, data }: Task,
  { definitions }: Queue,
): { readonly reference: Reference; readonly names: readonly string[] } | undefined {
  const definition = newestOf(definitions, activity);
  if (definition === undefined || !isReference(input) || needsOf(definition, input, data.needs)) return undefined;
  const names = fieldsIn(definition);
  return names.length > 0 ? { reference: input, names } : undefined;
}

/**
 * The needs and options of a task. Returns undefined if the task has limits, and only code can compute its needs.
 * @param read the values of {@link hiddenFields}
 */
export function definedFor(
  task: Task,
  { definitions, offers }: Queue,
  read: Json | undefined,
): Pick<Arrival, "needs" | "options"> | undefined {
  const { activity, input } = task.input;
  const computed = task.data.needs;
  const definition = newestOf(definitions, activity);
  if (definition === undefined) {
    const isUnknown = computed === undefined && (task.input.limited === true || offers.has(limited(activity)));
    return isUnknown ? undefined : { needs: computed ?? [] };
  }
  const { Timeout, Priority: priority } = definition;
  const needs = needsOf(definition, read === undefined ? input : read, computed);
  return needs && { needs, options: { timeoutMs: Timeout && Math.round(Timeout * 1000), priority } };
}
