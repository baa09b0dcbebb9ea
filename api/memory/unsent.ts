/**
 * Counts the large responses that clients have not read yet. Clients that get the same bytes count once.
 */
import type { ServerResponse } from "node:http";
import { SlctError } from "../../protocol/errors.ts";

/** The kernel takes a smaller response at once. */
export const largeBytesMin = 64 * 1024;

export class Unsent {
  /** A connection is closed if its client reads nothing for so long. */
  readonly idleMsMax: number;
  readonly #bytesMax: number;
  /** How many clients wait for each body. */
  readonly #readers = new Map<Buffer, number>();
  #bytes = 0;

  constructor({ bytesMax, idleMsMax }: { readonly bytesMax: number; readonly idleMsMax: number }) {
    this.#bytesMax = bytesMax;
    this.idleMsMax = idleMsMax;
  }

  /**
   * Refuses a large response while too many are unsent. Use it only if the client can ask again.
   * @throws SlctError `overloaded`
   */
  check(body: Buffer | string): void {
    if (body.length < largeBytesMin || this.#bytes < this.#bytesMax || this.#readers.has(body as Buffer)) return;
    throw new SlctError("overloaded", "Clients of this node have too many large responses to read. Ask again.");
  }

  /** Counts a body until `res` is closed or has the event `until`. */
  add(res: ServerResponse, body: Buffer, until: "finish" | "drain"): void {
    if (body.length < largeBytesMin || res.destroyed) return;
    const release = this.hold(body);
    const close = () => void res.destroy();
    const end = () => {
      res.off(until, end).off("close", end).off("timeout", close);
      // After a whole response, the server sets the timeout of the idle connection itself.
      if (until === "drain") res.setTimeout(0);
      release();
    };
    res.once(until, end).once("close", end).setTimeout(this.idleMsMax, close);
  }

  /** Counts a body until the returned function is called. */
  hold(body: Buffer): () => void {
    this.#count(body, 1);
    return () => this.#count(body, -1);
  }

  #count(body: Buffer, change: 1 | -1): void {
    const before = this.#readers.get(body) ?? 0;
    if (before + change > 0) this.#readers.set(body, before + change);
    else this.#readers.delete(body);
    if (before === 0 || before + change === 0) this.#bytes += change * body.length;
  }
}
