/** A map whose key is the sender of a worker heartbeat, and that also finds all senders with one name of a worker. */
import { senderOf, type WorkerHeartbeat } from "../../protocol/http/worker-heartbeat.ts";

export class BySender<T extends { readonly heartbeat: WorkerHeartbeat }> {
  readonly #byWorker = new Map<string, readonly T[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The senders with this name: one for each set of prefixes. */
  named(worker: string): readonly T[] {
    return this.#byWorker.get(worker) ?? [];
  }

  get(workerHeartbeat: WorkerHeartbeat): T | undefined {
    return this.named(workerHeartbeat.worker).find((one) => senderOf(one.heartbeat) === senderOf(workerHeartbeat));
  }

  set(value: T): void {
    this.delete(this.get(value.heartbeat));
    this.#byWorker.set(value.heartbeat.worker, [...this.named(value.heartbeat.worker), value]);
    this.#size += 1;
  }

  /** Does nothing if the value has been replaced. */
  delete(value: T | undefined): void {
    if (value === undefined) return;
    const { worker } = value.heartbeat;
    const others = this.named(worker).filter((one) => one !== value);
    this.#size -= this.named(worker).length - others.length;
    if (others.length > 0) this.#byWorker.set(worker, others);
    else this.#byWorker.delete(worker);
  }

  values(): T[] {
    return [...this.#byWorker.values()].flat();
  }

  clear(): void {
    this.#byWorker.clear();
    this.#size = 0;
  }
}
