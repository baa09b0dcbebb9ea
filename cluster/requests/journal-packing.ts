/**
 * Compresses entries of journals before they go into the log, and expands them for readers. The engine stores them unread.
 *
 * A packed entry is a zero byte, with which no JSON text begins, and then raw DEFLATE (RFC 1951). Only the node that
 * takes a request compresses, after the digest of the commit is made. So replicas and repetitions agree, whatever their
 * version of zlib.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { Command } from "../../select/command.js";
import { keys } from "../../select/keys.js";
import type { Raw } from "../../select/types.js";
import type { View } from "../../select/view.js";

const packedMark = 0;
/** A shorter entry saves too little for the time that zlib needs to start. */
const packedBytesMin = 2048;
/**
 * The most bytes that are compressed for one command, because the node does nothing else meanwhile. Further entries
 * stay as they are.
 */
export const packedBytesMax = 128 * 1024;
const windowBitsMax = 15;
/** zlib finds no repetition in the last bytes of its window. */
const lookaheadBytes = 262;

export function withPackedJournal<C extends Command>(command: C): C {
  if (!("journal" in command) || command.journal?.add === undefined) return command;
  let leftBytes = packedBytesMax;
  const add = command.journal.add.map((entry) => {
    if (entry.length < packedBytesMin || entry.length > leftBytes) return entry;
    leftBytes -= entry.length;
    return Buffer.concat([Uint8Array.of(packedMark), deflated(entry)]);
  });
  return Object.assign({}, command, { journal: { ...command.journal, add } });
}

/** zlib takes longer to allocate its usual tables than to compress a short entry. So they are only as large as the entry needs. */
function deflated(entry: Raw): Buffer {
  const windowBits = Math.min(windowBitsMax, Math.ceil(Math.log2(entry.length + lookaheadBytes)));
  return deflateRawSync(entry, { level: 1, windowBits, memLevel: windowBits - 7, chunkSize: entry.length });
}

/** The records, with entries of journals as JSON text. */
export function unpacked(records: Pick<View, "get">): Pick<View, "get"> {
  return {
    get: (key) => {
      const record = records.get(key);
      const entry = key.startsWith(keys.entries) ? (record as Raw | undefined) : undefined;
      return entry === undefined ? record : unpackedEntry(entry);
    },
  };
}

export function unpackedEntry(entry: Raw): Raw {
  return entry[0] === packedMark ? inflateRawSync(entry.subarray(1)) : entry;
}
