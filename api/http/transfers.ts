/**
 * The uploads and downloads of large values that are under way: their limits, and the log and metrics of a failing store.
 *
 * A node that stops closes their connections with all others. The store then keeps nothing of an upload, and the client
 * repeats it at another node.
 */
import type { ServerResponse } from "node:http";
import type { Logger } from "pino";
import { SlctError } from "../../protocol/errors.ts";
import type { ApiMetrics } from "../metrics.ts";

export interface TransferLimits {
  /** The transfers of one node at a time. Each keeps a few chunks in memory. */
  readonly transfersMax: number;
  /** The connection is closed when no byte has moved for so long. */
  readonly silenceMsMax: number;
  /** The connection is also closed after this time, even if bytes move. */
  readonly transferMsMax: number;
}

export const defaultTransferLimits: TransferLimits = {
  transfersMax: 128,
  silenceMsMax: 60_000,
  transferMsMax: 900_000,
};

type Direction = "upload" | "download";

export class Transfers {
  readonly #limits: TransferLimits;
  readonly #logger: Logger;
  readonly #metrics: ApiMetrics;
  /** A full store still serves downloads, so each direction fails and recovers by itself. */
  readonly #failing = new Set<Direction>();
  #count = 0;

  constructor(limits: TransferLimits, { logger, metrics }: { readonly logger: Logger; readonly metrics: ApiMetrics }) {
    this.#limits = limits;
    this.#logger = logger;
    this.#metrics = metrics;
  }

  /** @throws SlctError `overloaded`, and what `transfer` throws */
  async run(direction: Direction, res: ServerResponse, transfer: () => Promise<void>): Promise<void> {
    const { transfersMax, silenceMsMax, transferMsMax } = this.#limits;
    if (this.#count >= transfersMax)
      throw new SlctError("overloaded", `This node already transfers ${transfersMax} large values. Try again.`);
    this.#count++;
    res.setTimeout(silenceMsMax, () => res.destroy());
    const timer = setTimeout(() => res.destroy(), transferMsMax);
    try {
      await transfer();
      if (this.#failing.delete(direction))
        this.#logger.info({ event: "values.resumed" }, `${direction}s of large values work again`);
    } catch (error) {
      if (error instanceof SlctError && error.code === "no_store") this.#onFailure(direction, error);
      throw error;
    } finally {
      clearTimeout(timer);
      this.#count--;
    }
  }

  #onFailure(direction: Direction, { message }: SlctError): void {
    this.#metrics.storeFailures.inc({ direction });
    if (!this.#failing.has(direction))
      this.#logger.warn({ event: "values.failed" }, `${direction}s of large values fail. ${message}`);
    this.#failing.add(direction);
  }
}
