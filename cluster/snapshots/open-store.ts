/**
 * Opens the store, and repairs it if it is damaged: moves it aside and begins an empty one. The node then replays its
 * log, or gets a snapshot from another member if the log does not go back to the first entry.
 *
 * The log holds the promises of a node, and the records follow from it. So a node without records may vote and append
 * entries, but one with a damaged log must not start ("Protocol-Aware Recovery", FAST '18).
 *
 *   DIR/store.damage.json   the damage that the last run found
 *   DIR/store.damaged       the damaged store, until there is a good one
 */
import { existsSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "pino";
import { move, readIfThere, replaceFile, syncDirectory } from "../disk/directory.ts";
import { damaged, StorageError } from "../disk/storage-error.ts";
import { finishInstall, installSteps, intendedInstall, storeName } from "./install.ts";
import { LevelStore, type LevelStoreOptions } from "../store/level-store.ts";
import type { LogStore } from "../storage.ts";

const damageName = "store.damage.json";
const asideName = "store.damaged";

export interface RepairOptions extends Omit<LevelStoreOptions, "dir"> {
  readonly dataDir: string;
  readonly log: LogStore;
  /** There are other members, which can send a snapshot. */
  readonly hasOthers: boolean;
  readonly logger: Pick<Logger, "info" | "warn">;
}

export interface OpenedStore {
  readonly store: LevelStore;
  /**
   * The records are lost and the log does not begin at the first entry: the node applies nothing until it has a
   * snapshot.
   */
  readonly needsSnapshot: boolean;
}

/**
 * Also installs a snapshot that has arrived.
 * @throws StorageError when the store is damaged and this node has no way to get the records again
 */
export async function openStore(options: RepairOptions): Promise<OpenedStore> {
  const { dataDir, log, logger } = options;
  const install = intendedInstall(dataDir);
  if (install !== undefined) {
    for await (const step of installSteps(dataDir, install, log))
      logger.info({ event: "snapshot.installing", ...install, step }, "a snapshot is installed");
  }
  const store = await openOrMoveAside(options);
  try {
    if (install !== undefined) {
      // 0: the installed snapshot turned out to be damaged, and was moved aside.
      if (store.appliedIndex !== install.index && store.appliedIndex !== 0)
        throw corrupt(`it holds index ${store.appliedIndex} instead of the snapshot of ${install.index}`, dataDir);
      await finishInstall(dataDir);
      logger.info({ event: "snapshot.installed", ...install }, "a snapshot is in place");
    }
    const needsSnapshot = isGap(store, log);
    if (needsSnapshot && !options.hasOthers) throw corrupt("the records are missing", dataDir);
    if (needsSnapshot)
      logger.warn({ event: "store.lost", logFrom: log.firstIndex() }, "the records are to come from another member");
    else await rm(join(dataDir, asideName), { recursive: true, force: true });
    return { store, needsSnapshot };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/**
 * Records an error of the running node, if it is damage of the store. The next start repairs it. Durable when it
 * returns.
 */
export function reportDamage(dataDir: string, error: unknown): void {
  if (!isDamage(error)) return;
  replaceFile(join(dataDir, damageName), JSON.stringify({ what: error.message }));
}

function isDamage(error: unknown): error is StorageError {
  return error instanceof StorageError && error.kind === "corrupt";
}

async function openOrMoveAside(options: RepairOptions): Promise<LevelStore> {
  const { dataDir, log } = options;
  const known = readIfThere(join(dataDir, damageName));
  if (known !== undefined && canReplace(options)) await moveAside(options, corrupt(`found earlier: ${known}`, dataDir));
  // Nothing can replace the records, and what was found may have passed: an unreadable sector, say. They are tried again.
  else rmSync(join(dataDir, damageName), { force: true });
  const open = () => LevelStore.open({ ...options, dir: join(dataDir, storeName) });
  const store = await open().catch(async (error: unknown) => {
    if (!isDamage(error)) throw error;
    await moveAside(options, error);
    return open();
  });
  if (!isGap(store, log) || store.appliedIndex === 0) return store;
  // The store is intact, but lost its newest batches, and the log no longer has their entries.
  const gap = corrupt(`it ends at ${store.appliedIndex}, but the log begins at ${log.firstIndex()}`, dataDir);
  await store.close();
  await moveAside(options, gap);
  return open();
}

function isGap(store: LevelStore, log: LogStore): boolean {
  return store.appliedIndex < log.firstIndex() - 1;
}

/** Whether the records can come back from the log or from another member. */
function canReplace({ log, hasOthers }: Pick<RepairOptions, "log" | "hasOthers">): boolean {
  return hasOthers || log.firstIndex() <= 1;
}

/** @throws `damage` when nothing can replace the records */
async function moveAside({ dataDir, log, hasOthers, logger }: RepairOptions, damage: Error): Promise<void> {
  if (!canReplace({ log, hasOthers })) throw damage;
  logger.warn({ event: "store.damaged", err: damage }, "the records are damaged and put aside");
  const store = join(dataDir, storeName);
  const aside = join(dataDir, asideName);
  if (existsSync(store)) {
    await rm(aside, { recursive: true, force: true });
    await move(store, aside);
    await syncDirectory(dataDir);
  }
  rmSync(join(dataDir, damageName), { force: true });
  await syncDirectory(dataDir);
}

function corrupt(what: string, dataDir: string): StorageError {
  return damaged("store", what, { file: join(dataDir, storeName) });
}
