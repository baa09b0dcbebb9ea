/**
 * What a client takes from Node.js. Modules are asked for at run time, so that the SDK loads without them.
 */
import type { Fetch } from "./exchange.ts";

const { process: program, navigator } = globalThis as {
  process?: Partial<typeof globalThis.process>;
  navigator?: { userAgent?: string };
};

/** Other runtimes imitate some modules of Node.js, but only their `fetch` is reliable. */
export const isNode =
  program?.versions?.node !== undefined &&
  program.getBuiltinModule !== undefined &&
  (navigator?.userAgent ?? "Node.js").startsWith("Node.js");

let direct: Fetch | undefined;

/** Reaches an embedded node. A proxy could not reach this machine's loopback address, and must not see the token. */
export const directFetch: Fetch = (url, init) => {
  direct ??= fetchThrough(new (process.getBuiltinModule("node:http").Agent)({ keepAlive: true, timeout: 5000 }));
  return direct(url, init);
};

const bodiless: ReadonlySet<number> = new Set([204, 304]);

/**
 * A `fetch` for `http:` that uses only this agent, and so no proxy and no dispatcher of the program.
 * @param agent an `Agent` of `node:http`
 * @internal
 */
export function fetchThrough(agent: object, onRequest?: (outgoing: NodeJS.EventEmitter) => void): Fetch {
  const { request } = process.getBuiltinModule("node:http");
  const { Readable } = process.getBuiltinModule("node:stream");
  return (url, { method = "GET", headers: given, body, signal }) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const headers = Object.fromEntries(new Headers(given));
      const { hostname, port, pathname, search } = new URL(url);
      const place = { hostname, port, path: pathname + search };
      const outgoing = request(
        { ...place, agent: agent as never, method, headers, ...(signal && { signal }) },
        (incoming) => {
          const status = incoming.statusCode ?? 500;
          const list = Object.entries(incoming.headers).map(([name, value]): [string, string] => [name, String(value)]);
          if (bodiless.has(status)) incoming.resume();
          const stream = bodiless.has(status) ? null : (Readable.toWeb(incoming) as ReadableStream<Uint8Array>);
          resolve(new Response(stream, { status, headers: list }));
        },
      );
      onRequest?.(outgoing);
      outgoing.on("error", (cause) =>
        reject(signal?.aborted ? (signal.reason as Error) : new TypeError("fetch failed", { cause })),
      );
      outgoing.end(body as string | Uint8Array | undefined);
    });
}
