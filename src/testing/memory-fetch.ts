/**
 * A `fetch` that calls an HTTP server in the same process, without a port.
 *
 * Requests go through pairs of streams, which Node's HTTP server accepts as connections. So the server parses, limits
 * and responds as in production.
 */
import { Agent, request, type IncomingMessage, type Server } from "node:http";
import { duplexPair, Readable, type Duplex } from "node:stream";
import type { Fetch } from "../../sdk/client/exchange.js";

export interface MemoryFetch {
  readonly fetch: Fetch;
  /** Number of requests whose response is not complete. */
  readonly active: number;
  close(): void;
}

export function memoryFetch(server: Server): MemoryFetch {
  const agent = Object.assign(new Agent({ keepAlive: true }), { createConnection: () => connectTo(server) });
  let active = 0;

  async function send(input: string, { method = "GET", headers, body, signal }: RequestInit): Promise<Response> {
    signal?.throwIfAborted();
    const { pathname, search } = new URL(input);
    const own = Object.fromEntries(new Headers(headers));
    const outgoing = request({ agent, method, path: pathname + search, headers: own, ...(signal && { signal }) });
    active += 1;
    outgoing.once("close", () => (active -= 1));
    try {
      const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
        outgoing.once("response", resolve).once("error", reject);
        outgoing.end(body as string | Uint8Array | undefined);
      });
      return responseOf(incoming);
    } catch (cause) {
      signal?.throwIfAborted();
      throw new TypeError("fetch failed", { cause });
    }
  }

  return {
    fetch: send,
    get active() {
      return active;
    },
    close: () => agent.destroy(),
  };
}

const bodiless: ReadonlySet<number> = new Set([204, 304]);

function responseOf(incoming: IncomingMessage): Response {
  const { statusCode: status = 500, headers } = incoming;
  const list = Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]);
  if (bodiless.has(status)) incoming.resume();
  const body = bodiless.has(status) ? null : (Readable.toWeb(incoming) as ReadableStream<Uint8Array>);
  return new Response(body, { status, headers: list });
}

function connectTo(server: Server): Duplex {
  const [near, far] = duplexPair();
  Object.assign(near, socketMethods).once("close", () => far.destroy());
  Object.assign(far, socketMethods).once("close", () => near.destroy());
  server.emit("connection", far);
  return near;
}

/** Methods of a socket that `node:http` calls. They have no effect here. */
const socketMethods = { setKeepAlive: self, setNoDelay: self, setTimeout: self, ref: self, unref: self };

function self<T>(this: T): T {
  return this;
}
