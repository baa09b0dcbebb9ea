/**
 * Lists workers and queues. cluster/inspect/workers.ts remembers the workers; this file adds what the records say, and counts
 * the runs of each type with the search index.
 */
import { prefixOf } from "../../protocol/names.ts";
import type { QueueOut, QueuesOut, WorkerOut, WorkersOut } from "../../protocol/http/runs.ts";
import type { Reader } from "../inspect/reader.ts";
import { sinceOf } from "../inspect/state.ts";
import { typeFor, type Workers } from "../inspect/workers.ts";
import { keys } from "../../select/keys.ts";
import type { Demand } from "../../select/types.ts";
import type { Question } from "../node.ts";
import { scan } from "../reading/scan.ts";
import { countTypes, search, type Readable } from "../reading/search.ts";

/** The most workers or queues in one response. */
export const listedMax = 1000;

/** Which names a response is about. */
export interface Scope {
  readonly reader: Reader;
  readonly prefix: string;
  readonly nowMs: number;
}

type Narrowing = Pick<Question, "types" | "visible">;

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

  async queues(scope: Scope, narrowing: Narrowing): Promise<QueuesOut> {
    const { queues, isWhole } = await this.#count(scope.reader, prefixesToCount(scope.prefix, narrowing));
    const polled = new Map<string, number>();
    for (const { Active, Types } of await this.list(scope))
      for (const { Type } of Types) polled.set(Type, (polled.get(Type) ?? 0) + Number(Active));
    const wide = [...polled].filter(([Type]) => Type.endsWith("*"));
    const isAsked = (type: string) => narrowing.types?.includes(type) ?? !type.endsWith("*");
    for (const [Type, count] of polled)
      if (count > 0 && isAsked(Type) && !queues.has(Type)) queues.set(Type, { Type, Pending: 0, Running: 0 });
    const all = [...queues.values()].sort((a, b) => (a.Type < b.Type ? -1 : 1));
    const workersOf = (type: string) =>
      wide.reduce((sum, [one, n]) => sum + (type.startsWith(one.slice(0, -1)) ? n : 0), polled.get(type) ?? 0);
    return {
      Queues: all.slice(0, listedMax).map((queue) => ({ ...queue, Workers: workersOf(queue.Type) })),
      Backlog: all.reduce((sum, { Pending, Running }) => sum + Pending + Running, 0),
      ...this.#known(scope, isWhole && all.length <= listedMax),
    };
  }

  /** The types below these prefixes that have pending or running runs. */
  async #count(reader: Reader, prefixes: readonly string[]) {
    const queues = new Map<string, Omit<QueueOut, "Workers">>();
    let isWhole = true;
    for (const prefix of prefixes) {
      const { types, cursor } = await countTypes(this.#store, { prefix });
      if (cursor !== undefined) isWhole = false;
      for (const { scope: type, pending: Pending, running: Running, oldest } of types) {
        if (!reader.sees(type)) continue;
        const Type = typeFor(type);
        const state = oldest === undefined ? undefined : reader.state(oldest);
        const since = state?.status === "pending" && { OldestPendingAt: sinceOf(reader, state) };
        queues.set(Type, { Type, Pending, ...since, Running });
      }
    }
    return { queues, isWhole };
  }

  #known({ nowMs }: Scope, isWhole: boolean): Pick<WorkersOut, "KnownSince" | "Complete"> {
    return { KnownSince: Math.floor(this.#memory.sinceMs), Complete: isWhole && this.#memory.isComplete(nowMs) };
  }

  /** All workers of the scope, the active ones first. */
  async list({ reader, prefix, nowMs }: Scope): Promise<WorkerOut[]> {
    if (!this.#isLoaded) await this.#load(nowMs);
    return this.#memory.list(nowMs, {
      sees: (name) => reader.sees(name),
      isAsked: (name) => name.startsWith(prefix) || prefix.startsWith(name),
    });
  }

  /**
   * Reads the polls and leases that began before this node started, because the log that it applies does not have them.
   */
  async #load(nowMs: number): Promise<void> {
    const all = { prefix: "", limit: Infinity };
    await scan(this.#store, keys.demands, all, (_, key) => {
      const demand = this.#store.get(key) as Demand | undefined;
      if (demand) this.#memory.addParked(demand, nowMs);
      return { id: key, full: false };
    });
    await search(this.#store, { ...all, status: "running" }, (state) => {
      this.#memory.addRunning(state, nowMs);
      return false;
    });
    this.#isLoaded = true;
  }
}

/** Each prefix gets a page of its own, so that the types of other teams cannot push those of a token out of the count. */
function prefixesToCount(prefix: string, { types, visible = [""] }: Narrowing): string[] {
  if (types !== undefined) return types.map(prefixOf);
  if (visible.some((one) => prefix.startsWith(one))) return [prefix];
  return [...new Set(visible)].filter((one) => one.startsWith(prefix));
}
