/**
 * What a model call notes for the timeline.
 */
import { present } from "../../../protocol/frozen/present.js";
import type { Path, StepNotes, StepSummary } from "../../../runs/format/run.js";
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
  const fields = present({
    text: text.length > 0 ? { join: text } : undefined,
    calls: calls.length > 0 ? { list: calls } : undefined,
    reasoning: reasoning.length > 0 ? { join: reasoning } : undefined,
  });
  return { summary: { fields }, counts: usage };
}
