/**
 * What a chat's page and its server say to each other, at one URL for each chat.
 *
 * - `GET` gives a {@link ChatOut}.
 * - `GET ?turn=…&from=…` gives the chunks of an answer as server-sent events. `[DONE]` tells its end from a lost connection.
 * - `POST` takes a {@link Post}. Each can be repeated.
 *
 * The page names each turn, so it needs no response to know what it has started.
 */
import type { UIMessage } from "ai";

/** The messages up to the question of the last turn. Its answer is read as a stream. */
export interface ChatOut {
  readonly turn: string | null;
  readonly messages: UIMessage[];
}

export interface Decision {
  /** Of the approval request. */
  readonly id: string;
  readonly approved: boolean;
  readonly reason?: string | undefined;
}

/** The response has `from`: the offset in the answer at which the page reads on. */
export type Post =
  | { readonly action: "ask"; readonly turn: string; readonly message: UIMessage }
  | { readonly action: "decide"; readonly turn: string; readonly decisions: readonly Decision[] }
  | { readonly action: "stop"; readonly turn: string };

export const lastEvent = "[DONE]";
/** A stream without chunks has a comment this often. */
export const keepAliveMs = 10_000;

const answerPrefix = "answer-";
/** The ID of the assistant's message in a turn. */
export const answerId = (turn: string) => answerPrefix + turn;
export const turnOfAnswer = (id: string) => id.slice(answerPrefix.length);
