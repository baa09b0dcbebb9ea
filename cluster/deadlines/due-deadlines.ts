/**
 * The deadlines that are due. Namespaces take turns, so that the many timers of one do not delay the others. Within a
 * namespace the order is that of time.
 */
import TinyQueue from "tinyqueue";
import { namespaceOf } from "../../protocol/frozen/names.ts";
import type { Deadline } from "../../select/timers/timer.ts";

export interface Armed {
  readonly key: string;
  readonly namespace: string;
}

export function armedOf(key: string, deadline: Deadline): Armed {
  const names: Partial<Record<"state" | "chan" | "pool" | "holder" | "limit", string>> & Deadline = deadline;
  return { key, namespace: namespaceOf(names.state ?? names.chan ?? names.pool ?? names.holder ?? names.limit ?? "") };
}

/** Keys of deadlines are ASCII: their order is that of their UTF-16 units. */
export function compareArmed(a: Armed, b: Armed): number {
  if (a.key < b.key) return -1;
  return a.key > b.key ? 1 : 0;
}

export class DueDeadlines {
  /** The namespace whose turn is next comes first. No queue is empty. */
  readonly #queues = new Map<string, TinyQueue<Armed>>();
  size = 0;

  get next(): Armed | undefined {
    return this.#queues.values().next().value?.peek();
  }

  add(one: Armed): void {
    const queue = this.#queues.get(one.namespace) ?? new TinyQueue([], compareArmed);
    this.#queues.set(one.namespace, queue);
    queue.push(one);
    this.size++;
  }

  take(): Armed | undefined {
    const [namespace, queue] = this.#queues.entries().next().value ?? [];
    if (namespace === undefined || queue === undefined) return undefined;
    const one = queue.pop();
    this.size--;
    this.#queues.delete(namespace);
    if (queue.length > 0) this.#queues.set(namespace, queue);
    return one;
  }
}
