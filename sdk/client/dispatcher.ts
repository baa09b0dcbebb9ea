/**
 * Does what the global `fetch` would do, but with less CPU if that is the `fetch` of Node.js.
 *
 * That `fetch` spends most of its time on web streams, and leaves the network to the global dispatcher of undici. This
 * file asks the same dispatcher, so proxies, certificates and tracers that a program has set up still apply.
 */
import { exchangeBy, isInLines, type HttpResponse, type Exchange, type Sent } from "./exchange.js";

/** Undici keeps version 1 of its interface under this key, even in its later releases. */
const dispatcherKey = Symbol.for("undici.globalDispatcher.1");

interface Dispatcher {
  readonly dispatch: (request: Dispatched, handler: Handler | UpgradeHandler) => void;
}

interface Dispatched extends Omit<Sent, "cutoff"> {
  readonly origin: string;
  readonly path: string;
  readonly upgrade?: string;
}

interface UpgradeHandler extends Pick<Handler, "onConnect" | "onError"> {
  onUpgrade(status: number, raw: Parameters<Handler["onHeaders"]>[1], socket: Socket): void;
}

/** The part of a socket of Node.js that a client needs. */
export interface Socket {
  readonly destroyed: boolean;
  on(event: string, listener: (value: unknown) => void): unknown;
  write(text: string): unknown;
  ref(): unknown;
  unref(): unknown;
  destroy(): unknown;
}

export interface Upgrade {
  readonly socket: Socket;
  readonly headers: ReadonlyMap<string, string>;
}

/** The time for the response to an upgrade. */
const upgradeMsMax = 2000;

interface Handler {
  onConnect(abort: (reason: unknown) => void): void;
  /** `raw` has names and values in turn. Returning false would pause the response. */
  onHeaders(status: number, raw: readonly (Buffer | readonly Buffer[])[]): true;
  onData(chunk: Buffer): true;
  onComplete(): void;
  onError(error: Error): void;
}

interface Received {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
  readonly bytes: Buffer;
}

/** Some gateways refuse requests without the first two of these headers. */
const usualHeaders = { "user-agent": "node", accept: "*/*", "accept-encoding": "gzip" } as const;
/** A proxy that compresses would hold lines back. */
const linesHeaders = { ...usualHeaders, "accept-encoding": "identity" } as const;
/** `fetch` has rules of its own for these headers, so a request with one of them goes through `fetch`. */
const specialHeaders = ["host", "accept-encoding"] as const;
const redirects: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
const utf8 = new TextDecoder();
const byFetch = exchangeBy((url, init) => fetch(url, init));

export const globalExchange: Exchange = async (url, sent) => {
  const dispatcher = globalDispatcher();
  if (dispatcher === undefined || specialHeaders.some((name) => name in sent.headers)) return byFetch(url, sent);
  const received = await dispatch(dispatcher, new URL(url), sent);
  // A redirect has applied nothing, so `fetch` can begin the request again and follow it.
  return redirects.has(received.status) ? byFetch(url, sent) : decoded(received);
};

/**
 * Opens an upgraded connection. Gives undefined if the upgrade is refused, or if the program may want to see each
 * request.
 */
export function upgrade(address: string, protocol: string, own: Sent["headers"]): Promise<Upgrade | undefined> {
  return new Promise<Upgrade | undefined>((resolve) => {
    const dispatcher = globalDispatcher();
    if (dispatcher === undefined || isWatched(dispatcher)) return resolve(undefined);
    const { origin, pathname: path } = new URL(address);
    const headers = Object.assign({}, usualHeaders, own);
    const request = { origin, path, method: "GET", headers, upgrade: protocol, headersTimeout: upgradeMsMax };
    dispatcher.dispatch(request, {
      onConnect: () => undefined,
      onError: () => resolve(undefined),
      onUpgrade: (_status, raw, socket) => resolve({ socket, headers: headersOf(raw) }),
    });
  }).catch(() => undefined);
}

/**
 * Whether the program may want to see each request. Tracers listen to a diagnostics channel. Mocks, proxies and
 * interceptors replace or wrap the dispatcher.
 */
function isWatched(dispatcher: Dispatcher): boolean {
  const { process } = globalThis as { process?: Partial<typeof globalThis.process> };
  const isTraced = process?.getBuiltinModule?.("diagnostics_channel").hasSubscribers("undici:request:create") ?? true;
  const isWrapped = dispatcher.dispatch !== (Object.getPrototypeOf(dispatcher) as Dispatcher).dispatch;
  return isTraced || isWrapped || dispatcher.constructor.name !== "Agent";
}

/** Undefined in other runtimes, and if the program has replaced `fetch`, for example to record requests. */
function globalDispatcher(): Dispatcher | undefined {
  const isOfNode = String(globalThis.fetch).includes("internal/deps/undici");
  // Node.js loads undici, which sets the dispatcher, at the first use of one of its classes.
  return isOfNode && typeof Headers === "function"
    ? (globalThis as { [dispatcherKey]?: Dispatcher })[dispatcherKey]
    : undefined;
}

function dispatch(
  dispatcher: Dispatcher,
  url: URL,
  { method, headers: own, body, cutoff, onLines }: Sent,
): Promise<Received> {
  return new Promise((resolve, reject) => {
    if (cutoff.isCut) throw cutoff.reason;
    let head: Omit<Received, "bytes">;
    let lines: InstanceType<typeof TextDecoder> | undefined;
    const chunks: Buffer[] = [];
    let breakOff: ((reason: unknown) => void) | undefined;
    cutoff.onCut = () => {
      const reason = cutoff.reason as Error;
      reject(reason);
      breakOff?.(reason);
    };
    const headers = Object.assign({}, onLines ? linesHeaders : usualHeaders, own);
    const request = { origin: url.origin, path: url.pathname + url.search, method, body, headers };
    dispatcher.dispatch(request, {
      onConnect(abort) {
        breakOff = abort;
        if (cutoff.isCut) abort(cutoff.reason);
      },
      // Undici also calls this for interim responses, such as 103.
      onHeaders(status, raw) {
        head = { status, headers: headersOf(raw) };
        if (onLines && isInLines(head) && !head.headers.has("content-encoding")) lines = new TextDecoder();
        return true;
      },
      onData(chunk) {
        if (lines) onLines?.(lines.decode(chunk, { stream: true }), head);
        else chunks.push(chunk);
        return true;
      },
      onComplete() {
        cutoff.onCut = undefined;
        resolve({ status: head.status, headers: head.headers, bytes: Buffer.concat(chunks) });
      },
      onError(cause) {
        cutoff.onCut = undefined;
        reject(new TypeError("fetch failed", { cause }));
      },
    });
  });
}

function headersOf(raw: Parameters<Handler["onHeaders"]>[1]): Map<string, string> {
  const headers = new Map<string, string>();
  for (let at = 0; at < raw.length; at += 2) {
    const name = String(raw[at]).toLowerCase();
    const before = headers.get(name);
    const value = String(raw[at + 1]);
    // Repeated headers are joined, as `fetch` does it.
    headers.set(name, before === undefined ? value : `${before}, ${value}`);
  }
  return headers;
}

async function decoded({ status, headers, bytes }: Received): Promise<HttpResponse> {
  const isPacked = bytes.length > 0 && /^(x-)?gzip$/i.test(headers.get("content-encoding") ?? "");
  if (!isPacked) return { status, headers, text: utf8.decode(bytes) };
  const unpacked = new Blob([new Uint8Array(bytes)]).stream().pipeThrough(new DecompressionStream("gzip"));
  return { status, headers, text: await new Response(unpacked).text() };
}
