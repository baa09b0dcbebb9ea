/**
 * A chat as a row of runs, one for each turn: `support/ada/0001`, `support/ada/0002`.
 *
 * The input of a run is the whole chat up to the user's message, so the last run is all that a chat needs. Of two starts
 * with the same number only one succeeds, so the turns have one order. The label `turn` has the page's name for the turn.
 */
import type { UIMessage } from "ai";
import { isEnd } from "../../protocol/summary.js";
import type { Client, RunOut, StartOptions } from "../client.js";
import { unless } from "../values/errors.js";
import type { ProcessRef } from "../values/reference.js";
import { follow, inboxOf, readAnswer, waitsFor, type Turn } from "./answer.js";
import { Refusal } from "./asks.js";
import type { ChatOut, Decision } from "./posts.js";

/** Options for the run that a request starts, if it starts one. */
export type TurnOptions = Pick<StartOptions, "callback" | "headers" | "labels" | "priority" | "timeout">;

export interface Chat {
  readonly client: Client;
  readonly workflow: ProcessRef<UIMessage[], unknown> | string;
  readonly key: string;
  readonly options: TurnOptions;
  readonly signal: AbortSignal;
}

interface Numbered extends Turn {
  readonly number: number;
}

const digits = 4;
const turnsMax = 1000;
/** It leaves room for the answer in a commit of 4 MiB. */
const historyBytesMax = 2 * 1024 * 1024;
/** How long a new message waits for the end of the answer that it has cancelled. */
const stopMsMax = 10_000;

export async function readChat(chat: Chat): Promise<ChatOut> {
  const last = (await turnsOf(chat)).at(-1);
  if (last === undefined) return { turn: null, messages: [] };
  const run = await chat.client.getRun(last.runId, { signal: chat.signal });
  return { turn: last.name, messages: messagesOf(run) };
}

export async function findTurn(chat: Chat, name: string): Promise<Turn> {
  const [turn] = await turnsOf(chat, { turn: name });
  if (turn === undefined) throw new Refusal(404, "This chat has no such answer.");
  return turn;
}

/** Starts a turn, once for each name. A message that the chat has already replaces that one and all after it. */
export async function ask(chat: Chat, name: string, message: UIMessage): Promise<void> {
  const { client, workflow, key, signal } = chat;
  const turns = await turnsOf(chat);
  if (turns.some((turn) => turn.name === name)) return;
  const last = turns.at(-1);
  const number = (last?.number ?? 0) + 1;
  if (number > turnsMax) throw new Refusal(413, `A chat can have at most ${turnsMax} turns. Begin a new one.`);
  const before = last ? await endTurn(chat, last) : [];
  const replaced = before.findIndex(({ id, role }) => id === message.id && role === "user");
  const messages = [...(replaced < 0 ? before : before.slice(0, replaced)), message];
  if (new TextEncoder().encode(JSON.stringify(messages)).length > historyBytesMax)
    throw new Refusal(413, `A chat can have at most ${historyBytesMax} bytes. Begin a new one.`);
  const options = {
    ...chat.options,
    id: `${key}/${String(number).padStart(digits, "0")}`,
    labels: { ...chat.options.labels, turn: name },
    signal,
  };
  const { created } = await client.start(workflow as ProcessRef<UIMessage[], unknown>, messages, options);
  if (!created && (await turnsOf(chat, { turn: name })).length === 0)
    throw new Refusal(409, "Another message has arrived in this chat at the same time.");
}

/**
 * Passes decisions to the run of a turn. They count only for requests that its answer has made and still waits for.
 * @returns the offset in the answer after these requests
 */
export async function decide({ client, signal }: Chat, turn: Turn, decisions: readonly Decision[]): Promise<number> {
  let offset = 0;
  for await (const { blockers } of follow(client, turn, signal)) {
    offset += 1;
    const decided = blockers.flatMap((asking) => {
      const decision = decisions.find(({ id }) => id === asking.approvalId);
      return decision ? [{ asking, ...decision }] : [];
    });
    if (decided.length === 0) continue;
    const run = await client.getRun(turn.runId, { signal });
    for (const { asking, approved, reason } of decided.filter(({ asking }) => waitsFor(run, turn, asking))) {
      const said = { approved, ...(reason !== undefined && { reason }) };
      // Of two decisions at the same time, only the first is stored.
      const requestId = `decision-${run.CreatedAt}`;
      await client.tell(turn.runId, inboxOf(asking), said, { requestId, signal }).catch(unless("ended"));
    }
    return offset;
  }
  throw new Refusal(404, "This answer has not asked for such an approval.");
}

export async function stop({ client, signal }: Chat, turn: Turn): Promise<void> {
  await client.cancel(turn.runId, "stopped by the user", { signal });
}

/** Cancels the answer if it goes on. @returns all messages, with that answer */
async function endTurn(chat: Chat, turn: Turn): Promise<UIMessage[]> {
  const { client, signal } = chat;
  let run = await client.getRun(turn.runId, { signal });
  if (!isEnd(run.Status)) {
    await stop(chat, turn);
    run = await client.getRun(turn.runId, { until: "ended", wait: stopMsMax, signal });
  }
  if (!isEnd(run.Status)) throw new Refusal(409, "The last answer has not stopped yet. Try again later.");
  return [...messagesOf(run), await readAnswer(client, turn, signal)];
}

function messagesOf({ ID, Input }: RunOut): UIMessage[] {
  if (Array.isArray(Input)) return Input as UIMessage[];
  throw new TypeError(
    `chatHandler: cannot read the messages in ${ID}. Its workflow must not have keep: "result", and the client needs its codec`,
  );
}

/** In order. The first ones may be deleted by now. */
async function turnsOf({ client, workflow, key, signal }: Chat, labels = {}): Promise<Numbered[]> {
  const prefix = `${typeof workflow === "string" ? workflow : workflow.name}/${key}/`;
  const turns: Numbered[] = [];
  for (let page = {}; ;) {
    const { Runs, Cursor } = await client.listRuns({ prefix, labels, limit: turnsMax, signal, ...page });
    for (const { ID, Labels } of Runs) {
      const [name, rest] = [Labels?.["turn"], ID.slice(ID.indexOf(prefix) + prefix.length)];
      if (name !== undefined && /^\d+$/.test(rest)) turns.push({ name, runId: prefix + rest, number: Number(rest) });
    }
    if (Cursor === null) return turns;
    page = { cursor: Cursor };
  }
}
