/**
 * Frees the space of dead records (garbage collection): moves the records that are still alive out of value files that
 * are mostly dead, some with each flush.
 *
 * A record is alive if LevelDB points to it. The new pointer is in the same batch as the flush, so after a crash the
 * record is at the old or at the new place.
 */
import { performance } from "node:perf_hooks";
import { setImmediate as nextTurn } from "node:timers/promises";
import { damaged } from "../../disk/storage-error.ts";
import type { Batch } from "../level/level.ts";
import type { LevelRecords } from "../level-records.ts";
import type { Overlay } from "../overlay.ts";
import { checkRecord, encodePointer } from "../record.ts";
import type { Account } from "./value-files.ts";
import type { FoundRecord } from "./reader.ts";

/** Each flush scans twice as many bytes as became dead with it, within these bounds. So the collector keeps up. */
const scannedMin = 2 * 1024 * 1024;
const scannedMax = 128 * 1024 * 1024;
/** After this time, other work gets a turn. */
const sliceMs = 4;

export class Collector {
  readonly #records: LevelRecords;
  /** How far the file that is being collected was scanned. */
  #position = 0;

  constructor(records: LevelRecords) {
    this.#records = records;
  }

  /** @param overlay written with the same batch: the old records of its keys are dead */
  async collect(overlay: Overlay, batch: Batch): Promise<void> {
    const { values } = this.#records;
    let left = Math.min(Math.max(2 * values.diedBytes, scannedMin), scannedMax);
    while (left > 0) {
      const account = this.#current();
      if (account === undefined) return;
      // A file without live records need not be scanned.
      if (account.dead < account.bytes) left -= await this.#collectFrom(account, overlay, batch, left);
      else this.#position = account.bytes;
      if (this.#position < account.bytes) return;
      values.collecting = undefined;
      if (!values.drop(account.file)) throw this.#damaged(account.file);
    }
  }

  #current(): Account | undefined {
    const { values } = this.#records;
    const current = values.accounts.find(({ file }) => file === values.collecting);
    if (current !== undefined) return current;
    const worst = values.worst;
    values.collecting = worst?.file;
    this.#position = 0;
    return worst;
  }

  /** @returns how many bytes it scanned */
  async #collectFrom(account: Account, overlay: Overlay, batch: Batch, bytesMax: number): Promise<number> {
    const { values } = this.#records;
    const start = this.#position;
    let sliceEndMs = performance.now() + sliceMs;
    while (this.#position < account.bytes && this.#position - start < bytesMax) {
      const frames = await values.reader.readFrames(account, this.#position);
      if (frames === undefined) throw this.#damaged(account.file);
      for (const frame of frames) {
        this.#position = frame.end;
        if (!overlay.slots.has(frame.key) && this.#isAlive(frame)) this.#move(frame, batch);
        if (performance.now() < sliceEndMs) continue;
        await nextTurn();
        sliceEndMs = performance.now() + sliceMs;
      }
      await values.write();
    }
    return this.#position - start;
  }

  #move(frame: FoundRecord, batch: Batch): void {
    const { values } = this.#records;
    const { key, record, place } = frame;
    const sum = checkRecord(key, record);
    if (sum === undefined) throw this.#damaged(place.file);
    values.release(key, place);
    batch.put(key, encodePointer(key, { place: values.append(key, record), sum }));
  }

  #isAlive({ key, place }: FoundRecord): boolean {
    const current = this.#records.headSync(key)?.place;
    return current?.file === place.file && current.offset === place.offset;
  }

  #damaged(file: number): Error {
    return damaged("store", `file ${file} of values is not what was stored`, { file: this.#records.dir });
  }
}
