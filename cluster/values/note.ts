/**
 * The note of the sweep: one object that says since when each value has been unnamed.
 *
 * Format 1 is gzip, for its checksum, of lines of JSON. The first line is `{ format, index, sweptMs }`. Each further one is
 * `[sinceMs, id, id, …]`, with the IDs of names.ts.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import type { Index } from "../../raft/types.ts";

export interface Note {
  /** The index of the records that the last sweep has read. */
  readonly index: Index;
  /** The time of the last sweep, in Unix milliseconds. */
  readonly sweptMs: number;
  /** The time of the first sweep that found the value unnamed, by its ID. */
  readonly unnamed: ReadonlyMap<number, number>;
}

const format = 1;
/** Further values are noted when earlier ones have been deleted. */
export const notedMax = 1_000_000;
/** A line is read or written without a pause. */
const idsPerLineMax = 10_000;
const textBytesMax = 64 * notedMax;

export async function encodeNote({ index, sweptMs, unnamed }: Note): Promise<Buffer> {
  const lines = [JSON.stringify({ format, index, sweptMs })];
  const open = new Map<number, number[]>();
  let count = 0;
  for (const [id, sinceMs] of unnamed) {
    const ids = open.get(sinceMs) ?? [];
    open.set(sinceMs, ids);
    if (ids.push(id) === idsPerLineMax) lines.push(JSON.stringify([sinceMs, ...ids.splice(0)]));
    if (++count % idsPerLineMax === 0) await nextTurn();
  }
  for (const [sinceMs, ids] of open) lines.push(JSON.stringify([sinceMs, ...ids]));
  return promisify(gzip)(lines.join("\n"));
}

/** Undefined if the note is damaged, or has another format. */
export async function decodeNote(bytes: Uint8Array): Promise<Note | undefined> {
  try {
    const text = await promisify(gunzip)(bytes, { maxOutputLength: textBytesMax });
    const [first = "", ...lines] = text.toString().split("\n");
    const header = JSON.parse(first) as Omit<Note, "unnamed"> & { readonly format: number };
    if (header.format !== format) return undefined;
    const unnamed = new Map<number, number>();
    for (const line of lines) {
      const [sinceMs, ...ids] = JSON.parse(line) as [number, ...number[]];
      for (const id of ids) unnamed.set(id, sinceMs);
      await nextTurn();
    }
    return { index: header.index, sweptMs: header.sweptMs, unnamed };
  } catch {
    return undefined;
  }
}
