/**
 * Makes one callback: one POST and one response, within limits of time and size.
 *
 * It follows no redirects, uses no proxies and decompresses nothing. Each call checks the address that it connects to
 * (guard.ts). An error becomes a result with a text from failure.ts, so that the owner of the state learns nothing
 * about the network of the service.
 */
import { Agent as HttpAgent, request as httpRequest, type ClientRequest, type IncomingMessage } from "node:http";
import { Agent as HttpsAgent, request as httpsRequest } from "node:https";
import { isIP, type LookupFunction, type Socket } from "node:net";
import { SlctError } from "../../protocol/errors.ts";
import type { Resolve } from "./dns.ts";
import { bareHost, hostOf, type Allow } from "../../protocol/addresses.ts";
import { checkCallbackUrl, checkResolved } from "./guard.ts";
import { failureOf, readRetryAfter } from "./failure.ts";

export type CallResult =
  /** 200 or 201 with a body. */
  | { readonly kind: "state"; readonly body: Buffer }
  /** 202 or 204: the receiver commits the state itself, later. */
  | { readonly kind: "accepted" }
  /** 410: the receiver is gone for good. */
  | { readonly kind: "gone" }
  /**
   * `unreachable` means that there was no connection. `isStale` means that a connection from an earlier call broke
   * before the response. The receiver may have closed it and know nothing of this call, or it may have done its work.
   */
  | {
      readonly kind: "failed";
      readonly error: string;
      readonly unreachable: boolean;
      readonly isStale?: true;
      readonly retryAfterMs?: number;
    };

export interface CallerOptions {
  readonly allow: Allow;
  readonly resolve: Resolve;
  /** The time from the start of the call to the last byte of the response. */
  readonly timeoutMs: number;
  readonly responseBytesMax: number;
  /** Connections to one host. */
  readonly socketsPerHost: number;
  readonly now: () => number;
  /** The longest time until the connection is open. */
  readonly connectMs?: number;
  /** The longest time between two pieces of the response. */
  readonly idleMs?: number;
}

export interface Call {
  readonly uri: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  readonly signal: AbortSignal;
}

const defaultConnectMs = 5000;
const defaultIdleMs = 5000;
/** The pause after 429 without `Retry-After`. */
const busyMs = 1000;
/** An unused connection is closed after this time. */
const keepMs = 4000;
const headerBytesMax = 16 * 1024;

export class Caller {
  readonly #options: CallerOptions;
  readonly #http: HttpAgent;
  readonly #https: HttpsAgent;
  readonly #lookup: LookupFunction;

  constructor(options: CallerOptions) {
    this.#options = options;
    const agent = { keepAlive: true, maxSockets: options.socketsPerHost, maxFreeSockets: 2, timeout: keepMs };
    this.#lookup = createLookup(options);
    this.#http = new HttpAgent(agent);
    this.#https = new HttpsAgent(agent);
  }

  /** Makes the call. A failure becomes a result, so the promise never rejects. */
  call(call: Call): Promise<CallResult> {
    let url: URL;
    try {
      url = checkCallbackUrl(call.uri, this.#options.allow);
    } catch (error) {
      if (!(error instanceof SlctError)) throw error;
      return Promise.resolve({ kind: "failed", error: `${error.code}: ${error.message}`, unreachable: false });
    }
    return new Promise((resolve) => {
      const request = this.#request(url, call);
      const onAbort = () => open.fail("ESHUTDOWN");
      const open = new OpenCall(request, url, this.#options, (result) => {
        call.signal.removeEventListener("abort", onAbort);
        resolve(result);
      });
      call.signal.addEventListener("abort", onAbort, { once: true });
      if (call.signal.aborted) onAbort();
      else open.start(call.body);
    });
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
  }

