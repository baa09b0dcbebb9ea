/**
 * Finds out through a store whether a cluster still uses it. An idle cluster writes nothing, so its objects do not tell.
 * The asker writes a question, and the leader, which looks for one every few seconds, overwrites it.
 *
 * Format 1 of a question is the JSON `{ format, id, mark?, node? }`. Any other content of the object is a response.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import { StoreError, type ObjectStore } from "../object-store/store.ts";
import type { Time } from "../environment.ts";

/** The cluster and the node that a question is for. A missing field matches all. */
export interface Addressee {
  /** Tells apart clusters of one ID: members/cluster-mark.ts. */
  readonly mark?: string | undefined;
  readonly node?: string | undefined;
}

/** The object in which one cluster is asked. */
export interface Mailbox {
  readonly store: ObjectStore;
  readonly key: string;
  readonly signal: AbortSignal;
}

/** The name of the mailbox, both in the folder of a backup and in that of the large values. */
export const questionName = "question";

const format = 1;
const lookMs = 3000;
/** The asker waits for more than two looks of the leader, so one look may fail. */
const asking = { pauseMs: 500, pausesMax: 14 } as const;

/** Asks, and waits for a response. That takes seven seconds if nobody responds. @throws StoreError */
export async function hasResponse({ store, key, signal }: Mailbox, to: Addressee): Promise<boolean> {
  const question = Buffer.from(JSON.stringify({ format, id: randomUUID(), ...to }));
  await store.put(key, question, { signal });
  try {
    for (let pauses = 0; pauses < asking.pausesMax; pauses++) {
      await pause(asking.pauseMs, undefined, { signal });
      const found = await store.get(key, { signal });
      if (found === undefined || !question.equals(found)) return true;
    }
    return false;
  } finally {
    // A question that stays does no harm, and a node may lack the right to delete.
    await store.delete(key, { signal }).catch(() => undefined);
  }
}

/** Responds to the questions for this cluster. */
export class Presence {
  readonly #mailbox: Mailbox;
  readonly #isForThis: (to: Addressee) => boolean;
  readonly #time: Pick<Time, "nowMs">;
  #look: Promise<void> | undefined;
  #dueMs = -Infinity;

  constructor(mailbox: Mailbox, isForThis: (to: Addressee) => boolean, time: Pick<Time, "nowMs">) {
    this.#mailbox = mailbox;
    this.#isForThis = isForThis;
    this.#time = time;
  }

  get idle(): Promise<void> {
    return this.#look ?? Promise.resolve();
  }

  tick(): void {
    if (this.#look !== undefined || this.#time.nowMs() < this.#dueMs) return;
    this.#dueMs = this.#time.nowMs() + lookMs;
    // Errors are ignored here, because the other users of the store report its failures.
    this.#look = this.#respond()
      .catch(() => undefined)
      .finally(() => (this.#look = undefined));
  }

  async #respond(): Promise<void> {
    const { store, key, signal } = this.#mailbox;
    const question = await this.#read();
    if (question !== undefined && this.#isForThis(question)) await store.put(key, Buffer.from("{}"), { signal });
  }

  async #read(): Promise<Addressee | undefined> {
    const { store, key, signal } = this.#mailbox;
    try {
      const found = await store.get(key, { signal });
      const content = found && (JSON.parse(Buffer.from(found).toString()) as Addressee & { readonly id?: string });
      return content?.id === undefined ? undefined : content;
    } catch (error) {
      // The node cannot read a file that root has written, but it can replace it.
      if (error instanceof StoreError && error.kind === "denied" && store.url.startsWith("file:")) return {};
      throw error;
    }
  }
}
