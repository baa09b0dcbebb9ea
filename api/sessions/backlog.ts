/**
 * The large bodies on their way to the host. A body is read when there is room for it (backpressure), and the host gets one at a
 * time. Small bodies pass, so a flood of large ones delays them by at most one.
 */
import type { IncomingMessage } from "node:http";
import { SlctError } from "../../protocol/errors.ts";
import { Lane } from "../memory/lane.ts";
import type { ApiLimits } from "../rules.ts";
import { receiveBody } from "../wire/body.ts";

export const smallBytesMax = 64 * 1024;
/** Large bodies in memory, of all sessions together. */
const bodiesMax = 16;

type Send = (body: Uint8Array) => Promise<void>;

export class Backlog {
  readonly #limits: Pick<ApiLimits, "bodyBytesMax">;
  readonly #reading = new Lane(bodiesMax);
  readonly #sending = new Lane(1);

  constructor(limits: Pick<ApiLimits, "bodyBytesMax">) {
    this.#limits = limits;
  }

  /** @throws SlctError if the body is missing or cannot be read */
  pass(req: IncomingMessage, send: Send): Promise<void> {
    const read = async (): Promise<undefined> => void (await this.send(await neededBytesOf(req, this.#limits), send));
    return Number(req.headers["content-length"] ?? Infinity) <= smallBytesMax ? read() : this.#reading.run(read);
  }

  /** For a body that has been read already. */
  send(body: Uint8Array, send: Send): Promise<void> {
    return body.length <= smallBytesMax
      ? send(body)
      : this.#sending.run<undefined>(() => send(body).then(() => undefined));
  }
}

export async function neededBytesOf(req: IncomingMessage, limits: Pick<ApiLimits, "bodyBytesMax">): Promise<Buffer> {
  // A destroyed request emits no further event, so reading its body would wait for ever.
  if (req.destroyed) throw new SlctError("bad_request", "The body ended before its end.");
  return needed(await receiveBody(req, limits));
}

export function needed(body: Buffer | undefined): Buffer {
  if (body === undefined) throw new SlctError("bad_json", "This request needs a body.");
  return body;
}
