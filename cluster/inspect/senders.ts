/** A map whose key is the sender of a pulse, and that also finds all senders with one name of a worker. */
import { senderOf, type Pulse } from "../../protocol/worker-heartbeat.js";

export class BySender<T extends { readonly pulse: Pulse }> {
  readonly #byWorker = new Map<string, readonly T[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** One for each set of prefixes. */
  named(worker: string): readonly T[] {
    return this.#byWorker.get(worker) ?? [];
  }

  get(pulse: Pulse): T | undefined {
    return this.named(pulse.worker).find((one) => senderOf(one.pulse) === senderOf(pulse));
  }

  set(value: T): void {
    this.delete(this.get(value.pulse));
    this.#byWorker.set(value.pulse.worker, [...this.named(value.pulse.worker), value]);
    this.#size += 1;
  }

  /** Does nothing if the value has been replaced. */
  delete(value: T | undefined): void {
    if (value === undefined) return;
    const { worker } = value.pulse;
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
