/**
 * Records in a real directory, with LevelDB and value files.
 *
 * After a crash, the next process gets a copy of the files as they were at that moment. Unlike a power cut, this does not
 * lose writes without a sync. Only simulated records can lose those.
 */
import { mkdirSync, mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Logger } from "pino";
import { readIfThere } from "../../../cluster/disk/directory.ts";
import { armFailpoints, type Site } from "../../../cluster/failpoint.ts";
import { spaceOf } from "../../../cluster/health/disk-space.ts";
import { LevelIncoming } from "../../../cluster/snapshots/incoming.ts";
import { intendInstall, storeName } from "../../../cluster/snapshots/install.ts";
import { openStore } from "../../../cluster/snapshots/open-store.ts";
import type { LogStore } from "../../../cluster/storage.ts";
import type { LevelStore } from "../../../cluster/store/level-store.ts";
import type { Configuration, Index, NodeId } from "../../../raft/types.ts";
import { copyAsCrashed } from "../crash-copy.ts";
import type { DiskRecords, OpenRecords, RecordsHost } from "./disk-records.ts";
import { incomingOf, RealStore } from "./real-store.ts";
import { workOf } from "./real-work.ts";

const sizes = {
  /** The limit is large, so that only real-store.ts decides when the store flushes. */
  overlayBytesMax: 1 << 26,
  /** The sizes are small, so that a short run fills files, moves their records and merges tables. */
  valueFileBytes: 8 * 1024,
  writeBufferBytes: 64 * 1024,
};

/** The points at which processes are killed, in turn. Undefined: while the store is idle. */
const killSites: readonly (Site | undefined)[] = [
  undefined,
  "values.before-sync",
  "store.before-flush",
  "store.after-flush",
];

/** Counters of the real stores. */
export interface DiskFigures {
  /** How often a store was opened. */
  openings: number;
  views: number;
  /** How often LevelDB merged tables. */
  merges: number;
}

/** The files that a process has open. */
interface Files {
  readonly dir: string;
  readonly incoming: LevelIncoming;
  level: LevelStore | undefined;
}

/** The directories of all nodes of a run. */
export class RealDisks {
  readonly figures: DiskFigures = { openings: 0, views: 0, merges: 0 };
  readonly #root = mkdtempSync(join(tmpdir(), "slct-sim-"));
  readonly #records: RealRecords[] = [];
  #last: Promise<unknown> = Promise.resolve();
  #kills = 0;

  recordsOf(id: NodeId): RealRecords {
    const records = new RealRecords(join(this.#root, id), this);
    this.#records.push(records);
    return records;
  }

  /** Runs work on files one after the other, because failpoints are shared by all nodes. */
  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined);
    return done;
  }

  /** Copies the files as after a kill, now or in the middle of a flush. Then removes the originals. */
  async kill(files: Files, to: string): Promise<void> {
    const site = killSites[this.#kills++ % killSites.length];
    let isCopied = false;
    const copy = (): void => {
      if (!isCopied) copyAsCrashed(files.dir, to);
      isCopied = true;
    };
    armFailpoints((passed) => {
      if (passed === site) copy();
    });
    // The flush fails if the process died while it applied an entry.
    if (site !== undefined) await files.level?.flush().catch(() => undefined);
    armFailpoints(undefined);
    copy();
    await this.close(files);
    await rm(files.dir, { recursive: true });
  }

  async close({ dir, level, incoming }: Files): Promise<void> {
    await Promise.allSettled([level?.close(), incoming.close()]);
    this.figures.merges += mergesIn(dir);
  }

  /** Closes and removes all files. */
  async remove(): Promise<void> {
    for (const one of this.#records) one.end();
    await this.#last;
    await rm(this.#root, { recursive: true });
  }
}

class RealRecords implements DiskRecords {
  readonly #root: string;
  readonly #disks: RealDisks;
  /** The directory of the running process, or of the next one. */
  #dir: string;
  #files: Files | undefined;
  /** The store of the last process. */
  #store: RealStore | undefined;
  #host: RecordsHost | undefined;
  #crashes = 0;

  constructor(root: string, disks: RealDisks) {
    this.#root = root;
    this.#disks = disks;
    this.#dir = join(root, "0");
  }

  get mark(): { readonly index: Index } {
    return this.#store?.flushed ?? { index: 0 };
  }

  get configuration(): Configuration | undefined {
    return this.#store?.flushed.configuration;
  }

  async open(host: RecordsHost): Promise<OpenRecords> {
    const work = workOf(host);
    const dir = this.#dir;
    const files: Files = { dir, incoming: new LevelIncoming(dir), level: undefined };
    this.#files = files;
    this.#host = host;
    this.#disks.figures.openings += 1;
    const onError = (error: unknown): void => {
      if (this.#files === files) host.onDamage(error);
    };
    const opening = () => openFiles(files, host.log, onError);
    const found = await work(() => this.#disks.inTurn(opening));
    const store = new RealStore(found.level, host, work, this.#disks.figures);
    this.#store = store;
    return {
      store,
      snapshots: {
        incoming: incomingOf(files.incoming, work, host.writeMs),
        intend: (install) => intendInstall(dir, install),
      },
      upkeep: { verify: () => work(() => found.level.verify()), space: () => spaceOf(dir) },
      isInstalled: found.isInstalled,
    };
  }

  crash(): void {
    const files = this.#files;
    if (files === undefined) return;
    // The process closed its store before it ended, so there is nothing to copy.
    if (this.#store?.isClosed === true) return this.end();
    this.#files = undefined;
    const next = join(this.#root, `${++this.#crashes}`);
    this.#dir = next;
    this.#change(() => this.#disks.kill(files, next));
  }

  lose(): void {
    this.#store = undefined;
    const lost = join(this.#dir, storeName);
    this.#change(() => rm(lost, { recursive: true, force: true }));
  }

  wipe(): void {
    this.#store = undefined;
    const lost = this.#dir;
    this.#change(() => rm(lost, { recursive: true, force: true }));
  }

  /** Closes the files. */
  end(): void {
    const files = this.#files;
    this.#files = undefined;
    if (files !== undefined) this.#change(() => this.#disks.close(files));
  }

  #change(work: () => Promise<void>): void {
    const done = this.#disks.inTurn(work).catch((error: unknown) => this.#host?.onDamage(error));
    this.#host?.loop.hold(done);
  }
}

async function openFiles(files: Files, log: LogStore, onError: (error: unknown) => void) {
  let isInstalled = false;
  const logger = {
    info: ({ event }: { readonly event: string }) => {
      if (event === "snapshot.installed") isInstalled = true;
    },
    warn: ({ event, err }: { readonly event: string; readonly err?: unknown }) => {
      // The node would restart without its records, although no fault has damaged them.
      if (event === "store.damaged") onError(err);
    },
  } as unknown as Logger;
  try {
    mkdirSync(files.dir, { recursive: true });
    const { store: level } = await openStore({ dataDir: files.dir, log, hasOthers: true, ...sizes, onError, logger });
    files.level = level;
    // Checks all records, as a node does in the background after a crash.
    await level.verify();
    return { level, isInstalled };
  } catch (error) {
    onError(error);
    throw error;
  }
}

/** LevelDB writes a line about each merge to its log file. */
function mergesIn(dir: string): number {
  const told = readIfThere(join(dir, storeName, "LOG"))?.toString() ?? "";
  return told.split("Compacted ").length - 1;
}
