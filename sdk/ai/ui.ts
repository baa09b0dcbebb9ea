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
import { survey } from "../values/size.js";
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
 * The service takes 50,000 JSON values in a commit, or one for each 6 characters. The chunks of parallel calls can share a
 * commit with each other, and with the results of their tools.
 */
const valuesMax = { alone: 45_000, together: 20_000, perCharacter: 1 / 6 } as const;

interface Announcing {
  readonly name: string;
  /** For the timeline. Without it, the timeline leaves the step out. */
  readonly result?: unknown;
  /** How many steps may announce at the same time. Default 1. */
  readonly parallel?: number;
}

/**
 * Publishes chunks exactly once. A silent agent has the step too, so a deployment can change `silent` under open runs.
 */
export async function announce(
  p: ProcessContext,
  { silent }: Options,
  chunks: readonly UIMessageChunk[],
  step: Announcing = { name: agentSteps.ui },
): Promise<void> {
  const run = ({ publish }: StepContext): unknown => {
    const values = silent ? [] : chunks.flatMap((chunk) => valuesOf(chunk, step.parallel));
    for (const value of values) void publish(stream, value, { withResult: true });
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
  for (const value of valuesOf(chunk)) await publish(stream, value, { buffered: true });
}

/** The chunk itself, or its pieces if the service could refuse it. */
function valuesOf(chunk: UIMessageChunk, parallel = 1): Json[] {
  const json = plain(chunk);
  const text = JSON.stringify(json);
  const share = parallel > 1 ? valuesMax.together / parallel : valuesMax.alone;
  const isDense = survey(json).values > Math.max(share, text.length * valuesMax.perCharacter);
  return isDense || text.length > chunkLengthMax ? [...piecesOf(text)] : [json];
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
