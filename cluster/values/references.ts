/**
 * Collects the references to large values in all records, each with the runs that need it. Text that only looks like a
 * key is no reference.
 */
import { isReference, keyMark, parseKey, type Key } from "../../protocol/large-values.ts";
import { isEnvelope } from "../../runs/format/run.ts";
import { keys } from "../../select/keys.ts";
import { withoutParts } from "../../select/states/packed.ts";
import type { Raw, State, Waiter } from "../../select/types.ts";
import { unpackedEntry } from "../reading/journal-packing.ts";
import { decodeRecord } from "../store/record.ts";

export interface Need {
  readonly key: Key;
  /** Only encoded data names the value. A codec lists all keys in its output, so this may be no reference. */
  readonly isEncoded: boolean;
  /** The IDs of some of the states and channels that refer to the value. */
  readonly holders: readonly string[];
}

const holdersMax = 5;

export class References {
  readonly #needs = new Map<string, { key: Key; isEncoded: boolean; holders: string[] }>();
  /** What the journal of each life names. The record of its state comes later, and has the ID. */
  readonly #ofJournals = new Map<number, Set<string>>();

  get needs(): Need[] {
    return [...this.#needs.values()];
  }

  /** Takes the records in the order of their keys. */
  add(name: string, stored: Buffer): void {
    const [kind, id = ""] = name.split("\0");
    const isOf = (keyOf: (id: string) => string) => keyOf("").startsWith(`${kind}\0`);
    if (name.startsWith(keys.entries)) return this.#addEntry(Number(id), decodeRecord(stored) as Raw);
    if (isOf(keys.state) && this.#ofJournals.size > 0) {
      const { life = -1 } = decodeRecord(stored) as State;
      this.#hold(this.#ofJournals.get(life) ?? [], id);
      this.#ofJournals.delete(life);
    }
    if (!stored.includes(keyMark)) return;
    // Other records, such as remembered responses, repeat references that no run reads there.
    const record = decodeRecord(stored);
    if (isOf(keys.state)) this.#addState(record as State);
    if (isOf(keys.data)) this.#hold(this.#findIn(record), id);
    if (isOf(keys.chan) || isOf((chan) => keys.value(chan, 0))) this.#hold(this.#findIn(record), `channel ${id}`);
    if (isOf(() => keys.waiter(0, 0))) this.#hold(this.#findIn(record), (record as Waiter).state);
  }

  #addState(state: State): void {
    const { chans = {}, data } = state.packed ?? {};
    this.#hold(this.#findIn([withoutParts(state), data]), state.id);
    for (const [rest, chan] of Object.entries(chans)) this.#hold(this.#findIn(chan), `channel ${state.id}${rest}`);
  }

  #addEntry(life: number, entry: Raw): void {
    for (const text of this.#findIn(unpackedEntry(entry)))
      this.#ofJournals.set(life, (this.#ofJournals.get(life) ?? new Set<string>()).add(text));
  }

  #hold(texts: Iterable<string>, holder: string): void {
    for (const text of texts) {
      const holders = this.#needs.get(text)?.holders ?? [];
      if (holders.length < holdersMax && !holders.includes(holder)) holders.push(holder);
    }
  }

  /** Notes the references in the JSON texts of a record. @returns their keys */
  #findIn(record: unknown): string[] {
    const found = jsonTextsIn(record).flatMap(referencesIn);
    for (const { text, isEncoded } of found) {
      const key = parseKey(text);
      if (key === undefined) continue;
      const need = this.#needs.get(text) ?? { key, isEncoded, holders: [] };
      need.isEncoded &&= isEncoded;
      this.#needs.set(text, need);
    }
    return found.map(({ text }) => text);
  }
}

/** The engine stores the JSON of users as bytes. */
function jsonTextsIn(part: unknown): unknown[] {
  if (typeof part !== "object" || part === null) return [];
  if (!(part instanceof Uint8Array)) return Object.values(part).flatMap(jsonTextsIn);
  const bytes = Buffer.from(part.buffer, part.byteOffset, part.length);
  try {
    return bytes.includes(keyMark) ? [JSON.parse(bytes.toString())] : [];
  } catch {
    return [];
  }
}

function referencesIn(json: unknown): { readonly text: string; readonly isEncoded: boolean }[] {
  if (typeof json !== "object" || json === null) return [];
  if (isReference(json)) return [{ text: json.$slct, isEncoded: false }];
  if (isEnvelope(json) && Array.isArray(json.values))
    return json.values.map((text) => ({ text: String(text), isEncoded: true }));
  return Object.values(json).flatMap(referencesIn);
}
