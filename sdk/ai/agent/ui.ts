/**
 * Publishes chunks of the AI SDK on the stream `ui`.
 *
 * A model call publishes as it goes, and `reset-step` takes that back. Every other chunk states a fact that is stored
 * already, and is published exactly once by a step of its own.
 */
import type { UIMessageChunk } from "ai";
import type { Json } from "../../../protocol/http/responses.ts";
import type { StepNotes } from "../../../runs/format/run.ts";
import { catchUp } from "../../workflow/steps/catch-up.ts";
import type { RunContext, StepContext } from "../../workflow/context.ts";
import { measure } from "../../values/stored/walk.ts";
import { agentSteps, pieceType } from "./names.ts";
import { plain } from "./plain.ts";
import type { Options } from "./types.ts";

const stream = "ui";
/** The stream shows at most this many characters of a tool's output or error. The model gets longer ones too. */
const shownLengthMax = 256 * 1024;
/** One value of a stream has at most this many characters of JSON. */
const chunkLengthMax = 512 * 1024;
/** A piece has at most this many characters. Escaped as a string in JSON, it has at most twice as many. */
const pieceLengthMax = 128 * 1024;
/**
 * The service takes 50,000 JSON values in a commit, or one for each 6 characters. The chunks of parallel calls can share a
 * commit with each other, and with the results of their tools.
 */
const valuesMax = { alone: 45_000, together: 20_000, perCharacter: 1 / 6 } as const;
/** A tool publishes each preliminary result up to `lengthMax` characters in all. A short one counts as `lengthMin`. */
const progressLimits = {
  lengthMax: 1024 * 1024,
  lengthMin: 1024,
  laterLengthPerMs: 16,
  laterPauseMsMin: 1000,
} as const;

interface Announcing {
  readonly name: string;
  /** The result that the timeline shows. Without it, the timeline leaves the step out. */
  readonly result?: unknown;
  /** How many steps may announce at the same time. Default 1. */
  readonly parallel?: number;
}

/**
 * Publishes chunks exactly once. A silent agent has the step too, so a deployment can change `silent` under open runs.
 */
export async function announce(
  p: RunContext,
  { silent }: Options,
  chunks: readonly UIMessageChunk[],
  step: Announcing = { name: agentSteps.ui },
): Promise<void> {
  const run = async (context: StepContext): Promise<unknown> => {
    // An activity or a model call may follow, and must not begin after a cancellation.
    await catchUp(context);
    const values = silent ? [] : chunks.flatMap((chunk) => valuesOf(chunk, step.parallel));
    for (const value of values) void context.publish(stream, value, { withResult: true });
    return "result" in step ? step.result : null;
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

/**
 * Returns a function that publishes the preliminary results of one attempt of a tool. The run keeps them all, so beyond
 * {@link progressLimits} it publishes only the latest one after each pause.
 */
export function progressWriter(step: StepContext, options: Options, toolCallId: string, parallel: number) {
  let lengthLeft: number = progressLimits.lengthMax;
  let latest: UIMessageChunk;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const writeLatest = () => {
    timer = undefined;
    // The result of the tool does not depend on its progress.
    return write(step, options, latest).catch(() => undefined);
  };
  const show = async (output: unknown): Promise<void> => {
    const chunk = { type: "tool-output-available", toolCallId, output: plain(output), preliminary: true } as const;
    const { length } = JSON.stringify(chunk.output);
    // A result that would need pieces is replaced by a note, because its pieces could mix with the chunks of parallel
    // calls.
    const isWhole = length <= shownLengthMax && !needsPieces(chunk, parallel);
    latest = isWhole ? chunk : { ...chunk, output: noteFor(length) };
    const cost = Math.max(isWhole ? length : 0, progressLimits.lengthMin);
    lengthLeft -= cost;
    if (lengthLeft >= 0) return writeLatest();
    const pauseMs = Math.max(progressLimits.laterPauseMsMin, cost / progressLimits.laterLengthPerMs);
    timer ??= setTimeout(() => void writeLatest(), pauseMs);
  };
  return { show, end: () => clearTimeout(timer) };
}

/** The chunk itself, or its pieces if the service could refuse it. */
function valuesOf(chunk: UIMessageChunk, parallel = 1): Json[] {
  const json = plain(chunk);
  return needsPieces(json, parallel) ? [...piecesOf(JSON.stringify(json))] : [json];
}

function needsPieces(json: Json, parallel: number): boolean {
  const { length } = JSON.stringify(json);
  const share = parallel > 1 ? valuesMax.together / parallel : valuesMax.alone;
  return length > chunkLengthMax || measure(json).values > Math.max(share, length * valuesMax.perCharacter);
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
  return length > shownLengthMax ? noteFor(length) : value;
}

function noteFor(length: number): string {
  return `Too long to show: ${length} characters.`;
}
