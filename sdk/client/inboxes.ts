/**
 * Messages to a process. An inbox is a buffered channel that belongs to the process; the first sender makes it.
 */
import type { Json } from "../../protocol/answers.js";
import type { Access } from "./access.js";
import type { Cases } from "../values/cases.js";
import { validateStored } from "../values/channel.js";
import { encode } from "../values/codec.js";
import { SlctError, unless } from "../values/errors.js";
import { longFingerprint } from "../../protocol/fingerprint.js";
import { intercept } from "../values/intercept.js";
import { store } from "../values/json.js";
import { inboxChannel } from "../../protocol/names.js";
import { lettersMax, type ProcessHeaders } from "../../protocol/run.js";
import type { MutationOptions } from "./request.js";
import { storedHeaders } from "../values/start.js";
import { delivery, hasEnded, topicName, type Topic } from "../values/topics.js";

/** Options of `client.tell`. */
export interface TellOptions extends MutationOptions {
  readonly headers?: Readonly<ProcessHeaders>;
}

export function inboxCalls({ calls, codecs, interceptors }: Access) {
  return {
    /**
     * Stores a message for `p.inbox(name)`. It waits neither for the process nor for a worker.
     * @throws SlctError `ended`, `not_found`, `invalid_value`; `too_many` if the inbox is full
     */
    async tell<T = Json>(id: string, name: Topic<T, unknown>, value: T, options: TellOptions = {}): Promise<void> {
      const { requestId, ...others } = options;
      const headers = { ...options.headers };
      const chan = inboxChannel(id, topicName(name));
      await intercept(interceptors, "client", { kind: "tell", id, input: value, headers }, async () => {
        const stored = store(value ?? null, "a message");
        await validateStored(name, stored);
        const cases = delivery(id, chan, await encode(codecs, { ...stored, ...storedHeaders(headers) }));
        const ask = (some: Cases, requestId?: string) =>
          calls
            .select(some, { ...others, ...(requestId && { requestId }), choice: "order" })
            .catch(unless("not_ready"));
        const offer = async (round = 0): Promise<{ readonly tag: unknown } | undefined> => {
          // The service keeps one set of request IDs for all selects.
          const answer = await ask(cases, requestId && longFingerprint(`${chan}\n${round}\n${requestId}`));
          // It also remembers the answer `ended`, but the process may have been retried since.
          const isStale = requestId && answer?.tag === "ended" && !(await ask({ ended: cases.ended }));
          return isStale ? offer(round + 1) : answer;
        };
        let answer = await offer();
        if (answer === undefined) {
          await calls.getState(id, { ...others, journal: false });
          await calls.makeChannel(chan, lettersMax, { ...others, owner: id });
          answer = await offer();
        }
        if (answer === undefined) throw new SlctError("too_many", `${chan} has ${lettersMax} unread messages`);
        if (answer.tag === "ended") throw hasEnded(id);
      });
    },
  };
}
