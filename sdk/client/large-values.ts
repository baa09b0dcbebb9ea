/**
 * The routes `/value`, through which a client reaches the store of the nodes. So a program needs no credentials for it.
 */
import type { Json } from "../../protocol/http/responses.ts";
import {
  hasEncodedContent,
  isReference,
  type Reference,
  type ValueKeyOut,
  type ValueStoreOut,
} from "../../protocol/large-values.ts";
import type { Codecs } from "../values/codecs/codec.ts";
import { decodeValues } from "../values/codecs/encoded-values.ts";
import { isSlctError, SlctError } from "../values/errors.ts";
import { restore } from "../values/stored/json.ts";
import { ValueStore, type TransferOptions, type ValueRoutes } from "../values/stored/value-store.ts";
import type { CallOptions } from "./http/request.ts";
import type { Transport } from "./http/transport.ts";

/** An attempt gets one more millisecond for this many bytes, so a transfer may be as slow as 4 Mbit/s. */
const bytesPerMs = 500;
/** Nodes get or lose their store with a restart, so a client asks again after this time. */
const askAgainMs = { yes: 60_000, no: 10_000 } as const;
/** A download whose connection breaks begins again, up to this many times in all. */
const downloadsMax = 3;
/** One client makes at most this many transfers at a time. A replay may need thousands. */
const transfersMax = 8;
const bodyMsMin = 15_000;

export function valueStoreOver(transport: Transport, namespace: string | undefined): ValueStore {
  const { clock } = transport;
  let known: { readonly hasStore: boolean; readonly untilMs: number } | undefined;
  const inTurn = turns(transfersMax);
  const routes: ValueRoutes = {
    async hasStore(options) {
      if (known !== undefined && clock.now() < known.untilMs) return known.hasStore;
      const hasStore = await askForStore(transport, options);
      known = { hasStore, untilMs: clock.now() + askAgainMs[hasStore ? "yes" : "no"] };
      return hasStore;
    },
    async upload(body, sha256, options) {
      const call = { path: `/value/${sha256}`, query: { namespace }, body, waitMs: body.length / bytesPerMs };
      const response = await inTurn(() => transport.send({ ...options, ...call, method: "PUT" })).catch(aboutUpload);
      return (JSON.parse(response.text) as ValueKeyOut).Key;
    },
    download: (reference, options) => inTurn(() => download(transport, reference, options)),
  };
  return new ValueStore(routes, () => clock.now());
}

/** Runs at most `count` calls at once, in the order of their arrival. */
function turns(count: number): <T>(call: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let free = count;
  return async (call) => {
    if (free > 0) free--;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await call();
    } finally {
      const next = waiting.shift();
      if (next) next();
      else free++;
    }
  };
}

async function askForStore(transport: Transport, options: TransferOptions): Promise<boolean> {
  const { text } = await transport.send({ ...options, method: "GET", path: "/value" });
  return (JSON.parse(text) as ValueStoreOut).HasStore;
}

function aboutUpload(error: unknown): never {
  if (!isSlctError(error) || error.status !== 413) throw error;
  const byProxy =
    "a proxy refuses its upload with 413. Raise its limit for /value, such as client_max_body_size of nginx";
  const message = error.code === "too_large" ? error.message : byProxy;
  throw new SlctError("too_large", message, { status: 413, details: { reason: "value_store" }, cause: error });
}

async function download(
  transport: Transport,
  { $slct: key, bytes }: Pick<Reference, "$slct" | "bytes">,
  options: TransferOptions,
): Promise<Uint8Array> {
  for (let tries = 1; ; tries++) {
    const late = new AbortController();
    const signal = AbortSignal.any([late.signal, ...(options.signal ? [options.signal] : [])]);
    const response = await transport.open({ ...options, method: "GET", path: `/value/${key}`, signal }).catch(aboutKey);
    const cancel = transport.clock.after(bodyMsMin + bytes / bytesPerMs, () => late.abort());
    try {
      return new Uint8Array(await response.arrayBuffer());
    } catch (cause) {
      options.signal?.throwIfAborted();
      const error = new SlctError("unreachable", `the download of the large value ${key} broke off`, { cause });
      if (tries >= downloadsMax && options.timeoutMs !== Infinity) throw error;
      options.onRetry?.(error);
    } finally {
      cancel();
      // This removes the listener of the transport. With it, Node.js would keep the signal forever.
      late.abort();
    }
  }
}

/** A missing value must not be `not_found`, because callers read that code as a run that is gone. */
function aboutKey(error: unknown): never {
  if (!isSlctError(error, "not_found")) throw error;
  throw new SlctError("bad_answer", `a large value is missing. ${error.message}`, { cause: error });
}

export type LargeValueCalls = ReturnType<typeof largeValueCalls>;

export function largeValueCalls(store: ValueStore, codecs: Codecs) {
  return {
    /**
     * Reads a value that `run.get`, `getTimeline` or `getState` shows as a reference, because it is large. Any other
     * value is returned as it is.
     * @throws SlctError `bad_answer` if the store lacks it or has damaged it, or if its codec is missing
     * @see docs/sdk/values.md#large-values
     */
    async getValue<T = Json>(shown: Json | undefined, options: CallOptions = {}): Promise<T> {
      const stored = isReference(shown) ? await store.get(shown, { codecs, options }) : shown;
      const value = isReference(shown) && !hasEncodedContent(shown) ? stored : await decodeValues(codecs, stored);
      return (value === undefined ? undefined : restore({ value })) as T;
    },
  };
}
