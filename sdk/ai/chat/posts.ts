/**
 * What a chat's page and its server say to each other, at one URL for each chat.
 *
 * - `GET` gives a {@link ChatOut}.
 * - `GET ?turn=…&from=…` gives the chunks of an answer as server-sent events. `[DONE]` tells its end from a lost
 *   connection. The ID of an approval is unique in the chat.
 * - `GET ?answer=…` gives the answer of a turn as one message, as later turns have it.
 * - `POST` takes a {@link Post}. Each can be repeated.
 *
 * The page names each turn, so it needs no response to know what it has started.
 */
import type { UIMessage } from "ai";
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";

/** The messages up to the question of the last turn. Its answer is read as a stream. */
export interface ChatOut {
  readonly turn: string | null;
  readonly messages: UIMessage[];
}

export interface Decision {
  /** The ID of the approval request. */
  readonly id: string;
  readonly approved: boolean;
  readonly reason?: string | undefined;
  /** The fingerprint of the call that the page shows. */
  readonly call?: string | undefined;
}

/**
 * A decision names its call by this fingerprint too. After a restore, or in a new chat with the same key, a run can use
 * an ID that an old tab shows for another call.
 */
export function fingerprintOfCall({ toolName, input }: { readonly toolName: string; readonly input: unknown }): string {
  return longFingerprint(JSON.stringify([toolName, input]));
}

/** Begins a turn. */
export interface Ask {
  readonly action: "ask";
  readonly turn: string;
  readonly message: UIMessage;
  /**
   * One of these must be the last turn of the chat. There are several if the page got no response to its last posts:
   * the newest comes first. If the field is absent, the page knows nothing of the chat, and any turn may be the last.
   */
  readonly seen?: readonly string[] | undefined;
  /** The IDs of the messages that the page has removed. */
  readonly removed?: readonly string[] | undefined;
}

/** In {@link Ask.seen}, this name says that the chat may have no turn. */
export const noTurn = "";
/** The most turns in {@link Ask.seen}. */
export const seenMax = 16;

/** The response has `from`: the offset in the answer at which the page continues to read. */
export type Post =
  | Ask
  | { readonly action: "decide"; readonly turn: string; readonly decisions: readonly Decision[] }
  | { readonly action: "stop"; readonly turn: string };

export const lastEvent = "[DONE]";
/** A stream without chunks has a comment this often. */
export const keepAliveMs = 10_000;

const answerPrefix = "answer-";
/** The ID of the assistant's message in a turn. */
export const answerId = (turn: string) => answerPrefix + turn;
export const isAnswerId = (id: string) => id.startsWith(answerPrefix);
export const turnOfAnswer = (id: string) => id.slice(answerPrefix.length);
