/**
 * Compresses the large entries of journals for a flush. An entry that is dropped before the flush is never compressed.
 *
 * The flush does this in its short slices on the main thread. The thread pool needs at least twice the CPU for each
 * entry, and for a short entry its call costs the main thread as much as the compression.
 */
import { deflateRawSync } from "node:zlib";
import { keys } from "../../select/keys.js";

/** A shorter entry saves too little for the time that zlib needs to start. */
const entryBytesMin = 2048;
/** A longer entry would take more than a slice of the flush. */
const entryBytesMax = 128 * 1024;
const windowBitsMax = 15;
/** zlib finds no repetition in the last bytes of its window. */
const lookaheadBytes = 262;

/** @returns raw DEFLATE (RFC 1951), or undefined if the record stays as it is */
export function deflatedEntry(key: string, value: Uint8Array): Buffer | undefined {
  if (value.length < entryBytesMin || value.length > entryBytesMax || !key.startsWith(keys.entries)) return undefined;
  // zlib takes longer to allocate its usual tables than to compress a short entry. So they fit the entry.
  const windowBits = Math.min(windowBitsMax, Math.ceil(Math.log2(value.length + lookaheadBytes)));
  const deflated = deflateRawSync(value, { level: 1, windowBits, memLevel: windowBits - 7, chunkSize: value.length });
  return deflated.length < value.length ? deflated : undefined;
}
