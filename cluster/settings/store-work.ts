/**
 * Keeps a room that works on the stores, such as the backup, in step with the settings. After a change it closes the
 * room, and then builds the next one.
 */
import type { Stores } from "./stores.ts";

interface Room {
  tick(): void;
  close(): Promise<void>;
}

export class StoreWork<T extends Room> {
  readonly #storesNow: () => Stores | undefined;
  readonly #build: (stores: Stores) => T | undefined;
  #stores: Stores | undefined;
  #room: T | undefined;
  #closing: Promise<void> | undefined;
  #isClosed = false;

  /** @param build returns undefined if these stores give the room no work */
  constructor(storesNow: () => Stores | undefined, build: (stores: Stores) => T | undefined) {
    this.#storesNow = storesNow;
    this.#build = build;
  }

  get room(): T | undefined {
    return this.#room;
  }

  tick(): void {
    this.#follow();
    if (this.#closing === undefined && !this.#isClosed) this.#room?.tick();
  }

  /** Resolves with the room of the present settings. */
  async current(): Promise<T | undefined> {
    this.#follow();
    await this.#closing;
    return this.#room;
  }

  async close(): Promise<void> {
    if (this.#closing !== undefined) await this.#closing;
    this.#isClosed = true;
    await this.#room?.close();
  }

  #follow(): void {
    if (this.#isClosed || this.#closing !== undefined || this.#storesNow() === this.#stores) return;
    if (this.#room === undefined) return this.#replace();
    this.#closing = this.#room.close().then(() => {
      this.#closing = undefined;
      this.#replace();
    });
  }

  #replace(): void {
    this.#stores = this.#storesNow();
    this.#room = this.#stores && this.#build(this.#stores);
  }
}
