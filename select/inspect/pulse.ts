/**
 * A heartbeat of a worker. Clients choose the names of their workers, so two teams can have the same one. A lease has only the name.
 * So a pulse counts for the leases and polls of its name that its token may write.
 */

export interface Pulse {
  readonly worker: string;
  /** Its token may write states that begin with one of these. */
  readonly prefixes: readonly string[];
}

/** Equal for the pulses of one worker. */
export function senderOf({ worker, prefixes }: Pulse): string {
  return JSON.stringify([worker, prefixes]);
}

/** @param name the ID of a state, or the prefix of a poll */
export function covers({ prefixes }: Pulse, name: string): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix));
}

/** The last thing that is known of each sender, by the name of its worker. */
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
