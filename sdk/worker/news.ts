/**
 * Looks for results that come to a state while its steps run.
 */
import type { ResultOut, StateOut } from "../../protocol/answers.js";
import type { Client } from "../client.js";
import { sleep, type Clock } from "../client/clock.js";
import { isSlctError } from "../values/errors.js";
import type { Reports } from "./reports.js";
import { unlessRefused } from "./waits.js";

export interface NewsOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly reports: Reports;
  /** How long steps run before the worker looks for new results, ms. */
  readonly newsAfterMs: number;
}

/** The longest wait of one request for news, ms. */
const lookMs = 30_000;

export class News {
  readonly #id: string;
  readonly #options: NewsOptions;
  /** Selects whose results were passed on to the process. Its code may not have them yet. */
  #told: ReadonlySet<string>;
  #version: number;
  /** The state has changed by something else than a checkpoint, perhaps by a result. */
  #isChanged = false;

  constructor({ ID, Results, Version }: StateOut, options: NewsOptions) {
    this.#id = ID;
    this.#options = options;
    this.#told = new Set(Results.map(({ Select }) => Select));
    this.#version = Version;
  }

  onCheckpoint(version: number): void {
    this.#isChanged ||= version !== this.#version + 1;
    this.#version = version;
  }

  async next(signal: AbortSignal, oldest: () => number | undefined): Promise<readonly ResultOut[]> {
    const { client, clock, reports, newsAfterMs } = this.#options;
    for (let pauseMs = newsAfterMs; ;) {
      await sleep(clock, pauseMs, signal);
      const leftMs = (oldest() ?? clock.now()) + newsAfterMs - clock.now();
      pauseMs = leftMs > 0 ? leftMs : newsAfterMs;
      if (leftMs > 0 && !this.#isChanged) continue;
      this.#isChanged = false;
      try {
        // Short steps that follow each other change the state all the time. It is not read for each of them.
        const now = await client.getState(this.#id, { journal: false, signal });
        const news = this.#untold(now);
        if (news.length > 0) return news;
        const changed = await unlessRefused(reports, (onRetry) =>
          client.getState(this.#id, { after: now.Version, wait: lookMs, journal: false, signal, onRetry }),
        );
        const later = changed ? this.#untold(changed) : [];
        if (later.length > 0) return later;
      } catch (error) {
        signal.throwIfAborted();
        // The steps go on without news, as long as the lock can be extended.
        if (isSlctError(error, "not_found")) throw error;
      }
    }
  }

  #untold({ Results }: StateOut): readonly ResultOut[] {
    const news = Results.filter(({ Select }) => !this.#told.has(Select));
    this.#told = new Set(Results.map(({ Select }) => Select));
    return news;
  }
}
