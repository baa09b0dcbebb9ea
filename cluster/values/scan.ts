/**
 * Finds the large values that the records name. It searches their bytes for keys, so it knows nothing of runs or codecs.
 */
import { keyMark, keysIn, parseKey } from "../../protocol/large-values.js";
import { keys } from "../../select/keys.js";
import type { Raw } from "../../select/types.js";
import type { Time } from "../environment.js";
import { unpackedEntry } from "../requests/journal-packing.js";
import type { ReadView } from "../storage.js";
import { restFor } from "../store/range.js";
import { decodeRecord } from "../store/record.js";
import { idOf } from "./names.js";

/** The part of the time in which the scan reads records. */
const readShare = 0.5;
/** It rests after so much work. */
const busyMsMax = 10;

/** @returns their IDs (names.ts) @throws Error if the view is damaged, or `signal` aborts */
export async function namedIn(view: ReadView, time: Pick<Time, "nowMs">, signal: AbortSignal): Promise<Set<number>> {
  const named = new Set<number>();
  let begunMs = time.nowMs();
  for await (const page of view.pages("")) {
    for (const [name, stored] of page) {
      for (const text of keysOf(name, stored)) {
        const key = parseKey(text);
        if (key !== undefined) named.add(idOf(key));
      }
    }
    signal.throwIfAborted();
    if (time.nowMs() - begunMs < busyMsMax) continue;
    await restFor(time.nowMs() - begunMs, { share: readShare, signal });
    begunMs = time.nowMs();
  }
  return named;
}

function keysOf(name: string, stored: Buffer): string[] {
  const raw = name.startsWith(keys.entries) ? unpackedEntry(decodeRecord(stored) as Raw) : stored;
  const bytes = Buffer.from(raw.buffer, raw.byteOffset, raw.length);
  return bytes.includes(keyMark) ? keysIn(bytes.toString("latin1")) : [];
}
