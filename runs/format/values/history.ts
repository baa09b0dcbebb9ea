/**
 * The history of a chat: the messages that the runs of its turns share, so that each message is stored once.
 *
 * The history is a buffered channel that these runs own, and from which nobody receives. The input of such a run is
 * stored as a {@link HistoryLink}, and its code gets the messages. Each entry names the one before it, so the entries
 * of a turn that has never started do no harm.
 */
import type { Json } from "../../../protocol/http/responses.ts";

/** A link stands for all messages of a chat up to one entry. */
export type HistoryLink = {
  readonly $slct: "history";
  /** The channel of the history, without its namespace. */
  readonly chan: string;
  /** The key of the entry. */
  readonly last: string;
  /** How many entries the channel had, including this one. It can be off if two turns were started at once. */
  readonly count: number;
  /** The messages have at most this size. */
  readonly bytes: number;
};

export type Message = {
  readonly id: string;
  readonly role: string;
  readonly parts: readonly Json[];
};

/** One value in the channel of a history. A reader applies its fields in the order in which they are declared here. */
export type HistoryEntry = {
  readonly key: string;
  readonly after?: string;
  readonly messages: readonly Message[];
  /** The first item of `messages` is no new message. It holds further parts of the message before it. */
  readonly continues?: true;
  /** One more part of the last message. It has its own field, so that it can be stored as a large value. */
  readonly value?: Json;
  /** The IDs of messages that the user has removed. */
  readonly removed?: readonly string[];
};

/** What a turn does to the messages. */
export interface Edit {
  readonly added: readonly Message[];
  readonly removed: readonly string[];
}

/** An entry holds about this many characters of messages. A longer part becomes the `value` of an entry. */
const entryLengthMax = 64 * 1024;

export function isHistoryLink(value: unknown): value is HistoryLink {
  const { $slct, chan, last } = (value ?? {}) as Partial<HistoryLink>;
  return $slct === "history" && typeof chan === "string" && typeof last === "string";
}

/**
 * Applies an edit. If the chat already has an added message of the user, that message and all later ones are replaced.
 */
export function edited(before: readonly Message[], { added, removed }: Edit): Message[] {
  const messages = [...before];
  for (const message of added) add(messages, message);
  return without(messages, removed);
}

function add(messages: Message[], message: Message): void {
  const replaced = message.role === "user" ? messages.findIndex((one) => isSame(one, message)) : -1;
  if (replaced >= 0) messages.length = replaced;
  messages.push(message);
}

function isSame(one: Message, other: Message): boolean {
  return one.id === other.id && one.role === other.role;
}

/** Removes messages by ID. The last message is the question of the turn, so it always stays. */
function without(messages: Message[], removed: readonly string[] = []): Message[] {
  if (removed.length === 0) return messages;
  const ids = new Set(removed);
  return messages.filter(({ id }, at) => !ids.has(id) || at === messages.length - 1);
}

/** The messages up to the entry `last`. Undefined if an entry is missing. */
export function messagesIn(entries: ReadonlyMap<string, HistoryEntry>, last: string): Message[] | undefined {
  const chain: HistoryEntry[] = [];
  for (let key: string | undefined = last; key !== undefined;) {
    const entry = entries.get(key);
    if (entry === undefined || chain.push(entry) > entries.size) return undefined;
    key = entry.after;
  }
  let messages: Message[] = [];
  const extend = (parts: readonly Json[]) => {
    const message = messages.pop();
    if (message) messages.push({ ...message, parts: [...message.parts, ...parts] });
  };
  for (const entry of chain.reverse()) {
    for (const [at, message] of entry.messages.entries()) {
      if (at === 0 && entry.continues) extend(message.parts);
      else add(messages, message);
    }
    if (entry.value !== undefined) extend([entry.value]);
    messages = without(messages, entry.removed);
  }
  return messages;
}

/** The entries that store an edit, in their order. The caller links them. */
export function entriesOf({ added, removed }: Edit): Omit<HistoryEntry, "key" | "after">[] {
  type Draft = { messages: Message[]; continues?: true; value?: Json; removed?: readonly string[] };
  let entry: Draft = { messages: [] };
  let length = 0;
  const entries = [entry];
  const isFull = () => length > entryLengthMax || entry.value !== undefined;
  const begin = (next: Draft) => {
    entry = next;
    length = 0;
    entries.push(next);
  };
  for (const message of added) {
    if (isFull()) begin({ messages: [] });
    let parts: Json[] = [];
    entry.messages.push({ ...message, parts });
    length += JSON.stringify({ ...message, parts }).length;
    for (const part of message.parts) {
      if (isFull()) {
        parts = [];
        begin({ messages: [{ id: message.id, role: message.role, parts }], continues: true });
      }
      const partLength = JSON.stringify(part).length;
      if (partLength > entryLengthMax) entry.value = part;
      else parts.push(part);
      length += partLength;
    }
  }
  if (removed.length > 0) entry.removed = removed;
  return entries;
}
