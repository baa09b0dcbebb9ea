/**
 * A `fetch` that calls an HTTP server in the same process, without a port.
 *
 * Requests go through pairs of streams, which Node's HTTP server accepts as connections. So the server parses, limits
 * and responds as in production.
 */
import { Agent, type Server } from "node:http";
import { duplexPair, type Duplex } from "node:stream";
import type { Fetch } from "../../sdk/client/http/exchange.ts";
import { fetchThrough } from "../../sdk/client/http/node-http.ts";

export interface MemoryFetch {
  readonly fetch: Fetch;
  /** Number of requests whose response is not complete. */
  readonly active: number;
  close(): void;
}

export function memoryFetch(server: Server): MemoryFetch {
  const agent = Object.assign(new Agent({ keepAlive: true }), { createConnection: () => connectTo(server) });
  let active = 0;

  return {
    fetch: fetchThrough(agent, (outgoing) => {
      active += 1;
      outgoing.once("close", () => (active -= 1));
    }),
    get active() {
      return active;
    },
    close: () => agent.destroy(),
  };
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