  #request(url: URL, { headers, body }: Call): ClientRequest {
    const options = {
      method: "POST",
      maxHeaderSize: headerBytesMax,
      lookup: this.#lookup,
      // If a host has several addresses, Node would give each but the last only 250 ms.
      autoSelectFamilyAttemptTimeout: Math.ceil((this.#options.connectMs ?? defaultConnectMs) / 2),
      headers: {
        ...headers,
        "content-type": "application/json",
        "content-length": body.length,
        accept: "application/json",
        "accept-encoding": "identity",
        "user-agent": "slct",
      },
    };
    return url.protocol === "https:"
      ? httpsRequest(url, { ...options, agent: this.#https })
      : httpRequest(url, { ...options, agent: this.#http });
  }
}

/** One request until its result. The first result counts, and ends everything else. */
class OpenCall {
  readonly #request: ClientRequest;
  readonly #url: URL;
  readonly #options: CallerOptions;
  readonly #done: (result: CallResult) => void;
  readonly #deadline: NodeJS.Timeout;
  readonly #connecting: NodeJS.Timeout;
  #response: IncomingMessage | undefined;
  #isConnected = false;
  #over = false;

  constructor(request: ClientRequest, url: URL, options: CallerOptions, done: (result: CallResult) => void) {
    this.#request = request;
    this.#url = url;
    this.#options = options;
    this.#done = done;
    this.#deadline = setTimeout(() => this.fail("EDEADLINE"), options.timeoutMs);
    this.#connecting = setTimeout(() => this.fail("ECONNECT"), options.connectMs ?? defaultConnectMs);
    request.on("error", (error: NodeJS.ErrnoException) => {
      const isStale = request.reusedSocket && this.#response === undefined;
      this.#failWith(error, isStale && (error.code === "ECONNRESET" || error.code === "EPIPE"));
    });
    request.on("close", () => {
      if (this.#response === undefined) this.fail("ECONNRESET");
    });
  }

  start(body: Buffer): void {
    this.#request.on("response", (response) => this.#onResponse(response));
    this.#request.on("socket", (socket) => this.#onSocket(socket, body));
  }

  fail(code: string): void {
    this.#failWith(Object.assign(new Error(code), { code }));
  }

  /** Checks the address of the connection before it sends anything. */
  #onSocket(socket: Socket, body: Buffer): void {
    const url = this.#url;
    const send = () => {
      if (this.#over) return;
      clearTimeout(this.#connecting);
      this.#isConnected = true;
      try {
        if (!this.#request.reusedSocket) checkResolved(hostOf(url), [socket.remoteAddress ?? ""], this.#options.allow);
      } catch (error) {
        return this.#failWith(error);
      }
      this.#request.end(body);
    };
    if (!socket.connecting && this.#request.reusedSocket) send();
    else socket.once(url.protocol === "https:" ? "secureConnect" : "connect", send);
  }

  #onResponse(response: IncomingMessage): void {
    this.#response = response;
    const status = response.statusCode ?? 0;
    if (status === 200 || status === 201) return this.#read(response);
    if (status === 202 || status === 204) return this.#finish({ kind: "accepted" });
    if (status === 410) return this.#finish({ kind: "gone" });
    const asked = readRetryAfter(response.headers["retry-after"], this.#options.now());
    const retryAfterMs = asked ?? (status === 429 ? busyMs : undefined);
    this.#finish({
      kind: "failed",
      error: status >= 300 && status < 400 ? `answered ${status}: redirects are not followed` : `answered ${status}`,
      unreachable: false,
      ...(retryAfterMs !== undefined && { retryAfterMs }),
    });
  }

  #read(response: IncomingMessage): void {
    const { responseBytesMax, idleMs = defaultIdleMs } = this.#options;
    const encoding = response.headers["content-encoding"] ?? "identity";
    if (encoding !== "identity") return this.fail("EENCODING");
    if (Number(response.headers["content-length"] ?? 0) > responseBytesMax) return this.fail("ETOOLARGE");
    const idle = setTimeout(() => this.fail("EIDLE"), idleMs);
    const chunks: Buffer[] = [];
    let bytes = 0;
    response.on("data", (chunk: Buffer) => {
      idle.refresh();
      bytes += chunk.length;
      if (bytes > responseBytesMax) this.fail("ETOOLARGE");
      else chunks.push(chunk);
    });
    response.on("error", (error) => this.#failWith(error));
    response.on("close", () => {
      clearTimeout(idle);
      if (!response.complete) return this.fail("ECONNRESET");
      if (bytes === 0) {
        const error = `answered ${response.statusCode} without a state`;
        return this.#finish({ kind: "failed", error, unreachable: false });
      }
      this.#finish({ kind: "state", body: Buffer.concat(chunks, bytes) });
    });
  }

  #failWith(error: unknown, isStale = false): void {
    const { text, isOfNetwork } = failureOf(error);
    const unreachable = isOfNetwork && !this.#isConnected;
    this.#finish({ kind: "failed", error: text, unreachable, ...(isStale && { isStale }) });
  }

  #finish(result: CallResult): void {
    if (this.#over) return;
    this.#over = true;
    clearTimeout(this.#connecting);
    clearTimeout(this.#deadline);
    // After a response without a body, the connection can be used again. Other bodies are not worth the wait.
    const isShort = this.#response?.headers["content-length"] === "0" || this.#response?.statusCode === 204;
    if (isShort) this.#response?.resume();
    else if (result.kind !== "state") this.#request.destroy();
    this.#done(result);
  }
}

/** Resolves the host of a connection. If one of its addresses is not allowed, it gets none. */
function createLookup({ resolve, allow }: CallerOptions): LookupFunction {
  return (host, options, callback) => {
    resolve(bareHost(host))
      .then((addresses) => {
        checkResolved(host, addresses, allow);
        const found = addresses.map((address) => ({ address, family: isIP(address) }));
        const [first] = found;
        if (options.all) callback(null, found);
        else if (first !== undefined) callback(null, first.address, first.family);
      })
      .catch((error: unknown) => callback(error as NodeJS.ErrnoException, []));
  };
}
