/**
 * Turns the values of the stream `ui` into the chunks that a page gets: one message that always has a proper end. No I/O.
 */
import type { UIMessageChunk } from "ai";
import { supersedes } from "../../../runs/format/values/streams.ts";
import type { Published } from "../../client.ts";
import { agentSteps, pieceType, withoutCodeType, type WithoutCode } from "../agent/names.ts";
import { answerId } from "./posts.ts";
import { Progress, withoutCode, type Asking } from "./progress.ts";

export type Value = Published<UIMessageChunk>;

export interface Turn {
  /** The name that the page has given the turn. */
  readonly name: string;
  readonly number: number;
  readonly runId: string;
  readonly hasEnded: boolean;
  /** This suffix follows the ID of each approval, because a model may give its calls the same IDs in every turn. */
  readonly approvalSuffix: string;
}

/**
 * Drops what a retry or a reset of the run has made void. A failed attempt of a model call stays, because a page may have
 * read it already: `reset-step` takes it back, and with `abort` it is the end of the answer. The preliminary results
 * of a tool stay too, because its next result replaces them.
 */
export function withoutVoid(values: readonly Value[]): Value[] {
  const attempts = new Map<string, number>();
  let kept: Value[] = [];
  for (const later of values) {
    const isAgain = later.attempt > (attempts.get(later.step) ?? Infinity) && later.value.type !== "reset-step";
    const voidsMore = later.voids?.some((op) => op !== callEndedBy(later, kept.at(-1)));
    // If a value names no step, nothing tells which values it makes void.
    const mayVoid = later.step !== "" && (isAgain || voidsMore);
    if (mayVoid && kept.some((earlier) => supersedes(later, earlier) && !("preliminary" in earlier.value)))
      kept = kept.filter((earlier) => !supersedes(later, earlier));
    attempts.set(later.step, later.attempt);
    kept.push(later);
  }
  return kept;
}

/** The step of the model call whose unfinished attempt `later` ends. */
export function callEndedBy({ value: { type } }: Value, previous: Value | undefined): string | undefined {
  const isEnding = type === "reset-step" || type === "abort";
  return isEnding && previous?.stepName === agentSteps.model ? previous.step : undefined;
}

export class Chunks {
  /** By the ID of a tool call, the operation of the model call that has made it. */
  readonly steps = new Map<string, string>();
  /** The IDs of the calls that the provider executes. */
  readonly ofProvider = new Set<string>();
  readonly #turn: Turn;
  readonly #progress = new Progress();
  /** The beginning of a chunk that comes in pieces. */
  #text = "";
  #errorText: string | undefined;

  constructor(turn: Turn) {
    this.#turn = turn;
  }

  get first(): UIMessageChunk {
    return { type: "start", messageId: answerId(this.#turn.name) };
  }

  /** The approval requests that the answer waits for, if it waits for nothing else. */
  get blockers(): readonly Asking[] {
    return this.#progress.blockers;
  }

  /** The entries of {@link steps} whose calls are running. */
  get running(): ReadonlyMap<string, string> {
    return new Map([...this.steps].filter(([id]) => this.#progress.isRunning(id)));
  }

  /**
   * Returns undefined if the page gets nothing for this value now.
   *
   * @param step the operation that has published the value
   */
  next(value: UIMessageChunk, step = ""): UIMessageChunk | undefined {
    const chunk =
      value.type === withoutCodeType ? this.#endWithoutCode(value.data as WithoutCode) : this.#joined(value);
    if (chunk?.type === "tool-input-available") this.steps.set(chunk.toolCallId, step);
    if (chunk?.type === "tool-input-available" && chunk.providerExecuted) this.ofProvider.add(chunk.toolCallId);
    if (chunk?.type === "finish") this.#errorText = undefined;
    // An error ends the page's reading, so it comes last. A retry of the run can also make it void.
    if (chunk?.type === "error") this.#errorText = chunk.errorText;
    if (chunk === undefined || chunk.type === "error") return undefined;
    const own = this.#withOwnIds(chunk);
    this.#progress.add(own);
    return own;
  }

  /**
   * @param stored the ends of calls that only the journal has
   * @param failure the text for the page if the run has failed, and has not published one
   */
  last(stored: readonly UIMessageChunk[], failure?: string): UIMessageChunk[] {
    for (const chunk of stored) this.#progress.add(chunk);
    const ends = [...stored, ...this.#progress.endings()];
    const errorText = this.#errorText ?? failure;
    return errorText === undefined ? ends : [...ends, { type: "error", errorText }];
  }

  /**
   * Joins the pieces of a long chunk. An attempt that dies can leave pieces behind, but the next attempt begins with a
   * whole chunk, which drops them.
   */
  #joined(value: UIMessageChunk): UIMessageChunk | undefined {
    const before = this.#text;
    this.#text = "";
    if (value.type !== pieceType) return value;
    const { text, isLast } = value.data as { readonly text: string; readonly isLast: boolean };
    if (isLast) return JSON.parse(before + text) as UIMessageChunk;
    this.#text = before + text;
    return undefined;
  }

  /** A call that a person is asked about stays open until the answer ends. */
  #endWithoutCode({ toolCallId, isAsked }: WithoutCode): UIMessageChunk | undefined {
    this.#progress.lacksCode(toolCallId);
    return isAsked ? undefined : { type: "tool-output-error", toolCallId, errorText: withoutCode };
  }

  #withOwnIds(chunk: UIMessageChunk): UIMessageChunk {
    if (chunk.type === "start") return { ...chunk, messageId: answerId(this.#turn.name) };
    if (!("approvalId" in chunk)) return chunk;
    // The user of a chat does not learn the names of tokens and staff.
    const { by: _, ...shown } = chunk as typeof chunk & { readonly by?: string };
    return { ...shown, approvalId: chunk.approvalId + this.#turn.approvalSuffix };
  }
}
