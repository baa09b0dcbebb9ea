/**
 * The stored form of a request to a run, and of its reply.
 *
 * The channel of a request has no buffer, so a request that the run has not taken in time never has an effect. The run
 * replies by closing a channel that the request names.
 */
import { replyChannel, ownerOf, requestNameIn } from "../../protocol/names.ts";
import type { CaseBody } from "../../protocol/http/requests.ts";
import type { StoredSignal, Stored, WrittenError } from "./run.ts";

/** How long a caller waits by default. */
export const askWaitMs = 10_000;

export interface Question extends StoredSignal {
  /** The last part of the name of the reply channel: 32 hex digits. */
  readonly reply: string;
}

/** Why a request that the run has taken gets no value. */
export interface Rejection {
  /** The code has refused the request, the schema has refused it, or its loop iteration has ended without a reply. */
  readonly why: "refused" | "invalid_value" | "unanswered";
  readonly error: WrittenError;
}

export type AskReply = Stored | Rejection;

/** The `reply` of a request. Returns undefined if somebody has sent another kind of value to the request channel. */
export function replyKeyIn(sent: unknown): string | undefined {
  const { reply } = (sent ?? {}) as Partial<Question>;
  return typeof reply === "string" && /^[0-9a-f]{32}$/.test(reply) ? reply : undefined;
}

/** The reply channel, if this case sends a request. */
export function replyChannelFor({ Chan, Data }: CaseBody): string | undefined {
  const reply = replyKeyIn(Data);
  if (reply === undefined || requestNameIn(Chan) === undefined) return undefined;
  const to = ownerOf(String(Chan));
  return to === undefined ? undefined : replyChannel(to, reply);
}

export function rejection(why: Rejection["why"], message: string, code: string = why): Rejection {
  return { why, error: { message, code } };
}

/** @param closedWith anybody can close a channel, so this may be any value */
export function replyIn(closedWith: unknown): AskReply {
  const isObject = typeof closedWith === "object" && closedWith !== null;
  if (isObject && ("value" in closedWith || ("why" in closedWith && "error" in closedWith)))
    return closedWith as AskReply;
  return rejection("unanswered", "The channel for the answer was closed without an answer.");
}

export function notTakenText(id: string, name: string): string {
  return `${id} has not taken the request ${name} in time, so the request has no effect.`;
}

export function takenText(id: string, name: string, requestId: string): string {
  const advice = `Repeat it with the request ID ${requestId} to get the reply.`;
  return `${id} has taken the request ${name}, but has not replied yet. ${advice}`;
}

export function endedText(id: string, name: string): string {
  return `${id} has ended without an answer to the request ${name}.`;
}
