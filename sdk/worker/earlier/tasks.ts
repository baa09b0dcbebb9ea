/**
 * Recognizes the tasks that the first releases have started. Their data lacks the field `task`.
 */
import type { RunningData } from "../../../runs/format/run.js";
import type { AnyDefinition } from "../../workflow/definition.js";

/** A run whose input names an activity is either a task, or the run of a workflow that has the name of a queue. */
export function isUnmarkedTask(data: RunningData, definitions: readonly AnyDefinition[]): boolean {
  const { input } = data;
  if (typeof input !== "object" || input === null || !("activity" in input)) return false;
  const namesakes = definitions.filter(({ name }) => name === data.process);
  const queue = namesakes.find(({ task }) => task);
  if (queue === undefined) return false;
  return namesakes.every(({ task }) => task) || queue.lacks?.(input) === undefined;
}
