/**
 * Recognizes the tasks that release 0.1.0 has started. Their data lacks the field `task`.
 */
import type { Json } from "../../protocol/http/responses.ts";
import type { RunningData } from "../../runs/format/run.ts";

interface Known {
  readonly name: string;
  readonly task?: true | undefined;
  /** Why the queue cannot execute this input. */
  readonly lacks?: ((input: Json) => string | undefined) | undefined;
}

/** A run whose input names an activity is either a task, or the run of a workflow that has the name of a queue. */
export function isUnmarkedTask(data: RunningData, definitions: readonly Known[]): boolean {
  const { input } = data;
  if (typeof input !== "object" || input === null || !("activity" in input)) return false;
  const namesakes = definitions.filter(({ name }) => name === data.process);
  const queue = namesakes.find(({ task }) => task);
  if (queue === undefined) return false;
  return namesakes.every(({ task }) => task) || queue.lacks?.(input) === undefined;
}
