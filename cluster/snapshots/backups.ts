/**
 * The backups that clients take from this node: all records at one applied index, as an archive.
 *
 * A backup reads from a view, so requests do not wait for it, and it goes as fast as the client reads. Meanwhile, the
 * disk cannot free the space of records that are overwritten. Therefore the number and the duration of backups are
 * limited.
 */
import { SlctError } from "../../protocol/errors.ts";
import type { ArchiveHeader } from "./archive-format.ts";
import { writeArchive } from "./archive.ts";
import type { Time } from "../environment.ts";
import type { ReadView, Store } from "../storage.ts";
import type { Backup } from "../node.ts";

export interface BackupsOptions {
  readonly store: Pick<Store, "readView">;
  readonly header: (view: ReadView) => Omit<ArchiveHeader, "index" | "term">;
  readonly time: Pick<Time, "nowMs">;
}

/** Backups at a time. */
export const backupsMax = 2;
/** A backup may take this long. */
export const backupMsMax = 6 * 3_600_000;

export class Backups {
  readonly #options: BackupsOptions;
  readonly #views = new Set<ReadView>();
  #opening = 0;
  #closed = false;

  constructor(options: BackupsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#views.size + this.#opening;
  }

  /**
   * Begins a backup, which holds a view until its `end` is called.
   * @throws SlctError `overloaded`; `no_leader` when the node is shutting down
   */
  async open(): Promise<Backup> {
    if (this.#closed) throw ending();
    if (this.count >= backupsMax)
      throw new SlctError("overloaded", `this node makes ${backupsMax} backups at once; ask another one, or later`);
    this.#opening++;
    const view = await this.#options.store.readView().finally(() => this.#opening--);
    this.#views.add(view);
    try {
      if (this.#closed) throw ending();
      const header = this.#options.header(view);
      const { index, records, hash } = view;
      const { clusterId } = header;
      return { clusterId, index, records, hash, pieces: this.#pieces(view, header), end: () => this.#end(view) };
    } catch (error) {
      await this.#end(view);
      throw error;
    }
  }

  /** Interrupts the running backups. Their archives have no trailer then. */
  close(): void {
    this.#closed = true;
    for (const view of this.#views) void this.#end(view);
  }

  async *#pieces(view: ReadView, header: Omit<ArchiveHeader, "index" | "term">): AsyncGenerator<Buffer> {
    const { time } = this.#options;
    const startedMs = time.nowMs();
    for await (const piece of writeArchive(view, header)) {
      if (!this.#views.has(view)) throw ending();
      if (time.nowMs() - startedMs > backupMsMax) throw new SlctError("timeout", "the backup was taken too slowly");
      yield piece;
    }
  }

  async #end(view: ReadView): Promise<void> {
    if (!this.#views.delete(view)) return;
    // The store reports its failures itself.
    await view.close().catch(() => undefined);
  }
}

function ending(): SlctError {
  return new SlctError("no_leader", "this node ends; ask another one");
}
