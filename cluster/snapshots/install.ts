/**
 * Replaces the store by a snapshot that has arrived, when the node starts.
 *
 * The running node only writes an intent, and then starts again in the same process. After a crash, the next process
 * finds the intent, so there is one way to install. Each step is durable before the next one and can be repeated, so a
 * crash may come at any time.
 *
 *   DIR/install.json   the intent: index and term of the snapshot
 *   DIR/incoming       the snapshot, a complete store (incoming.ts), until it is renamed to DIR/store
 *   DIR/store.old      the old store, until it is removed
 */
import { existsSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Index, Term } from "../../raft/types.ts";
import { move, readIfThere, replaceFile, syncDirectory } from "../disk/directory.ts";
import { incomingName } from "./incoming.ts";
import { StorageError } from "../disk/storage-error.ts";
import type { LogStore } from "../storage.ts";

export interface Install {
  readonly index: Index;
  readonly term: Term;
}

export const storeName = "store";
const oldName = "store.old";
const intentName = "install.json";

/** Makes the next start install the snapshot in `DIR/incoming`. Durable when it returns. */
export function intendInstall(dataDir: string, { index, term }: Install): void {
  replaceFile(join(dataDir, intentName), JSON.stringify({ index, term }));
}

/** The snapshot to install; undefined if there is none. @throws StorageError when the intent is damaged */
export function intendedInstall(dataDir: string): Install | undefined {
  const file = join(dataDir, intentName);
  const text = readIfThere(file);
  if (text === undefined) return undefined;
  try {
    const { index, term } = JSON.parse(text) as Partial<Install>;
    if (Number.isSafeInteger(index) && Number.isSafeInteger(term)) return { index: index as Index, term: term as Term };
  } catch {
    // Reported below.
  }
  throw new StorageError("corrupt", "the intent to install a snapshot is damaged", { file });
}

/** Installs a snapshot, up to opening the new store. Yields the name of each step when it is durable. */
export async function* installSteps(
  dataDir: string,
  { index, term }: Install,
  log: Pick<LogStore, "term" | "reset">,
): AsyncGenerator<"log" | "aside" | "in place" | "removed"> {
  const store = join(dataDir, storeName);
  const incoming = join(dataDir, incomingName);
  const old = join(dataDir, oldName);
  // If the log agrees with the snapshot, it stays: this node may have acknowledged the entries behind it.
  if (log.term(index) !== term) await log.reset(index, term);
  yield "log";
  if (existsSync(incoming)) {
    if (existsSync(store)) {
      await rm(old, { recursive: true, force: true });
      await move(store, old);
      await syncDirectory(dataDir);
    }
    yield "aside";
    await move(incoming, store);
    await syncDirectory(dataDir);
  }
  yield "in place";
  await rm(old, { recursive: true, force: true });
  yield "removed";
}

/** Removes the intent, once the new store is open. Durable when it resolves. */
export async function finishInstall(dataDir: string): Promise<void> {
  rmSync(join(dataDir, intentName), { force: true });
  await syncDirectory(dataDir);
}
