/**
 * What the workers of activities are busy with, so that virtual time waits for them. Only their requests tell it.
 */
import type { TaskOut } from "../../../protocol/http/runs.js";

export class Pollers {
  /** By worker: the paths that it is about to poll again, and the locks of its tasks. */
  readonly #busy = new Map<string, Set<string>>();

  get running(): number {
    return [...this.#busy.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** A poll has arrived. */
  polls(worker: string, path: string): void {
    this.#busy.get(worker)?.delete(path);
  }

  /** A poll has got its response. The worker's next one may bring more. */
  got(worker: string, path: string, tasks: readonly Pick<TaskOut, "Lock">[]): void {
    this.#busy.set(worker, new Set([...(this.#busy.get(worker) ?? []), path, ...tasks.map(({ Lock }) => Lock)]));
  }

  /** The task has ended, or its lease is lost. */
  ended(worker: string, lock: string): void {
    this.#busy.get(worker)?.delete(lock);
  }

  forget(worker: string): void {
    this.#busy.delete(worker);
  }
}
