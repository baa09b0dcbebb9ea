/**
 * Applies entries to a store that no node runs on, and saves the result as a backup. A rescue takes the entries from
 * the log of a stopped node, and a restore from a continuous backup.
 */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Entry } from "../../raft/types.ts";
import { VersionedMachine } from "../machine.ts";
import { Applier } from "../applier.ts";
import { logTimeOf } from "../assemble.ts";
import type { Point, Records } from "../backup/download.ts";
import type { StateMark } from "../links.ts";
import { writeArchive } from "../snapshots/archive.ts";
import { snapshotHeader } from "../snapshots/snapshots.ts";
import type { LevelStore } from "../store/level-store.ts";
import { loadIndexes } from "../store/load-indexes.ts";

/** After so many entries the store gets a turn to write its changes. */
const turnEntries = 256;

export class Replay implements Records {
  readonly #store: LevelStore;
  readonly #applier: Applier;

  static async open(store: LevelStore): Promise<Replay> {
    const machine = new VersionedMachine(store);
    await loadIndexes(store, machine);
    return new Replay(store, new Applier({ store, machine, nowMs: logTimeOf(store) }));
  }

  private constructor(store: LevelStore, applier: Applier) {
    this.#store = store;
    this.#applier = applier;
  }

  get point(): Point {
    return { index: this.#store.appliedIndex, timeMs: this.#applier.nowMs };
  }

  stateHash(): Promise<StateMark> {
    return this.#store.stateHash();
  }

  /** @param entries the next ones of the log */
  async apply(entries: readonly Entry[]): Promise<void> {
    for (const entry of entries) {
      this.#applier.apply(entry);
      if (this.#store.congested) await this.#store.flush();
      else if (entry.index % turnEntries === 0) await nextTurn();
    }
  }
}

export async function saveArchive(
  store: LevelStore,
  file: string,
  cluster: Parameters<typeof snapshotHeader>[1],
): Promise<void> {
  const view = await store.readView();
  try {
    await pipeline(
      writeArchive(view, snapshotHeader(view, cluster)),
      createWriteStream(file, { mode: 0o600, flush: true }),
    );
  } finally {
    await view.close();
  }
}
