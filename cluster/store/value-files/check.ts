/**
 * Checks a value file from its start to its end. That is many times faster than to follow each pointer into it.
 */
import { performance } from "node:perf_hooks";
import { StorageError } from "../../disk/storage-error.ts";
import { restFor, type ScanOptions } from "../range.ts";
import { checkRecord } from "../record.ts";
import type { Account, ValueFiles } from "./value-files.ts";
import type { FoundRecord } from "./reader.ts";

/** @returns false if any record is not what was stored, even a dead one. A check that `signal` ends finds nothing */
export async function isIntact(values: ValueFiles, account: Account, options: ScanOptions): Promise<boolean> {
  for (let offset = 0; offset < account.bytes && values.has(account.file) && !options.signal.aborted;) {
    const frames = await framesAt(values, account, offset);
    if (frames === undefined) return false;
    const startedMs = performance.now();
    for (const { key, record, end } of frames) {
      if (checkRecord(key, record) === undefined) return false;
      offset = end;
    }
    await restFor(performance.now() - startedMs, options);
  }
  return true;
}

async function framesAt(values: ValueFiles, account: Account, at: number): Promise<Iterable<FoundRecord> | undefined> {
  const unpin = values.pin();
  try {
    return await values.reader.readFrames(account, at);
  } catch (error) {
    if (error instanceof StorageError && error.kind === "corrupt") return undefined;
    throw error;
  } finally {
    unpin();
  }
}
