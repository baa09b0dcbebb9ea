/**
 * Starts the next turn of a chat: it ends the last one, and adds its answer and the user's message to the history.
 */
import type { UIMessage } from "ai";
import type { Json } from "../../protocol/answers.js";
import { edited, type Edit, type HistoryLink, type Message } from "../../protocol/history.js";
import { valueBytesMax } from "../../protocol/large-values.js";
import { extendHistory, historyOption, journalOf, newHistory } from "../client/histories.js";
import { isSlctError } from "../values/errors.js";
import { restore, store } from "../values/json.js";
import type { ProcessRef } from "../values/reference.js";
import { sizeOf, sizeText } from "../values/size.js";
import { Refusal } from "./asks.js";
import type { Turn } from "./chunks.js";
import type { Ask } from "./posts.js";
import { hasWorkerForHistories, shownAnswer, storedAnswer } from "./stored-answer.js";
import { shownPart, type StoredMessage, type StoredPart } from "./told.js";
import { endTurn, linkOf, messagesOf, numberText, prefixOf, turnsMax, turnsOf, type Chat } from "./turns.js";

/** The input of a turn. With a link, `messages` has only the new one. */
interface Input {
  readonly messages: readonly Message[];
  readonly link?: HistoryLink;
}

/** A shorter chat is the input of its run as it is. */
const copiedBytesMax = 4 * 1024;
/** So much fits into a request, and into the commits of a run, without a store for large values. */
const unstoredBytesMax = 3 * 1024 * 1024;
/** A chat that must fit into a request keeps long outputs only up to this size. That leaves room for further turns. */
const crampedBytesMax = 2 * 1024 * 1024;
/** The history is a value. The outputs of tools leave room in it for the messages of the user. */
const answersBytesMax = valueBytesMax - 8 * 1024 * 1024;

/** Starts a turn, once for each name. */
export async function ask(chat: Chat, post: Ask): Promise<void> {
  const { client, workflow, key, signal } = chat;
  const hasStarted = async () => (await turnsOf(chat, { turn: post.turn })).length > 0;
  if (await hasStarted()) return;
  const last = await lastSeen(chat, post.seen);
  if (last === "outdated") {
    if (await hasStarted()) return;
    throw new Refusal(409, "This chat has messages that this page does not show. Load it again.");
  }
  const number = (last?.number ?? 0) + 1;
  if (number > turnsMax) throw new Refusal(413, `A chat can have at most ${turnsMax} turns. Begin a new one.`);
  const { messages, link } = last ? await inputAfter(chat, last, post) : { messages: [stored(post.message)] };
  const options = {
    ...chat.options,
    id: `${key}/${numberText(number)}`,
    labels: { ...chat.options.labels, turn: post.turn },
    signal,
    ...(link && { [historyOption]: link }),
  };
  const input = restore({ value: messages }) as UIMessage[];
  const { created } = await client
    .start(workflow as ProcessRef<UIMessage[], unknown>, input, options)
    .catch(ifTooLarge);
  if (!created && !(await hasStarted()))
    throw new Refusal(409, "Another message has arrived in this chat at the same time.");
}

/** The last turn, unless the page has not seen it. Undefined if the chat has none. */
async function lastSeen(chat: Chat, seen: Ask["seen"]): Promise<Turn | "outdated" | undefined> {
  const { client, signal } = chat;
  for (const name of seen ?? []) {
    const [turn] = await turnsOf(chat, { turn: name });
    if (turn === undefined) continue;
    return (await client.hasState(prefixOf(chat) + numberText(turn.number + 1), { signal })) ? "outdated" : turn;
  }
  const last = (await turnsOf(chat)).at(-1);
  return last !== undefined && seen !== undefined ? "outdated" : last;
}

async function inputAfter(chat: Chat, last: Turn, { message, removed = [] }: Ask): Promise<Input> {
  const { access, signal } = chat;
  const seen = await endTurn(chat, last);
  const link = linkOf(seen);
  const before = link ? undefined : await messagesOf(chat, seen);
  const shown = await shownAnswer(chat, last);
  const needsJournal = link === undefined || shown.announcers.size > 0 || shown.hasFailedCall;
  const journal = needsJournal ? await journalOf(access, seen, { signal }) : [];
  const bytesBefore = link?.bytes ?? sizeOf(before ?? []);
  const hasNewWorker = link !== undefined || hasWorkerForHistories(journal);
  const told = await storedAnswer(chat, shown, journal);
  // Without what the model was told, the answer has only notes in place of long outputs.
  const hasRoom = bytesBefore + sizeOf(stored(told)) <= crampedBytesMax || (hasNewWorker && (await canGrow(chat)));
  const kept = hasRoom ? told : { ...told, parts: shown.message.parts };
  const answer = await fitted(chat, kept, answersBytesMax - bytesBefore);
  const question = stored(message);
  const edit: Edit = { added: [answer, question], removed };
  const bytes = bytesBefore + sizeOf(edit.added);
  // A callback may go to a program that cannot read from the service.
  const isCalled = chat.options.callback !== undefined;
  if (link && bytes <= valueBytesMax && !isCalled)
    return { messages: [question], link: await extendHistory(access, { ...link, bytes }, edit, { signal }) };

  const messages = edited(before ?? (await messagesOf(chat, seen)), edit);
  const size = sizeOf(messages);
  if (size > valueBytesMax)
    throw new Refusal(413, `A chat can have at most ${sizeText(valueBytesMax)}. Remove messages, or begin a new one.`);
  const isWorthIt = size > (hasNewWorker ? copiedBytesMax : unstoredBytesMax);
  if (!isWorthIt || isCalled || !(await access.requester.has("endedOwners", { signal }))) return { messages };
  const end = { ...(link ?? (await newHistory(access, prefixOf(chat), last.runId, { signal }))), bytes: size };
  const rest = link ? edit : { added: messages, removed: [] };
  return { messages: [question], link: await extendHistory(access, end, rest, { signal }) };
}

/** Whether the nodes can take a chat that does not fit into a request: as a history, or as one large value. */
function canGrow({ access, options, signal }: Chat): Promise<boolean> {
  return options.callback === undefined
    ? access.requester.has("endedOwners", { signal })
    : access.store.exists({ signal });
}

function stored(message: UIMessage): Message {
  return store(message, "a message").value as Message;
}

/** An answer must never keep the next turn from its start. So what does not fit gives way to a note. */
async function fitted({ access, signal }: Chat, answer: StoredMessage, bytesLeft: number): Promise<Message> {
  const { parts, ...head } = stored(answer);
  const kept: Json[] = [];
  for (const part of parts) {
    const bytes = sizeOf(part);
    const isStorable = bytes <= unstoredBytesMax || (await access.store.exists({ signal }));
    const fits = bytes <= copiedBytesMax || (bytes <= bytesLeft && isStorable);
    kept.push(fits ? part : (noteFor(part as StoredPart, bytes) as Json));
    bytesLeft -= fits ? bytes : 0;
  }
  return { ...head, parts: kept };
}

function noteFor(part: StoredPart, bytes: number): StoredPart {
  const text = `This has ${sizeText(bytes)}, which is too much to keep in the chat.`;
  const isTool = "toolCallId" in part && part.state === "output-available";
  if (isTool && sizeOf(shownPart(part) as Json) <= unstoredBytesMax)
    return { ...part, toldToModel: { type: "text", value: text } };
  return { type: "text", text };
}

function ifTooLarge(error: unknown): never {
  if (!isSlctError(error, "too_large")) throw error;
  throw new Refusal(413, "This chat is too long for the service. Remove messages, or begin a new one.");
}
