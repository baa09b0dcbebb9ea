/**
 * `client.tell`: checks a message with its schema, and stores it for a run.
 */
import type { Json } from "../../protocol/answers.js";
import type { TokenOut } from "../../protocol/inspection.js";
import type { ProcessHeaders } from "../../protocol/run.js";
import { tell } from "../../runs/tell.js";
import { validateStored } from "../values/channel.js";
import { intercept } from "../values/intercept.js";
import { store } from "../values/json.js";
import { storedHeaders } from "../values/start.js";
import { topicName, type Topic } from "../values/topics.js";
import { serviceOf, type Access } from "./access.js";
import type { CallOptions, MutationOptions } from "./request.js";

/** Options of `client.tell`. */
export interface TellOptions extends MutationOptions {
  readonly headers?: Readonly<ProcessHeaders>;
}

/** A message does not wait longer for the name of its sender. */
const nameMsMax = 1000;

export function inboxCalls(access: Access, hasToken: boolean) {
  let sender: Promise<string | undefined> | undefined;
  /** The name of the token. It is asked for once, unless that fails. */
  const senderOf = (options: CallOptions) =>
    (sender ??= access.requester.call<TokenOut>("GET", "/token", { ...options, timeoutMs: nameMsMax }).then(
      ({ Name }) => Name ?? undefined,
      () => (sender = undefined),
    ));
  return {
    /**
     * Stores a message for `p.inbox(name)`. It waits neither for the process nor for a worker.
     * @throws SlctError `ended`, `not_found`, `invalid_value`; `too_many` if the inbox is full
     */
    async tell<T = Json>(id: string, name: Topic<T, unknown>, value: T, options: TellOptions = {}): Promise<void> {
      const { requestId, ...others } = options;
      const headers = { ...options.headers };
      await intercept(access.interceptors, "client", { kind: "tell", id, input: value, headers }, async () => {
        const stored = store(value ?? null, "a message");
        await validateStored(name, stored);
        const letter = { ...stored, ...storedHeaders(headers) };
        const from = hasToken ? await senderOf(others) : undefined;
        await tell(serviceOf(access, others), id, {
          inbox: topicName(name),
          letter,
          from,
          requestId,
          isForAnyState: true,
        });
      });
    },
  };
}
