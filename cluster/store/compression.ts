/**
 * Compresses the large entries of journals for a flush, in the thread pool. No request waits for that, and an entry that is
 * dropped before the flush is never compressed.
 */
import { promisify } from "node:util";
import { deflateRaw } from "node:zlib";
import { keys } from "../../select/keys.js";
import type { Overlay } from "./overlay.js";

/** A shorter entry saves too little for the time that zlib needs to start. */
const entryBytesMin = 2048;
/** So many bytes are given to the pool at once. The log needs the same threads for its writes, and waits for them. */
const roundBytes = 512 * 1024;
const windowBitsMax = 15;
/** zlib finds no repetition in the last bytes of its window. */
const lookaheadBytes = 262;
const deflate = promisify(deflateRaw);

/** @returns raw DEFLATE (RFC 1951) of each entry that gets shorter by it, by key */
export async function compressEntries(overlay: Overlay): Promise<ReadonlyMap<string, Buffer>> {
  const compressed = new Map<string, Buffer>();
  const compress = async (key: string, entry: Uint8Array) => {
    const bytes = await deflated(entry);
    // The result is a part of a buffer that is as large as the entry, so it is copied.
    if (bytes.length < entry.length) compressed.set(key, Buffer.from(bytes));
  };
  const round: Promise<void>[] = [];
  let bytes = 0;
  for (const [key, { value }] of overlay.slots) {
    if (!(value instanceof Uint8Array) || value.length < entryBytesMin || !key.startsWith(keys.entries)) continue;
    round.push(compress(key, value));
    bytes += value.length;
    if (bytes < roundBytes) continue;
    await Promise.all(round.splice(0));
    bytes = 0;
  }
  await Promise.all(round);
  return compressed;
}

/** zlib takes longer to allocate its usual tables than to compress a short entry. So they are only as large as the entry needs. */
function deflated(entry: Uint8Array): Promise<Buffer> {
  const windowBits = Math.min(windowBitsMax, Math.ceil(Math.log2(entry.length + lookaheadBytes)));
  return deflate(entry, { level: 1, windowBits, memLevel: windowBits - 7, chunkSize: entry.length });
}
