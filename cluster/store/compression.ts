/**
 * Compresses the large entries of journals for a flush. An entry that is dropped before the flush is never compressed.
 *
 * The flush does this in its short slices on the main thread. The thread pool needs at least twice the CPU for each
 * entry, and for a short entry its call costs the main thread as much as the compression.
 */
import { constants, zstdCompressSync } from "node:zlib";
import { keys } from "../../select/keys.js";

/** A shorter entry saves too little for the time that the compressor needs to start. */
const entryBytesMin = 2048;
/** A longer entry would take more than a slice of the flush. */
const entryBytesMax = 128 * 1024;
const params = { [constants.ZSTD_c_compressionLevel]: 1 };

/** @returns a frame of Zstandard (RFC 8878), or undefined if the record stays as it is */
export function compressedEntry(key: string, value: Uint8Array): Buffer | undefined {
  const { length } = value;
  if (length < entryBytesMin || length > entryBytesMax || !key.startsWith(keys.entries)) return undefined;
  // With the length, the compressor allocates only the tables that this entry needs.
  const frame = zstdCompressSync(value, { params, pledgedSrcSize: length, chunkSize: length });
  return frame.length < length ? frame : undefined;
}
