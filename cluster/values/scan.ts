/**
 * Finds the large values that records or entries name. It searches their bytes for keys, so it knows nothing of runs or
 * codecs, and also finds text that only looks like a key. That is right for keeping and copying values, where a key too many
 * does no harm. references.ts is for reporting missing ones.
 */
import { keyMark, keysIn, parseKey, type Key } from "../../protocol/large-values.ts";
import type { Entry } from "../../raft/types.ts";
import type { Command } from "../../select/command.ts";
import { keys } from "../../select/keys.ts";
import type { Raw } from "../../select/types.ts";
import { decodeEntry, stampOf } from "../codec.ts";
import type { Time } from "../environment.ts";
import { unpackedEntry } from "../reading/journal-packing.ts";
import type { ReadView } from "../storage.ts";
import { restFor } from "../store/range.ts";
import { decodeRecord } from "../store/record.ts";

/** The part of the time in which the scan reads records. */
const readShare = 0.5;
/** A scan pauses after it has worked for this long. */
const busyMsMax = 10;

/** A key can come several times. @throws Error if the view is damaged, or `signal` aborts */
export async function* namedIn(view: ReadView, time: Pick<Time, "nowMs">, signal: AbortSignal): AsyncGenerator<Key> {
  let begunMs = time.nowMs();
  for await (const page of view.pages("")) {
    yield* page.flatMap(([name, stored]) => keysOfRecord(name, stored));
    signal.throwIfAborted();
    if (time.nowMs() - begunMs < busyMsMax) continue;
    await restFor(time.nowMs() - begunMs, { share: readShare, signal });
    begunMs = time.nowMs();
  }
}

export function keysOfRecord(name: string, stored: Buffer): Key[] {
  return keysOf(name.startsWith(keys.entries) ? unpackedEntry(decodeRecord(stored) as Raw) : stored);
}

export function keysOfEntry(entry: Entry): Key[] {
  if (stampOf(entry) === undefined) return [];
  // Only entries of journals can be compressed, so other commands need no decoding.
  const journal = bufferOf(entry.data).includes("journal") ? journalOf(decodeEntry(entry.data).command) : [];
  return [entry.data, ...journal.map(unpackedEntry)].flatMap(keysOf);
}

function journalOf(command: Command): readonly Raw[] {
  if (command.kind === "group") return command.commands.flatMap(journalOf);
  return ("journal" in command ? command.journal?.add : undefined) ?? [];
}

function keysOf(raw: Uint8Array): Key[] {
  const bytes = bufferOf(raw);
  return bytes.includes(keyMark) ? keysIn(bytes.toString("latin1")).flatMap((text) => parseKey(text) ?? []) : [];
}

function bufferOf(raw: Uint8Array): Buffer {
  return Buffer.from(raw.buffer, raw.byteOffset, raw.length);
}
