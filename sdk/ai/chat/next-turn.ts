/**
 * Starts the next turn of a chat: it ends the last one, and adds its answer and the user's message to the history.
 */
import type { UIMessage } from "ai";
import type { Json } from "../../../protocol/http/responses.ts";
import { edited, type Edit, type HistoryLink, type Message } from "../../../runs/format/values/history.ts";
import { valueBytesMax, type Escaped } from "../../../protocol/large-values.ts";
import { isEnd, type RunView } from "../../../runs/views/summary.ts";
import { extendHistory, historyOption, isAtEnd, journalOf, newHistory } from "../../client/runs/histories.ts";
import { isSlctError, ignoring } from "../../values/errors.ts";
import { restore, store } from "../../values/stored/json.ts";
import type { DefinitionRef } from "../../values/reference.ts";
import { sizeOf, sizeText } from "../../values/stored/size.ts";
import { measure } from "../../values/stored/walk.ts";
import { Refusal } from "./asks.ts";
import type { Turn } from "./chunks.ts";
import { noTurn, type Ask } from "./posts.ts";
import { shownAnswer, storedAnswer } from "./stored-answer.ts";
import { shownPart, type StoredMessage, type StoredPart } from "../model/told.ts";
import { endTurn, linkOf, messagesOf, numberText, prefixOf, stop, turnsMax, turnsOf, type Chat } from "./turns.ts";

/** The input of a turn. With a link, `messages` has only the new one. */
interface Input {
  readonly messages: readonly Message[];
  readonly link?: HistoryLink;
}

/** A shorter chat is the input of its run as it is. */
const copiedBytesMax = 4 * 1024;
/** This much fits into a request, and into the commits of a run, without a store for large values. */
const unstoredBytesMax = 3 * 1024 * 1024;
/**
 * The history is one value, and has that size limit. The outputs of tools must leave room in it for the messages of the
 * user.
 */
const answersBytesMax = valueBytesMax - 8 * 1024 * 1024;

/** A request may have one JSON value for each 6 characters, and 64 levels. */
const partValuesMax = 1000;
const charactersOfValue = 6;
const partDepthMax = 50;

/** Starts a turn, once for each name. */
export async function ask(chat: Chat, post: Ask): Promise<void> {
  const { client, workflow, key, signal } = chat;
  const hasStarted = async () => (await turnsOf(chat, { turn: post.turn })).length > 0;
  if (await hasStarted()) return;
  const last = await lastSeen(chat, post.seen);
  if (last === "outdated") {
    if (await hasStarted()) return;
    throw new Refusal(409, "This page does not show the chat as it is now. Load it again.");
  }
  const number = (last?.number ?? 0) + 1;
  if (number > turnsMax) throw new Refusal(413, `A chat can have at most ${turnsMax} turns. Begin a new one.`);
  const { messages, link } = last ? await inputAfter(chat, last, post) : { messages: [stored(post.message)] };
  const options = {
    ...chat.options,
    id: `${key}/${numberText(number)}`,
    labels: { ...chat.options.labels, turn: post.turn },
    signal,
    [historyOption]: link,
  };
  const input = restore({ value: messages }) as UIMessage[];
  const { created } = await client
    .start(workflow as DefinitionRef<UIMessage[], unknown>, input, options)
    .catch(ifTooLarge);
  if (!created && !(await hasStarted()))
    throw new Refusal(409, "Another message has arrived in this chat at the same time.");
  if (last) await stopIfRevived(chat, last);
}

/**
 * A repair may have reopened the turn just before its successor started. Once that exists, repairs of the turn are
 * refused.
 */
async function stopIfRevived(chat: Chat, turn: Turn): Promise<void> {
  const run = await chat.client
    .run(turn.runId)
    .get({ values: "none", signal: chat.signal })
    .catch(ignoring("not_found"));
  if (run && !isEnd(run.Status)) await stop(chat, turn);
}

