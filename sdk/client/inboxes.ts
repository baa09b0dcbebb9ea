/**
 * Messages to a process. An inbox is a buffered channel that belongs to the process; the first sender makes it.
 */
import type { Json } from "../../api/answers.js";
import type { Access } from "./access.js";
import { recv, send } from "./cases.js";
import { nameOf, validate, type Channel } from "./channel.js";
import { encode } from "./codec.js";
import { SlctError, unless } from "./errors.js";
import { longFingerprint } from "./fingerprint.js";
import { intercept } from "./intercept.js";
import { toJson } from "./json.js";
import { inboxChannel, resultChannel } from "./names.js";
import type { ProcessHeaders } from "./process-data.js";
import type { MutationOptions } from "./request.js";
import { storedHeaders } from "./start.js";

/** The name of an inbox or a stream. `channel<T>(name, schema)` gives both sides its type. */
export type Topic<In, Out = In> = Channel<In, Out> | string;

/** Options of `client.tell`. */
export interface TellOptions extends MutationOptions {
  readonly headers?: Readonly<ProcessHeaders>;
}

/** A message as its channel has it. */
export interface Letter {
  readonly value: Json;
  readonly headers?: ProcessHeaders;
}

/** The most unread messages of one inbox. */
export const lettersMax = 10_000;

export function topicName(topic: Topic<never, unknown>): string {
  return nameOf(topic) ?? "";
}

/** In this order, so that a process that has ended takes no message. */
export function delivery(id: string, chan: string, letter: object) {
  return { ended: recv(resultChannel(id)), sent: send(chan, letter) };
}

export function hasEnded(id: string): SlctError {
  return new SlctError("ended", `process ${id} has ended`, { status: 409 });
}

export function inboxCalls({ calls, codecs, interceptors }: Access) {
  return {
    /**
     * Stores a message for `p.inbox(name)`. It waits neither for the process nor for a worker.
     * @throws SlctError `ended`, `not_found`, `invalid_value`; `too_many` if the inbox is full
     */
    async tell<T = Json>(id: string, name: Topic<T, unknown>, value: T, options: TellOptions = {}): Promise<void> {
      const headers = { ...options.headers };
      const chan = inboxChannel(id, topicName(name));
      // The service keeps one set of request IDs for all selects.
      const once = options.requestId && { requestId: longFingerprint(`${chan}\n${options.requestId}`) };
      await intercept(interceptors, "client", { kind: "tell", id, input: value, headers }, async () => {
        const json = toJson(value, "a message");
        await validate(name, json);
        const cases = delivery(id, chan, await encode(codecs, { value: json, ...storedHeaders(headers) }));
        const offer = () => calls.select(cases, { ...options, ...once, choice: "order" }).catch(unless("not_ready"));
        let answer = await offer();
        if (answer === undefined) {
          await calls.getState(id, { ...options, journal: false });
          await calls.makeChannel(chan, lettersMax, { ...options, owner: id });
          answer = await offer();
        }
        if (answer === undefined) throw new SlctError("too_many", `${chan} has ${lettersMax} unread messages`);
        if (answer.tag === "ended") throw hasEnded(id);
      });
    },
  };
}
