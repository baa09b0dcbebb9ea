/**
 * Counts the work of all workflows for the metrics. It reads the counts of the search index and one run of each
 * workflow, so its cost does not depend on the number of runs.
 */
import type { WorkerOut } from "../../protocol/http/runs.ts";
import { readHolds } from "../../select/leases/holds.ts";
import { holdOf } from "../../select/leases/pending.ts";
import { problemIn } from "../inspect/problems.ts";
import type { Reader } from "../inspect/reader.ts";
import { sinceOf } from "../inspect/state.ts";
import { WorkTable, type Work } from "../inspect/work.ts";
import { typeFor } from "../inspect/workers.ts";
import { pause, type Time } from "../environment.ts";
import { byType } from "./findings.ts";
import { countAllTypes, type Readable, type TypeCount } from "../reading/search.ts";

/** Counts that are read without a pause: at most six of each type. */
const rowsMax = 300;
/** A scrape waits this long for a count, and then gets the previous one. */
const waitMsMax = 2000;
/** A count is reused for this many times the time that it took, so that counting takes at most 5 % of the time. */
const reuseFactor = 20;
const reuseMsMax = 60_000;

export interface CensusSource {
  readonly store: Readable;
  readonly time: Time;
  readonly newReader: () => Reader;
  /** The time by the clock of the log. */
  readonly nowMs: () => number;
  /** Undefined if the workers are not all known. */
  readonly workers: () => Promise<readonly WorkerOut[] | undefined>;
}

export class Census {
  readonly #source: CensusSource;
  #rows: readonly Work[] = [];
  #reusedUntilMs = -Infinity;
  #counting: Promise<void> | undefined;

  constructor(source: CensusSource) {
    this.#source = source;
  }

  /** Never throws, because the other metrics matter most while the index cannot be read. */
  async read(): Promise<readonly Work[]> {
    const { time } = this.#source;
    if (time.nowMs() >= this.#reusedUntilMs) {
      this.#counting ??= this.#renew().finally(() => (this.#counting = undefined));
      await Promise.race([this.#counting, pause(time, waitMsMax)]);
    }
    return this.#rows;
  }

  async #renew(): Promise<void> {
    const { time } = this.#source;
    const beganMs = time.nowMs();
    this.#rows = await this.#count().catch(() => this.#rows);
    this.#reusedUntilMs = beganMs + Math.min(reuseMsMax, (time.nowMs() - beganMs) * reuseFactor);
  }

  async #count(): Promise<readonly Work[]> {
    const { store, time, newReader, nowMs } = this.#source;
    const workers = await this.#source.workers();
    const offers = workers && byType(workers);
    const wide = [...(offers ?? [])].filter(([type]) => type.endsWith("*"));
    const workersOf = (scope: string) =>
      offers && [
        ...(offers.get(typeFor(scope)) ?? []),
        ...wide.flatMap(([type, some]) => (overlaps(scope, type.slice(0, -1)) ? some : [])),
      ];
    const table = new WorkTable();
    let cursor: string | undefined;
    do {
      const page = await countAllTypes(store, { prefix: "", limit: rowsMax, ...(cursor !== undefined && { cursor }) });
      const reader = newReader();
      const rows: Work[] = [];
      for (const type of page.types) {
        rows.push(workOf(reader, type, { workers: workersOf(type.scope), nowMs: nowMs() }));
        if (reader.endsStep()) await new Promise<void>((resolve) => time.soon(resolve));
      }
      table.add(rows);
      ({ cursor } = page);
    } while (cursor !== undefined);
    return table.rows;
  }
}

function overlaps(scope: string, prefix: string): boolean {
  return scope.startsWith(prefix) || prefix.startsWith(scope);
}

function workOf(
  reader: Reader,
  { oldest, ...counts }: TypeCount,
  { workers, nowMs }: { readonly workers: readonly WorkerOut[] | undefined; readonly nowMs: number },
): Work {
  if (holdOf(readHolds(reader), counts.scope))
    return { ...counts, pending: 0, held: counts.pending, unserved: 0, backlogMs: 0 };
  const state = oldest === undefined ? undefined : reader.state(oldest);
  if (state?.status !== "pending") return { ...counts, held: 0, unserved: 0, backlogMs: 0 };
  const lacksWorker = workers?.length === 0 && !state.callback;
  const code = lacksWorker ? "no_worker" : problemIn(reader, state, workers)?.Code;
  const unserved = Number(code === "no_worker" || code === "no_version");
  return { ...counts, held: 0, unserved, backlogMs: Math.max(0, nowMs - sinceOf(reader, state)) };
}
