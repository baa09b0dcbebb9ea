/** The entries of a history give the messages that the edits give. */
import { expect, test } from "vitest";
import { edited, entriesOf, messagesIn, type HistoryEntry, type Message } from "../../../runs/format/values/history.ts";
import { randomOf } from "../../raft/node.ts";

test.each([1, 2, 3, 4, 5])("random edits, of which some never start a turn, seed %i", (seed) => {
  const random = randomOf(seed);
  const below = (count: number) => Math.floor(random() * count);
  const part = () => ({ type: "text", text: "x".repeat([10, 30_000, 70_000][below(3)] ?? 0) });
  const message = (id: string, role: string): Message => ({ id, role, parts: Array.from({ length: below(5) }, part) });
  const entries = new Map<string, HistoryEntry>();
  let [messages, last]: [Message[], string | undefined] = [[], undefined];
  for (let turn = 0; turn < 40; turn++) {
    const removed = messages.filter(() => below(15) === 0).map(({ id }) => id);
    const edit = { added: [message(`a${turn}`, "assistant"), message(`q${below(60)}`, "user")], removed };
    let key: string | undefined = last;
    for (const content of entriesOf(edit)) {
      expect(JSON.stringify(content.messages).length).toBeLessThan(130 * 1024);
      const entry: HistoryEntry = { key: `k${entries.size}`, ...(key !== undefined && { after: key }), ...content };
      entries.set((key = entry.key), entry);
    }
    if (below(4) > 0) [messages, last] = [edited(messages, edit), key];
    if (last !== undefined) expect(messagesIn(entries, last)).toEqual(messages);
  }
  entries.delete(last ?? "");
  expect(messagesIn(entries, last ?? "")).toBeUndefined();
});
