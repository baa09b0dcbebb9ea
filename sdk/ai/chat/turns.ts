/**
 * A chat is a sequence of runs, one for each turn: `support/ada/0001`, `support/ada/0002`. This file finds, reads and
 * stops them.
 *
 * The input of a run is the whole chat up to the user's message, so the last run is all that a chat needs. Of two starts
 * with the same number only one succeeds, so the turns have one order. The label `turn` has the page's name for the turn.
 */
import type { UIMessage } from "ai";
import type { Json, StateOut } from "../../../protocol/http/responses.ts";
import { isHistoryLink, type HistoryLink, type Message } from "../../../runs/format/values/history.ts";
import { returnedIn } from "../../../runs/format/run.ts";
import { isEnd, type RunView } from "../../../runs/views/summary.ts";
import type { StartOptions } from "../../client.ts";
import { codingOf } from "../../client/runs/access.ts";
import { loadTurn } from "../../client/runs/histories.ts";
import { read } from "../../values/codecs/coding.ts";
import { restore } from "../../values/stored/json.ts";
import type { DefinitionRef } from "../../values/reference.ts";
import { stopReason } from "./answer.ts";
import { Refusal } from "./asks.ts";
import type { Turn } from "./chunks.ts";
import { withShownError, type ChatHandlerOptions } from "./error-texts.ts";
import type { ChatOut } from "./posts.ts";
import { shownAnswer } from "./stored-answer.ts";
import { stopMsMax, type Reader } from "./stored-calls.ts";
import { shownPart, type StoredMessage } from "../model/told.ts";

/** Options for the run that a request starts, if it starts one. */
export type TurnOptions = Pick<StartOptions, "callback" | "headers" | "labels" | "priority" | "timeout">;

export interface Chat extends Reader, ChatHandlerOptions {
  readonly workflow: DefinitionRef<UIMessage[], unknown> | string;
  readonly key: string;
  readonly options: TurnOptions;
}

const digits = 4;
export const turnsMax = 1000;
/** How often a new message looks at the problem of the answer that it has cancelled. */
const lookMs = 2000;

export async function readChat(chat: Chat): Promise<ChatOut> {
  const last = (await turnsOf(chat)).at(-1);
  if (last === undefined) return { turn: null, messages: [] };
  const value = await messagesOf(chat, await loadTurn(chat.access, last.runId, { signal: chat.signal }));
  return { turn: last.name, messages: (restore({ value }) as StoredMessage[]).map((one) => forPage(chat, one)) };
}

export async function readShown(chat: Chat, turn: Turn): Promise<UIMessage> {
  return forPage(chat, (await shownAnswer(chat, turn)).message);
}

function forPage(chat: Chat, stored: StoredMessage): UIMessage {
  const message = { ...stored, parts: stored.parts.map((part) => withShownError(shownPart(part), chat)) };
  delete message.refusedByModel;
  return message;
}

export async function findTurn(chat: Chat, name: string): Promise<Turn> {
  const [turn] = await turnsOf(chat, { turn: name });
  if (turn === undefined) throw new Refusal(404, "This chat has no such answer.");
  return turn;
}

export async function stop({ client, signal }: Chat, turn: Turn): Promise<void> {
  await client.run(turn.runId).cancel(stopReason, { signal });
}

/**
 * Cancels the answer if it is still open, which also resumes a paused one. An answer that is slow, or that no worker can
 * continue, is left to end by itself, so that its compensations run.
 */
export async function endTurn(chat: Chat, turn: Turn): Promise<RunView> {
  const { client, access, signal } = chat;
  if (turn.hasEnded) return loadTurn(access, turn.runId, { signal });
  await stop(chat, turn);
  for (let waitedMs = 0; waitedMs < stopMsMax; waitedMs += lookMs) {
    const { Status } = await client.run(turn.runId).get({ until: "ended", wait: lookMs, values: "none", signal });
    if (isEnd(Status) || isStuck(await client.getState(turn.runId, { journal: false, signal }))) break;
  }
  return loadTurn(access, turn.runId, { signal });
}

/**
 * Whether no worker can continue the run. The list of workers still has a worker that has just stopped, so this checks
 * whether another one has released the run.
 */
function isStuck({ Status, LastDetails }: StateOut): boolean {
  const code = Status === "pending" && returnedIn(LastDetails)?.code;
  return Status === "paused" || code === "no_version" || code === "code_changed";
}

export function linkOf({ run }: RunView): HistoryLink | undefined {
  return isHistoryLink(run?.input) ? run.input : undefined;
}

/** The messages up to the question of a turn, as they are stored. */
export async function messagesOf({ access, signal }: Chat, { state, run }: RunView): Promise<Message[]> {
  const { input } = (await read(codingOf(access, { signal }), { input: run?.input ?? null })) as { input: Json };
  if (Array.isArray(input)) return input as Message[];
  throw new TypeError(
    `chatHandler: cannot read the messages in ${state.ID}. Its workflow must not have keep: "result", and the client needs its codec`,
  );
}

export function prefixOf({ workflow, key }: Chat): string {
  return `${typeof workflow === "string" ? workflow : workflow.name}/${key}/`;
}

/** The part of the ID of a turn's run after {@link prefixOf}. */
export function numberText(number: number): string {
  return String(number).padStart(digits, "0");
}

/** The turns of a chat, in order. The first ones may be deleted by now. */
export async function turnsOf(chat: Chat, labels = {}): Promise<Turn[]> {
  const { client, signal } = chat;
  const prefix = prefixOf(chat);
  const turns: Turn[] = [];
  for (let page = {}; ;) {
    const { Runs, Cursor } = await client.listRuns({ prefix, labels, limit: turnsMax, signal, ...page });
    for (const { ID, Labels, Status } of Runs) {
      const name = Labels?.["turn"];
      const rest = ID.slice(ID.indexOf(prefix) + prefix.length);
      if (name === undefined || !/^\d+$/.test(rest)) continue;
      const number = Number(rest);
      const approvalSuffix = number === 1 ? "" : `~${number}`;
      turns.push({ name, number, runId: prefix + rest, approvalSuffix, hasEnded: isEnd(Status) });
    }
    if (Cursor === null) return turns;
    page = { cursor: Cursor };
  }
}
