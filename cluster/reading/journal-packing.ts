/**
 * Expands packed entries of journals for readers. Stored logs and records can have them, but no node writes new ones.
 *
 * A packed entry is a zero byte, with which no JSON text begins, and then raw DEFLATE (RFC 1951). The engine stores it
 * unread.
 */
import { inflateRawSync } from "node:zlib";
import { keys } from "../../select/keys.ts";
import type { Raw } from "../../select/types.ts";
import type { View } from "../../select/view.ts";

const packedMark = 0;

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
