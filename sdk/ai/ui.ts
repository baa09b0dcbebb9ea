/**
 * Publishes chunks of the AI SDK on the stream `ui`.
 *
 * A model call publishes as it goes, and `reset-step` takes that back. Every other chunk states a fact that is stored
 * already, and has a step of its own: see {@link announce}.
 */
import type { UIMessageChunk } from "ai";
import type { Json } from "../../protocol/answers.js";
import type { StepNotes } from "../../protocol/run.js";
import type { ProcessContext, StepContext } from "../process/context.js";
import { isUnsafe } from "../values/excerpt.js";
import { agentSteps, readsHistories } from "./names.js";

const stream = "ui";
/** Characters of a tool's output or error that the stream shows. The model gets longer ones too. */
const shownLengthMax = 256 * 1024;

/**
 * Publishes chunks exactly once.
 * @param step its name, and a result for the timeline. Without a result, the timeline leaves it out
 */
export async function announce(
  p: ProcessContext,
  chunks: readonly UIMessageChunk[],
  step: { readonly name: string; readonly result?: unknown } = { name: agentSteps.ui },
): Promise<void> {
  const run = ({ publish }: StepContext): unknown => {
    for (const chunk of chunks) void publish(stream, plain(chunk), { withResult: true });
    return "result" in step ? step.result : readsHistories;
  };
  await p.step(step.name, run, "result" in step ? {} : { notes: hidden });
}

/** The notes of a step that only serves the agent itself. */
export function hidden(): StepNotes {
  return { hidden: true };
}

/** Publishes a chunk of a model call. It waits only if the model is far ahead of the service. */
export function write({ publish }: StepContext, chunk: UIMessageChunk): Promise<void> {
  return publish(stream, plain(chunk), { buffered: true });
}

/** `value`, or a note if it is too long for the stream. */
export function shown<T>(value: T): T | string {
  const { length } = JSON.stringify(value ?? null);
  return length > shownLengthMax ? `Too long to show: ${length} characters.` : value;
}

/** `value` as JSON that the service takes: an integer beyond 2^53 becomes text. */
export function plain(value: unknown): Json {
  return JSON.parse(JSON.stringify(value ?? null, (_, one: unknown) => (isUnsafe(one) ? String(one) : one))) as Json;
}
