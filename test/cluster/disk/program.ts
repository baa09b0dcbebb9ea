/**
 * The program that child.ts runs. It writes to a log or a store, and prints a line for each acknowledgement.
 *
 *   log <dir> <entries>                 appends entries one by one
 *   full-log|full-store <dir> <filler>  writes until the disk is full, removes the filler, and writes again
 */
import { writeSync } from "node:fs";
import { rm } from "node:fs/promises";
import { SegmentLog } from "../../../cluster/log/segment-log.ts";
import { LevelStore } from "../../../cluster/store/level-store.ts";

const [mode = "", dir = "", argument = ""] = process.argv.slice(2);
/** Writes after the first failure, when there is space again. */
const lateAttempts = 50;

function report(line: string): void {
  writeSync(1, `${line}\n`);
}

function dataOf(index: number): Buffer {
  return Buffer.alloc(2000 + (index % 7) * 1000, index % 251);
}

async function appendTo(log: SegmentLog, index: number): Promise<void> {
  const hardState =
    index % 5 === 0 ? { hardState: { currentTerm: index, votedFor: "n1", commitIndex: index - 1 } } : {};
  await log.append({ ...hardState, entries: [{ index, term: 1, data: dataOf(index) }] });
}

async function writeTo(store: LevelStore, index: number): Promise<void> {
  const value = Buffer.alloc(2000);
  for (let at = 0; at < value.length; at += 4) value.writeUInt32LE(Math.imul(index + at, 0x9e3779b1) >>> 0, at);
  store.put(`s\0${index}`, value);
  store.advance(index, 1);
  await store.flush();
}

async function opened(): Promise<(index: number) => Promise<void>> {
  if (mode === "full-store") {
    const store = await LevelStore.open({ dir, overlayBytesMax: 1 << 20, onError: () => report("onError") });
    return (index) => writeTo(store, index);
  }
  const log = await SegmentLog.open({ dir, clusterId: "c1", nodeId: "n1", segmentBytes: 256 * 1024 });
  return (index) => appendTo(log, index);
}

async function main(): Promise<void> {
  const write = await opened();
  const limit = mode === "log" ? Number(argument) : Infinity;
  for (let index = 1; index <= limit; index++) {
    try {
      await write(index);
      report(`acked ${index}`);
    } catch (error) {
      report(`failed ${(error as Error).message}`);
      if (mode === "log") process.exit(1);
      await rm(argument);
      for (let late = 0; late < lateAttempts; late++) {
        await write(index + late).then(
          () => report(`acked ${index + late}`),
          () => report("refused"),
        );
      }
      process.exit(0);
    }
  }
}

await main();
