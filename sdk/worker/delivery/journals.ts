/**
 * Reads the journal of a state, where a run with many steps keeps what it has recorded. Only the newest results stay in
 * memory. Older ones are *shelved*, and are read from the nodes again when a replay needs them.
 */
import { present } from "../../../protocol/frozen/present.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import type { CallOptions, Client } from "../../client.ts";
import { accessOf, type Access } from "../../client/runs/access.ts";
import { onJournalPage, readJournalPage, type JournalHead, type JournalOptions } from "../../client/states/states.ts";
import { lengthOf } from "../../interpreter/for-worker.ts";
import { decoded, read, withValuesOfRun, type Coding } from "../../values/codecs/coding.ts";
import { SlctError } from "../../values/errors.ts";
import { resultOfEntry } from "../../../runs/format/format.ts";
import { HeldResults, type Shelved, type ShelvedValues } from "../../values/stored/shelf.ts";

/** The entries that are decoded at the same time. Each may download a large value. */
const entriesAtOnce = 32;

/** @throws SlctError `lock_error` if somebody else has changed the state since it was delivered */
export async function readJournal(state: JournalHead, client: Client, coding: Coding): Promise<JournalEntry[]> {
  const entries: JournalEntry[] = [];
  const held = new HeldResults();
  const takePage = async (page: readonly Json[]) => {
    for (let at = 0; at < page.length; at += entriesAtOnce) {
      const some = await Promise.all(page.slice(at, at + entriesAtOnce).map((entry) => read(coding, entry)));
      for (const entry of some as unknown as JournalEntry[]) {
        entries.push(entry);
        held.add(entry, lengthOf);
      }
    }
  };
  const options: JournalOptions = { ...callOptionsOf(coding), [onJournalPage]: takePage };
  if ((await client.getJournal(state, options)) === undefined) throw changed(state.ID);
  return entries;
}

/** Keeps one page of the journal. Callers ask in the order of the entries, so each page is read once. */
export class ShelfReader implements ShelvedValues {
  readonly #id: string;
  readonly #client: object;
  readonly #coding: Coding;
  #page = new Map<string, JournalEntry>();
  /** The position behind that page. */
  #next = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(id: string, client: object, coding: Coding) {
    this.#id = id;
    this.#client = client;
    this.#coding = coding;
  }

  get({ op }: Shelved): Promise<Json> {
    const value = this.#last.then(async () => resultOfEntry(await withValuesOfRun(this.#coding, await this.#find(op))));
    this.#last = value.catch(() => undefined);
    return value as Promise<Json>;
  }

  async #find(op: string): Promise<JournalEntry> {
    const { requester } = accessOf(this.#client) as Access;
    for (let isFromStart = this.#next === 0; ;) {
      const entry = this.#page.get(op);
      if (entry) return entry;
      const { Entries } = await readJournalPage(requester, this.#id, { from: this.#next }, callOptionsOf(this.#coding));
      if (Entries.length === 0 && isFromStart) throw changed(this.#id);
      isFromStart ||= Entries.length === 0;
      this.#next = Entries.length === 0 ? 0 : this.#next + Entries.length;
      const entries = await Promise.all(Entries.map((one) => decoded(this.#coding, one)));
      this.#page = new Map((entries as unknown as JournalEntry[]).map((one) => [one.op, one]));
    }
  }
}

function callOptionsOf({ options }: Coding): CallOptions {
  return present({ signal: options?.signal, timeoutMs: options?.timeoutMs, onRetry: options?.onRetry });
}

function changed(id: string): SlctError {
  return new SlctError("lock_error", `state ${id} was changed by somebody else`);
}
