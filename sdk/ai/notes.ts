/**
 * What a model call notes for the timeline.
 */
import type { Path, StepNotes, StepSummary } from "../../runs/format/run.js";
import type { ModelAnswer } from "./types.js";

/** A model call shows its tokens, and `{ text, calls, reasoning }` without the empty ones. */
export function modelNotes({ content, usage }: ModelAnswer): StepNotes {
  const text: Path[] = [];
  const reasoning: Path[] = [];
  const calls: StepSummary[] = [];
  for (const [index, part] of content.entries()) {
    const pathOf = (field: string): Path => ["content", index, field];
    if (part.type === "text" && part.text !== "") text.push(pathOf("text"));
    if (part.type === "reasoning" && part.text !== "") reasoning.push(pathOf("text"));
    if (part.type === "tool-call")
      calls.push({ fields: { tool: { path: pathOf("toolName") }, input: { path: pathOf("input") } } });
  }
  const fields = {
    ...(text.length > 0 && { text: { join: text } }),
    ...(calls.length > 0 && { calls: { list: calls } }),
    ...(reasoning.length > 0 && { reasoning: { join: reasoning } }),
  };
  return { summary: { fields }, counts: usage };
}
