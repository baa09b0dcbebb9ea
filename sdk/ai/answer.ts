/**
 * Reads the answer of one turn: the stream `ui` of its run, as one message that always has a proper end.
 *
 * Every reading gives the same chunks in the same order, so a page can continue by their number.
 */
import { readUIMessageStream, type UIMessage, type UIMessageChunk } from "ai";
import { inboxChannel } from "../../protocol/names.js";
import type { RunOut } from "../../protocol/runs.js";
import type { Client } from "../client.js";
import { approvalInbox } from "./names.js";
import { answerId } from "./posts.js";
import { Progress, type Asking } from "./progress.js";

export interface Turn {
  /** The name that the page has given it. */
  readonly name: string;
  readonly runId: string;
}

export interface Piece {
  readonly chunk: UIMessageChunk;
  /** The approval requests that the answer waits for after this chunk, if it waits for nothing else. */
  readonly blockers: readonly Asking[];
}

/** The error of a run may have details that are not for the user. */
const failed = "The answer has failed.";
const paused = "The answer is held up by a fault on the server.";

/** Follows an answer until its run ends, is paused, or waits only for approvals: `useChat` sends none while it reads. */
export async function* follow(client: Client, turn: Turn, given: AbortSignal): AsyncGenerator<Piece> {
  const left = new AbortController();
  const signal = AbortSignal.any([given, left.signal]);
  const progress = new Progress();
  const values = client.subscribe<UIMessageChunk>(turn.runId, "ui", { signal });
  const halted = client.getRun(turn.runId, { until: "ended", wait: Infinity, signal });
  halted.catch(() => undefined);
  try {
    yield { chunk: { type: "start", messageId: answerId(turn.name) }, blockers: [] };
    let errorText: string | undefined;
    for (let count = 0; ; count++) {
      const arrived = new AbortController();
      const { blockers } = progress;
      const next = await Promise.race([
        values.next(),
        halted.then((run) => (run.Status === "paused" && count >= countOf(run) ? ("paused" as const) : never())),
        blockers.length > 0 ? blocked(client, turn, { blockers, count }, [signal, arrived.signal]) : never(),
      ]);
      if (blockers.length > 0) arrived.abort();
      if (next === "blocked") return;
      if (next === "paused") return void (yield { chunk: { type: "error", errorText: paused }, blockers: [] });
      if (next.done) break;
      const chunk = next.value.value;
      // An error ends the page's reading, so it comes last. A retry of the run can also make it void.
      if (chunk.type === "error") errorText = chunk.errorText;
      else if (chunk.type === "finish") errorText = undefined;
      if (chunk.type === "error") continue;
      progress.add(chunk);
      const own = chunk.type === "start" ? { ...chunk, messageId: answerId(turn.name) } : chunk;
      yield { chunk: own, blockers: progress.blockers };
    }
    const { Status } = await halted;
    if (Status === "failed" || Status === "terminated") errorText ??= failed;
    for (const chunk of progress.endings()) yield { chunk, blockers: [] };
    if (errorText !== undefined) yield { chunk: { type: "error", errorText }, blockers: [] };
  } finally {
    left.abort();
  }
}

/** The answer of a run that has ended, as the page shows it. */
export async function readAnswer(client: Client, turn: Turn, signal: AbortSignal): Promise<UIMessage> {
  const chunks: UIMessageChunk[] = [];
  for await (const { chunk } of follow(client, turn, signal)) chunks.push(chunk);
  const stream = new ReadableStream<UIMessageChunk>({
    start(controller) {
      for (const chunk of chunks) controller.enqueue(chunk);
      controller.close();
    },
  });
  let answer: UIMessage = { id: answerId(turn.name), role: "assistant", parts: [] };
  for await (const message of readUIMessageStream({ stream })) answer = message;
  return answer;
}

export const inboxOf = ({ toolCallId }: Asking) => approvalInbox + toolCallId;

/** False as soon as a decision is stored, also if no worker has seen it yet. */
export function waitsFor(run: RunOut, { runId }: Turn, asking: Asking): boolean {
  const chan = inboxChannel(runId, inboxOf(asking));
  // The names in a record have their namespace.
  return run.Now.some(
    ({ Status, Cases = [] }) => Status === "waiting" && Cases.some(({ Chan }) => Chan?.endsWith(chan)),
  );
}

/** Resolves when the run waits for all `blockers`, and has published no more than `count` values. */
async function blocked(
  client: Client,
  turn: Turn,
  { blockers, count }: { blockers: readonly Asking[]; count: number },
  signals: AbortSignal[],
): Promise<"blocked"> {
  const signal = AbortSignal.any(signals);
  let run = await client.getRun(turn.runId, { signal });
  // A run that is cancelled keeps its waits until a worker takes it, but it is pending then.
  while (run.Status !== "waiting" || countOf(run) > count || !blockers.every((asking) => waitsFor(run, turn, asking)))
    run = await client.getRun(turn.runId, { after: run.Version, wait: Infinity, signal });
  return "blocked";
}

const countOf = (run: RunOut) => run.Streams?.["ui"] ?? 0;
const never = () => new Promise<never>(() => undefined);
