/**
 * Calls of `/channel` and `/select`: channels, and sends, receives and selects without a state.
 */
import type { ChannelOut, ChannelsDeletedOut, ChannelsOut, Json, ResultOut } from "../../../protocol/http/responses.ts";
import {
  readSelected,
  recv,
  send,
  type Case,
  type CaseOptions,
  type Cases,
  type Selected,
} from "../../values/cases.ts";
import { nameOf, type ChannelLike, type EndOf } from "../../values/channel.ts";
import type { Codecs } from "../../values/codecs/codec.ts";
import { encodeSent } from "../../values/codecs/encoded-values.ts";
import { decodeResult, encodeCases } from "./channel-values.ts";
import { durationMs, isLimit, unambiguous, type Duration } from "../../values/duration.ts";
import { toStored } from "../../values/stored/json.ts";
import { SlctError } from "../../values/errors.ts";
import { endOfLeg, inLegs, pages } from "../http/request.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import type { CallOptions, MutationOptions, Page, ReadOptions, Requester } from "../http/request.ts";

/** Options of a send or receive. */
export interface WaitOptions extends Omit<MutationOptions, "requestId">, CaseOptions {
  /** How long to wait for the other side. It may be `Infinity`. With the default, 0, the other side must be ready. */
  readonly wait?: Duration;
}

/** Options of a select. */
export interface SelectOptions extends WaitOptions {
  /** Which case fires if several are ready: a `random` one as in Go (default), or the first in `order`. */
  readonly choice?: "random" | "order";
}

/** Options of a close. */
export interface CloseOptions extends MutationOptions {
  /** The cluster deletes the channel after this time, unless it has an owner. Default: never. */
  readonly keepFor?: Duration;
}

/** Options of a list of channels, which is in the order of their names. */
export interface ListChannelsOptions extends ReadOptions {
  /** Only channels whose name begins with this. */
  readonly prefix?: string;
  /** The `Cursor` of the previous page. */
  readonly cursor?: string;
  /** The size of a page: 1–1000, default 100. */
  readonly limit?: number;
}

/** A channel of any type, or the name of one. */
export type AnyChannel = ChannelLike<never, unknown>;

export type ChannelCalls = ReturnType<typeof plainCalls> & ReturnType<typeof channelRecords>;

function keepOf({ keepFor }: CloseOptions): { readonly KeepFor?: string } {
  return isLimit(keepFor) ? { KeepFor: `${durationMs(keepFor)}ms` } : {};
}

export function channelCalls(requester: Requester, codecs: Codecs): ChannelCalls {
  return { ...plainCalls(requester, codecs), ...channelRecords(requester) };
}

function plainCalls(requester: Requester, codecs: Codecs) {
  /** Runs one select. A wait longer than one request may take is split over several requests. */
  async function run(
    cases: readonly Case<unknown>[],
    options: SelectOptions,
    request: (elapsedMs: number) => { readonly path: string; readonly body?: object },
  ): Promise<ResultOut> {
    const result = await inLegs(requester, options.wait ?? 0, async ({ waitMs, elapsedMs }) => {
      const { path, body } = request(elapsedMs);
      return requester.call<ResultOut>("POST", path, options, { body, waitMs }).catch(endOfLeg);
    });
    if (result === undefined) throw notReady(cases, options.wait);
    return decodeResult(codecs, result);
  }

  async function runCases(cases: readonly Case<unknown>[], options: SelectOptions): Promise<ResultOut> {
    for (const one of cases) unambiguous(one.duration);
    for (const one of cases) await one.check?.();
    const Choice = options.choice;
    const encoded = await encodeCases(codecs, cases);
    return run(cases, options, (elapsedMs) => ({
      path: "/select",
      body: { Cases: encoded.map((one) => one.body(elapsedMs)), Choice },
    }));
  }

  return {
    /**
     * Waits until one of the cases fires. The others have no effect.
     * @throws SlctError `not_ready` when no case fired within `wait`: nothing was sent or received
     */
    async select<C extends Cases>(cases: C, options: SelectOptions = {}): Promise<Selected<C>> {
      return readSelected(cases, await runCases(Object.values(cases), options));
    },

    /** Sends a value. @throws SlctError `not_ready` when nobody received it within `wait`; `closed`, `invalid_value` */
    async send<T>(chan: ChannelLike<T, unknown>, value: T, options: WaitOptions = {}): Promise<void> {
      const one = send(chan, value, options);
      if (options.notBefore !== undefined) return void (await one.read(await runCases([one], options)));
      const path = `${channelPath(chan)}/send`;
      await one.check?.();
      const Data = await encodeSent(codecs, nameOf(chan), toStored(value, "what is sent"));
      await one.read(await run([one], options, () => ({ path, body: { Data } })));
    },

    /** Receives a value. @throws SlctError `not_ready` when nobody sent one within `wait`; `invalid_value` */
    async recv<T, End = Json | undefined>(chan: ChannelLike<never, T, End>, options: WaitOptions = {}) {
      const one = recv(chan, options);
      if (options.notBefore !== undefined) return one.read(await runCases([one], options));
      const path = `${channelPath(chan)}/recv`;
      return one.read(await run([one], options, () => ({ path })));
    },

    /**
     * Closes a channel. Current and later receivers get `value`.
     * @throws SlctError `closed` if it is closed already
     */
    async closeChannel<E>(chan: ChannelLike<never, unknown, E>, value?: EndOf<E>, options: CloseOptions = {}) {
      const json = value === undefined ? undefined : toStored(value, "the value of a close");
      const body = { Value: await encodeSent(codecs, nameOf(chan), json), ...keepOf(options) };
      return requester.call<ChannelOut>("POST", `${channelPath(chan)}/close`, options, { body });
    },
  };
}

