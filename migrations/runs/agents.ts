/**
 * Reads the steps of agents that release 0.3.0 has stored. They have no notes, so only their names tell what they are.
 *
 * This file describes stored data, and does not change when sdk/ai/ does.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { Json } from "../../protocol/http/responses.ts";
import type { Path, StepNotes, StepSummary } from "../../runs/format/run.ts";

const modelLabel = "step model";
const hiddenLabels: ReadonlySet<string> = new Set(
  ["~toModelOutput", "~ui", "~ui reset", "~ui error", "~ui abort"].map((name) => `step ${name}`),
);

/** The result of a model call. Other code may have had a step of that name too, with any result. */
interface EarlierModelAnswer {
  readonly usage?: { readonly inputTokens?: number; readonly outputTokens?: number } | null;
  readonly content?: readonly ({ readonly type?: Json; readonly text?: Json } | null)[];
}

/** Whether an entry with this label and without notes counts as the step of an agent. */
export function isAgentLabel(label: string): boolean {
  return label === modelLabel || hiddenLabels.has(label);
}

/** Whether an agent hides its steps with this label. */
export function isHiddenAgentLabel(label: string): boolean {
  return hiddenLabels.has(label);
}

/** The notes that such an entry would have today. */
export function agentNotes(label: string, value: Json): StepNotes {
  if (label !== modelLabel) return { hidden: true };
  const { usage, content } = (value ?? {}) as EarlierModelAnswer;
  const { inputTokens = NaN, outputTokens = NaN } = usage ?? {};
  if (!Number.isInteger(inputTokens) || !Number.isInteger(outputTokens) || !(content instanceof Array)) return {};
  return { summary: summaryOf(content), counts: { inputTokens, outputTokens } };
}

function summaryOf(content: NonNullable<EarlierModelAnswer["content"]>): StepSummary {
  const textsOf = (type: string): Path[] =>
    content.flatMap((part, at) => (part?.type === type && part.text ? [["content", at, "text"]] : []));
  const callAt = (at: number): StepSummary => ({
    fields: { tool: { path: ["content", at, "toolName"] }, input: { path: ["content", at, "input"] } },
  });
  const text = textsOf("text");
  const calls = content.flatMap((part, at) => (part?.type === "tool-call" ? [callAt(at)] : []));
  const reasoning = textsOf("reasoning");
  return {
    fields: present({
      text: text.length > 0 ? { join: text } : undefined,
      calls: calls.length > 0 ? { list: calls } : undefined,
      reasoning: reasoning.length > 0 ? { join: reasoning } : undefined,
    }),
  };
}
