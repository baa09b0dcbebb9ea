/**
 * Lists workers and queues. select/inspect/workers.ts remembers the workers; this file adds what the records say, and counts
 * the runs of each type with the search index.
 */
import type { QueueOut, QueuesOut, WorkerOut, WorkersOut } from "../../protocol/runs.js";
import type { Reader } from "../../select/inspect/reader.js";
import { sinceOf } from "../../select/inspect/state.js";
import { typeFor, type Workers } from "../../select/inspect/workers.js";
import { keys } from "../../select/keys.js";
import type { Demand } from "../../select/types.js";
import { scan } from "./scan.js";
import { countTypes, search, type Readable } from "./search.js";

/** Workers or queues in one answer. */
export const listedMax = 1000;

/** Which names an answer is about. */
export interface Scope {
  readonly reader: Reader;
  readonly prefix: string;
  readonly nowMs: number;
}

export class Roster {
  readonly #memory: Workers;
  readonly #store: Readable;
  #isLoaded = false;

  constructor(store: Readable, memory: Workers) {
    this.#store = store;
    this.#memory = memory;
  }

  async workers(scope: Scope): Promise<WorkersOut> {
    const workers = await this.list(scope);
    return { Workers: workers.slice(0, listedMax), ...this.#known(scope, workers.length <= listedMax) };
  }

  async queues(scope: Scope): Promise<QueuesOut> {
    const { reader, prefix } = scope;
    const polled = new Map<string, number>();
    for (const { Active, Types } of await this.list(scope))
      for (const { Type } of Types) polled.set(Type, (polled.get(Type) ?? 0) + Number(Active));
    const queues = new Map<string, Omit<QueueOut, "Workers">>();
    const { types, cursor } = await countTypes(this.#store, { prefix });
    for (const { scope: type, pending: Pending, running: Running, oldest } of types) {
      if (!reader.sees(type)) continue;
      const [Type, state] = [typeFor(type), oldest === undefined ? undefined : reader.state(oldest)];
      const since = state?.status === "pending" && { OldestPendingAt: sinceOf(reader, state) };
      queues.set(Type, { Type, Pending, ...since, Running });
    }
    const wide = [...polled].filter(([Type]) => Type.endsWith("*"));
    for (const [Type, count] of polled)
      if (count > 0 && !Type.endsWith("*") && !queues.has(Type)) queues.set(Type, { Type, Pending: 0, Running: 0 });
    const Queues = [...queues.values()].sort((a, b) => (a.Type < b.Type ? -1 : 1)).slice(0, listedMax);
    const workersOf = (type: string) =>
      wide.reduce((sum, [one, n]) => sum + (type.startsWith(one.slice(0, -1)) ? n : 0), polled.get(type) ?? 0);
    return {
      Queues: Queues.map((queue) => ({ ...queue, Workers: workersOf(queue.Type) })),
      ...this.#known(scope, cursor === undefined && queues.size <= listedMax),
    };
  }

  #known({ nowMs }: Scope, isWhole: boolean): Pick<WorkersOut, "KnownSince" | "Complete"> {
    return { KnownSince: Math.floor(this.#memory.sinceMs), Complete: isWhole && this.#memory.isComplete(nowMs) };
  }

  /** All of them, the active ones first. */
  async list({ reader, prefix, nowMs }: Scope): Promise<WorkerOut[]> {
    if (!this.#isLoaded) await this.#load(nowMs);
    return this.#memory.list(nowMs, {
      sees: (name) => reader.sees(name),
      isAsked: (name) => name.startsWith(prefix) || prefix.startsWith(name),
    });
  }

  /** The log that a node applies after its start has neither the polls nor the leases that began earlier. */
  async #load(nowMs: number): Promise<void> {
    const all = { prefix: "", limit: Infinity };
    await scan(this.#store, keys.demands, all, (_, key) => {
      const demand = this.#store.get(key) as Demand | undefined;
      if (demand) this.#memory.addParked(demand, nowMs);
      return { id: key, full: false };
    });
    await search(this.#store, { ...all, status: "running" }, (state) => (this.#memory.addRunning(state, nowMs), false));
    this.#isLoaded = true;
  }
}
