/**
 * Publishes chunks of the AI SDK on the stream `ui`.
 *
 * A model call publishes as it goes, and `reset-step` takes that back. Every other chunk states a fact that is stored
 * already, and has a step of its own: see {@link announce}.
 */
import type { UIMessageChunk } from "ai";
import type { StepNotes } from "../../protocol/run.js";
import type { ProcessContext, StepContext } from "../process/context.js";
import { agentSteps, pieceType, readsHistories } from "./names.js";
import { plain } from "./plain.js";
import type { Options } from "./types.js";

const stream = "ui";
/** Characters of a tool's output or error that the stream shows. The model gets longer ones too. */
const shownLengthMax = 256 * 1024;
/** Characters of JSON in one value of a stream. */
const chunkLengthMax = 512 * 1024;
/** As a string in JSON, a piece has at most twice as many. */
const pieceLengthMax = 128 * 1024;

/**
 * Publishes chunks exactly once. A silent agent has the step too, so a deployment can change `silent` under open runs.
 * @param step its name, and a result for the timeline. Without a result, the timeline leaves it out
 */
export async function announce(
  p: ProcessContext,
  { silent }: Options,
  chunks: readonly UIMessageChunk[],
  step: { readonly name: string; readonly result?: unknown } = { name: agentSteps.ui },
): Promise<void> {
  const run = ({ publish }: StepContext): unknown => {
    for (const chunk of silent ? [] : chunks) void publish(stream, plain(chunk), { withResult: true });
    return "result" in step ? step.result : readsHistories;
  };
  await p.step(step.name, run, "result" in step ? {} : { notes: hidden });
}

/** The notes of a step that only serves the agent itself. */
export function hidden(): StepNotes {
  return { hidden: true };
}

/** Publishes a chunk of a model call. It waits only if the model is far ahead of the service. */
export async function write({ publish }: StepContext, { silent }: Options, chunk: UIMessageChunk): Promise<void> {
  if (silent) return;
  const json = plain(chunk);
  const text = JSON.stringify(json);
  for (const value of text.length > chunkLengthMax ? piecesOf(text) : [json])
    await publish(stream, value, { buffered: true });
}

function* piecesOf(text: string) {
  for (let from = 0; from < text.length;) {
    let to = from + pieceLengthMax;
    // The halves of a surrogate pair stay together.
    if ((text.codePointAt(to - 1) ?? 0) > 0xffff) to -= 1;
    yield { type: pieceType, transient: true, data: { text: text.slice(from, to), isLast: to >= text.length } };
    from = to;
  }
}

/** Whether {@link announce} can publish the chunk. */
export function isShort(chunk: UIMessageChunk): boolean {
  return JSON.stringify(chunk).length <= chunkLengthMax;
}

/** `value`, or a note if it is too long for the stream. */
export function shown<T>(value: T): T | string {
  const { length } = JSON.stringify(value ?? null);
  return length > shownLengthMax ? `Too long to show: ${length} characters.` : value;
}