/** The last turn, unless the page has not seen it. Undefined if the chat has none. */
async function lastSeen(chat: Chat, seen: Ask["seen"]): Promise<Turn | "outdated" | undefined> {
  const { client, signal } = chat;
  for (const name of seen ?? []) {
    const [turn] = name === noTurn ? [] : await turnsOf(chat, { turn: name });
    if (turn === undefined) continue;
    return (await client.hasState(prefixOf(chat) + numberText(turn.number + 1), { signal })) ? "outdated" : turn;
  }
  const last = (await turnsOf(chat)).at(-1);
  return seen === undefined || (last === undefined && seen.includes(noTurn)) ? last : "outdated";
}

async function inputAfter(chat: Chat, last: Turn, { message, removed = [] }: Ask): Promise<Input> {
  const { access, signal } = chat;
  const view = await endTurn(chat, last);
  const link = linkOf(view);
  const before = link ? undefined : await messagesOf(chat, view);
  const bytesBefore = link?.bytes ?? sizeOf(before ?? []);
  const answer = await answerOf(chat, last, view, bytesBefore);
  const question = stored(message);
  const edit: Edit = { added: [answer, question], removed };
  const bytes = bytesBefore + sizeOf(edit.added);
  if (link && bytes <= valueBytesMax && (await isAtEnd(access, link, { signal })))
    return { messages: [question], link: await extendHistory(access, { ...link, bytes }, edit, { signal }) };

  const messages = edited(before ?? (await messagesOf(chat, view)), edit);
  const size = sizeOf(messages);
  if (size > valueBytesMax)
    throw new Refusal(413, `A chat can have at most ${sizeText(valueBytesMax)}. Remove messages, or begin a new one.`);
  if (size <= copiedBytesMax) return { messages };
  const end = { ...(await newHistory(access, prefixOf(chat), last.runId, { signal })), bytes: size };
  return { messages: [question], link: await extendHistory(access, end, { added: messages, removed: [] }, { signal }) };
}

/** The answer of a turn as the chat keeps it. */
async function answerOf(chat: Chat, turn: Turn, view: RunView, bytesBefore: number): Promise<Message> {
  const { access, signal } = chat;
  const hasLink = linkOf(view) !== undefined;
  const shown = await shownAnswer(chat, turn);
  const isPlain = hasLink && view.status === "completed" && !shown.needsJournal;
  const journal = isPlain ? [] : await journalOf(access, view, { signal });
  return fitted(chat, await storedAnswer(chat, shown, journal), answersBytesMax - bytesBefore);
}

function stored(message: UIMessage): Message {
  return store(message, "a message").value as Message;
}

/** An answer must never keep the next turn from starting. So a note replaces each part that does not fit. */
async function fitted({ access, signal }: Chat, answer: StoredMessage, bytesLeft: number): Promise<Message> {
  const { parts, ...head } = stored(answer);
  const kept: Json[] = [];
  for (const part of parts) {
    const bytes = sizeOf(part);
    const isStorable = bytes <= unstoredBytesMax || (await access.store.exists({ signal }));
    const fits = bytes <= copiedBytesMax || (bytes <= bytesLeft && isStorable);
    kept.push(fits ? lightened(part) : (noteFor(part as StoredPart, bytes) as Json));
    bytesLeft -= fits ? bytes : 0;
  }
  return { ...head, parts: kept };
}

/**
 * The service limits the number and the depth of the JSON values in a request. So a part with too many is stored as a
 * string, which is one value.
 */
function lightened(part: Json): Json {
  const json = JSON.stringify(part);
  const { values, forms } = measure(part);
  const isHeavy = values > Math.max(partValuesMax, json.length / charactersOfValue) || depthOf(part) > partDepthMax;
  return isHeavy && forms === 0 ? ({ $slct: "escaped", json } satisfies Escaped) : part;
}

function depthOf(value: Json): number {
  if (typeof value !== "object" || value === null) return 0;
  return 1 + Object.values(value).reduce((deepest: number, inner) => Math.max(deepest, depthOf(inner)), 0);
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
