/** Names of inboxes and streams, and the select that delivers a signal, as clients and workflows use them. */
import type { Json } from "../../protocol/http/responses.ts";
import { statusIn } from "../../runs/format/end.ts";
import { resultChannel } from "../../protocol/frozen/names.ts";
import { recv, sending } from "./cases.ts";
import { nameOf, type Channel } from "./channel.ts";
import { SlctError } from "./errors.ts";

/** The name of an inbox or a stream. `channel<T>(name, schema)` gives both sides its type. */
export type Topic<In, Out = In> = Channel<In, Out> | string;

export function topicName(topic: Topic<never, unknown>): string {
  return nameOf(topic) ?? "";
}

/** The cases that send a signal. `ended` is the first, so that a run that has ended gets no signal. */
export function delivery(id: string, chan: string, storedSignal: object) {
  return { ended: recv(resultChannel(id)), sent: sending(chan, () => storedSignal as unknown as Json) };
}

/** @param closedWith the value of the result channel of the run */
export function endedError(message: string, closedWith?: unknown): SlctError {
  const Status = statusIn(closedWith);
  return new SlctError("ended", message, { status: 409, ...(Status && { details: { Status } }) });
}
