/**
 * The messages that `prepareStep` has returned, in a form for the journal. Most of them are messages that it was given, so
 * the journal gets their positions and no second copy of the chat.
 */
import type { ModelMessage } from "ai";
import { plain, withUrls } from "../agent/plain.ts";

export interface MessagesChange {
  /** The number of known messages. If a deployment changes it, the positions mean nothing. */
  readonly knownCount: number;
  readonly items: readonly Item[];
}

type Item =
  | { readonly from: number; readonly to: number }
  /** A message with the content of a known one. */
  | { readonly contentAt: number; readonly head: object }
  | { readonly message: ModelMessage };

export function messagesChange(
  known: readonly ModelMessage[],
  { after }: { after: readonly ModelMessage[] },
): MessagesChange {
  const texts = new Map<unknown, string>();
  const textOf = (value: unknown) => {
    if (!texts.has(value)) texts.set(value, JSON.stringify(plain(value)));
    return texts.get(value);
  };
  const hasSameHead = (one: ModelMessage, other: ModelMessage) => textOf(headOf(one)) === textOf(headOf(other));
  const positions = new Map(known.map(({ content }, at) => [textOf(content), at] as const).reverse());

  const items: Item[] = [];
  for (const message of after) {
    const last = items.at(-1);
    const range = last && "to" in last ? last : undefined;
    const content = textOf(message.content);
    const follows = range !== undefined && textOf(known[range.to]?.content) === content;
    const at = follows ? range.to : positions.get(content);
    if (at === undefined) items.push({ message: plain(message) as unknown as ModelMessage });
    else if (!hasSameHead(message, known[at] as ModelMessage)) items.push({ contentAt: at, head: headOf(message) });
    else if (follows) items[items.length - 1] = { from: range.from, to: at + 1 };
    else items.push({ from: at, to: at + 1 });
  }
  return { knownCount: known.length, items };
}

function headOf(message: ModelMessage): object {
  return plain({ ...message, content: undefined }) as object;
}

/** Undefined if the change was made for other messages. */
export function changedMessages(known: readonly ModelMessage[], change: MessagesChange): ModelMessage[] | undefined {
  if (known.length !== change.knownCount) return undefined;
  return change.items.flatMap((item) => {
    if ("from" in item) return known.slice(item.from, item.to);
    if ("message" in item) return withUrls([item.message]);
    return [{ ...item.head, content: known[item.contentAt]?.content } as ModelMessage];
  });
}
