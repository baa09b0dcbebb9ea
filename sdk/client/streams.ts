/**
 * Reads what the steps of a process publish.
 *
 * A stream is a row of channels that belong to the process. Each is closed with some values, and named after the offset of the
 * first one. A closed channel gives its value to every receiver, so readers need no registration.
 */
import type { Json } from "../../protocol/answers.js";
import type { Access } from "./access.js";
import { recv } from "../values/cases.js";
import { validateStored } from "../values/channel.js";
import { decode } from "../values/codec.js";
import { unless } from "../values/errors.js";
import { topicName, type Topic } from "../values/topics.js";
import { resultChannel, streamChannel } from "../../protocol/names.js";
import type { CallOptions } from "./request.js";
import { type Batch, batchMax } from "../../protocol/run.js";

/** A value of a stream. */
export interface Published<T> {
  /** Its position, from 0. */
  readonly offset: number;
  readonly value: T;
  /** The attempt of the step that published it. The values of earlier attempts stay in the stream. */
  readonly attempt: number;
  /** The operation of that step, and its name. Empty if a worker of release 0.2.0 has published the value. */
  readonly step: string;
  readonly stepName: string;
  /** Tells this run from others that had or will have its ID. */
  readonly run: string;
}

/** Options of `client.subscribe`. */
export interface SubscribeOptions extends CallOptions {
  /** The offset of the first value. Default 0. */
  readonly from?: number;
}

/** After this silence a reader checks that the process still exists. */
const silenceMs = 40_000;

export function streamCalls({ calls, codecs }: Access) {
  return {
    /**
     * Follows a stream of a process: each value once, in order. Ends when the process has ended and all values are read.
     * @throws SlctError `not_found`; the reason of `signal` when it aborts
     */
    async *subscribe<T = Json>(
      id: string,
      name: Topic<never, T>,
      given: SubscribeOptions = {},
    ): AsyncGenerator<Published<T>> {
      const { from = 0, ...options } = given;
      if (!Number.isSafeInteger(from) || from < 0) throw new RangeError(`not an offset: ${from}`);
      const run = String((await calls.getState(id, { ...options, journal: false })).CreatedAt);
      for (let offset = from - (from % batchMax), wait = 0; ; wait = silenceMs) {
        const cases = { batch: recv(streamChannel(id, topicName(name), offset)), ended: recv(resultChannel(id)) };
        const next = (wait: number) =>
          calls.select(cases, { ...options, choice: "order", wait }).catch(unless("not_ready"));
        let found = await next(wait);
        // A close wakes many readers in several steps, so the end can overtake the last batch.
        if (found?.tag === "ended") found = await next(0);
        if (found?.tag === "ended") return;
        if (found === undefined) await calls.getState(id, { ...options, journal: false });
        for (const [value, attempt, dates, by] of ((await decode(codecs, found?.value)) ?? []) as Batch) {
          const origin = { attempt, step: by?.op ?? "", stepName: by?.name ?? "", run };
          if (offset >= from) yield { offset, value: await validateStored(name, { value, dates }), ...origin };
          offset += 1;
        }
      }
    },
  };
}
