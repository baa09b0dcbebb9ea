/**
 * Reads the batches of a stream from the records of a node. runs/format/values/streams.ts has their format.
 */
import { streamChannel } from "../../../protocol/names.ts";
import { batchMax, isEnvelope, type Batch, type Envelope } from "../../format/run.ts";
import { isBatch, offsetAfterGap } from "../../format/values/streams.ts";
import { valuesIn } from "../../stored.ts";
import type { StreamBatchOut, StreamOut, StreamValueOut } from "../../format/values/streams.ts";

export interface Stream {
  readonly id: string;
  readonly name: string;
  /** The JSON with which a channel was closed. Undefined if it is not closed. */
  readonly closedWith: (chan: string) => Promise<string | undefined>;
}

export interface Range {
  readonly from: number;
  /** A page has at most this many values, or this many encoded batches. */
  readonly limit: number;
}

interface Found {
  readonly offset: number;
  readonly batch: Batch | Envelope;
  readonly characters: number;
}

/** A page ends with the batch that reaches this many characters. */
const pageLengthMax = 1024 * 1024;

/** Reads a page. An encoded batch is included only if it begins at `from` or later, because its length is hidden. */
export async function readPage(stream: Stream, { from, limit }: Range, Run: string): Promise<Omit<StreamOut, "Ended">> {
  const Values: StreamValueOut[] = [];
  const Batches: StreamBatchOut[] = [];
  let Next = from;
  let length = 0;
  const page = (More: boolean) => ({ Run, Values, ...(Batches.length > 0 && { Batches }), Next, More });
  for await (const { offset, batch, characters } of batchesFrom(stream, from)) {
    const others = isEnvelope(batch) ? Values : Batches;
    if (others.length > 0 || Values.length + Batches.length >= limit || length >= pageLengthMax) return page(true);
    length += characters;
    if (isEnvelope(batch)) {
      Batches.push({ Offset: offset, Encoded: batch });
      Next = offset + 1;
      continue;
    }
    for (const value of valuesIn(batch, offset, Run).slice(Math.max(0, from - offset))) {
      if (Values.length >= limit) return page(true);
      Values.push(value);
      Next = value.Offset + 1;
    }
  }
  return page(false);
}

/** Finds the offset of the next value. That takes few reads, because a batch begins at each multiple of `batchMax`. */
export async function lengthOf(stream: Stream, known: number): Promise<number> {
  let length = known;
  for (let stride = offsetAfterGap(0) / batchMax; stride >= 1; stride = Math.floor(stride / 10)) {
    const ahead = () => length - (length % batchMax) + stride * batchMax;
    while (await batchAt(stream, ahead())) length = ahead();
  }
  for await (const { offset, batch } of batchesFrom(stream, length)) length = endOf({ offset, batch });
  return length;
}

async function* batchesFrom(stream: Stream, from: number): AsyncGenerator<Found> {
  let found = await batchAt(stream, from);
  for (let offset = from; found === undefined && offset % batchMax > 0;) found = await batchAt(stream, --offset);
  found ??= await batchAt(stream, offsetAfterGap(from));
  for (; found; found = await batchAfter(stream, found)) if (endOf(found) > from) yield found;
}

async function batchAfter(stream: Stream, before: Found): Promise<Found | undefined> {
  let offset = endOf(before);
  let found = await batchAt(stream, offset);
  while (found === undefined && isEnvelope(before.batch) && offset % batchMax > 0)
    found = await batchAt(stream, ++offset);
  return found ?? batchAt(stream, offsetAfterGap(before.offset));
}

/** The offset after a batch. An encoded batch hides its length, but has at least one value. */
function endOf({ offset, batch }: Pick<Found, "offset" | "batch">): number {
  return offset + (isEnvelope(batch) ? 1 : batch.length);
}

/** Any writer can close a channel. A value that is no batch ends the stream there. */
async function batchAt({ id, name, closedWith }: Stream, offset: number): Promise<Found | undefined> {
  const text = await closedWith(streamChannel(id, name, offset));
  if (text === undefined) return undefined;
  const batch: unknown = JSON.parse(text);
  return isBatch(batch) ? { offset, batch, characters: text.length } : undefined;
}