function notReady(cases: readonly Case<unknown>[], wait: Duration = 0): SlctError {
  const labels = cases.map(({ label }) => label).join(" | ");
  const advice =
    "The other side may come later, or be busy with an event: give a longer `wait`. Or it has ended: look at its run.";
  const message = `No case was ready within the wait of ${typeof wait === "number" ? `${wait} ms` : wait}: ${labels}.`;
  return new SlctError("not_ready", `${message} ${advice}`, { status: 409 });
}

function channelRecords(requester: Requester) {
  async function listChannels(options: ListChannelsOptions = {}): Promise<ChannelsOut> {
    const { prefix, cursor, limit } = options;
    return requester.call("GET", "/channel", options, { query: { prefix, cursor, limit } });
  }

  async function getChannel(chan: AnyChannel, options: ReadOptions = {}): Promise<ChannelOut> {
    return requester.call("GET", channelPath(chan), options);
  }

  return {
    /**
     * Gives a channel a buffer for `buffer` values. It does nothing if the channel has that buffer.
     * @throws SlctError `exists` if it has another buffer; `closed`
     */
    async makeChannel(
      chan: AnyChannel,
      buffer: number,
      options: MutationOptions & {
        /** The ID of a state. The channel is deleted together with it. */
        readonly owner?: string;
      } = {},
    ): Promise<ChannelOut> {
      const body = { Buffer: buffer, KeepWaiters: true, Owner: options.owner };
      return await requester.call<ChannelOut>("PUT", channelPath(chan), options, { body });
    },

    /** Deletes a channel. @throws SlctError `busy` while it has values or waiters; `not_found` */
    async deleteChannel(chan: AnyChannel, options: MutationOptions = {}): Promise<void> {
      await requester.send("DELETE", channelPath(chan), options);
    },

    /** Deletes the channels whose name begins with `prefix`, except those with values or waiters. Returns how many. */
    async deleteChannels(prefix: string, options: CallOptions = {}): Promise<number> {
      const drop = ({ cursor }: Page) =>
        requester.call<ChannelsDeletedOut>("DELETE", "/channel", options, {
          query: { prefix, cursor, limit: pageMax },
        });
      let deleted = 0;
      for await (const { Deleted } of pages(drop, {})) deleted += Deleted;
      return deleted;
    },

    /** Reads the buffer, values and waiters of a channel. @throws SlctError `not_found` if the channel is not in use */
    getChannel,

    /** Lists one page of channels. */
    listChannels,

    /** Lists all channels, page by page. */
    async *channels(options: ListChannelsOptions = {}): AsyncGenerator<ChannelOut> {
      for await (const { Channels } of pages(listChannels, options)) yield* Channels;
    },
  };
}

export function channelPath(chan: ChannelLike<never, unknown>): string {
  const name = nameOf(chan);
  if (name === null) throw new SlctError("bad_id", "A channel without a name takes part in a select only.");
  return `/channel/${encodeURIComponent(name)}`;
}
