/**
 * Counts the workers that have just taken runs under a prefix, so that a poll can leave them their share of a burst.
 *
 * The first runs of a burst end all polls that wait. Without a share, the first worker to poll again would get the
 * rest.
 */
import type { Time } from "../environment.ts";

/** A worker counts for one or two of these periods. */
const periodMs = 1000;
/** The most prefixes, and the most workers of each, that count. */
const countedMax = 1000;

type Workers = Map<string, Set<string | undefined>>;

export class Pollers {
  readonly #time: Time;
  #sinceMs = -Infinity;
  /** The workers of this period and of the one before. */
  #recent: Workers = new Map();
  /** The workers of this period. */
  #newest: Workers = new Map();

  constructor(time: Time) {
    this.#time = time;
  }

  /** @returns the number of workers under this prefix, including this one */
  add(prefix: string, worker: string | undefined): number {
    const nowMs = this.#time.nowMs();
    if (nowMs - this.#sinceMs >= periodMs) {
      this.#recent = nowMs - this.#sinceMs < 2 * periodMs ? this.#newest : (new Map() as Workers);
      this.#newest = new Map();
      this.#sinceMs = nowMs;
    }
    addTo(this.#newest, prefix, worker);
    return addTo(this.#recent, prefix, worker);
  }
}

function addTo(all: Workers, prefix: string, worker: string | undefined): number {
  const workers = all.get(prefix) ?? new Set();
  if (all.size < countedMax) all.set(prefix, workers);
  if (workers.size < countedMax) workers.add(worker);
  return workers.size;
}
