/**
 * The store for large values of a test cluster, and who waits for it while it is down.
 */
import { retryAfterSeconds } from "../../api/problem.ts";
import type { ValueStore } from "../../cluster/node.ts";
import { openValueStore } from "../../cluster/values/value-store.ts";
import { openMemory } from "../../cluster/object-store/memory.ts";

const owner = { clusterId: "test", mark: "0".repeat(16) };

export class TestValueStore {
  readonly objects = openMemory();
  readonly values: ValueStore;
  readonly #nowMs: () => number;
  /** When each refused transfer will be repeated, the earliest first. */
  #dueMs: number[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.values = openValueStore({ stores: [this.objects], owner: () => owner, nowMs });
  }

  /** A client pauses before it repeats a transfer. Its run is active, and cannot end until the time moves. */
  get isAwaited(): boolean {
    return this.#dueMs.some((dueMs) => dueMs >= this.#nowMs());
  }

  onResponse(path: string, status: number): void {
    if (!path.startsWith("/value/")) return;
    const nowMs = this.#nowMs();
    this.#dueMs = this.#dueMs.filter((dueMs) => dueMs >= nowMs);
    if (this.#dueMs[0] === nowMs) this.#dueMs.shift();
    if (status === 503) this.#dueMs.push(nowMs + retryAfterSeconds * 1000);
  }
}
