/**
 * Streams between nodes: one node asks with a GET at the other's peer port. Each stream has a connection of its own, so
 * it neither waits for the links nor delays them. The sender waits for a slow reader (backpressure).
 */
import { request, type IncomingMessage, type ServerResponse } from "node:http";
import { PassThrough, pipeline as pipe, Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { Dialer } from "./dialer.ts";

/** The longest silence, in both directions: until the other side responds, and between two pieces. */
const idleMs = 10_000;
/** Size of the receive buffer. With a smaller one, a busy node would read only a few kilobytes per turn of its event loop. */
const arrivedBytesMax = 1024 * 1024;

/** `gone`: the other node has no such stream, so a retry would fail too. */
export class PullError extends Error {
  override readonly name = "PullError";
  readonly gone: boolean;

  constructor(message: string, gone: boolean) {
    super(message);
    this.gone = gone;
  }
}

export interface Pull {
  readonly dialer: Dialer;
  /** `host:port` */
  readonly address: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/** @throws PullError when the other node refuses, and any error of the connection, also when it ends too early */
export async function* pull(options: Pull): AsyncGenerator<Uint8Array> {
  const response = await ask(options);
  if (response.statusCode !== 200) {
    response.destroy();
    throw new PullError(`refused with ${response.statusCode}`, response.statusCode === 404);
  }
  // The loop below throws the error of the connection.
  const arrived = pipe(response, new PassThrough({ highWaterMark: arrivedBytesMax }), () => undefined);
  for await (const piece of arrived) yield piece as Buffer;
}

function ask({ dialer, address, path, headers, signal }: Pull): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const asked = request({ ...dialer.to(address), method: "GET", path, headers, signal });
    asked.setTimeout(idleMs, () => asked.destroy(new PullError("nothing came for too long", false)));
    asked.once("error", reject);
    asked.once("response", (response) => {
      // From here on, errors belong to the response.
      asked.on("error", (error) => response.destroy(error));
      resolve(response);
    });
    asked.end();
  });
}

/** Resolves when the stream is sent or has broken off. In both cases the other side sees its connection end. */
export async function serve(response: ServerResponse, source: AsyncIterable<Uint8Array>): Promise<void> {
  response.writeHead(200, { connection: "close", "content-type": "application/octet-stream" });
  response.setTimeout(idleMs, () => response.destroy());
  await pipeline(Readable.from(source, { objectMode: false }), response).catch(() => undefined);
}
