/**
 * Follows the answer of one turn for a page: the stream `ui` of its run.
 *
 * Every reading gives the same chunks in the same order, so a page can continue by their number.
 */
import type { UIMessageChunk } from "ai";
import { inboxChannel } from "../../../protocol/names.ts";
import type { RunOut } from "../../../protocol/http/runs.ts";
import { supersedes } from "../../../runs/format/values/streams.ts";
import type { Client } from "../../client.ts";
import { callEndedBy, Chunks, withoutVoid, type Turn, type Value } from "./chunks.ts";
import { agentSteps, approvalInbox } from "../agent/names.ts";
import type { Asking } from "./progress.ts";
import { storedEnds, type Reader } from "./stored-calls.ts";

export const stopReason = "stopped by the user";
/** The page gets these fixed texts, because the error of a run may have details that are not for the user. */
const failed = "The answer has failed.";
const paused = "The answer is held up by a fault on the server.";
const repaired = "The answer was changed on the server. Load the chat again.";

/**
 * Follows an answer until its run ends, is paused, or waits only for approvals. The last case is needed because
 * `useChat` sends no decisions while it reads. The reading also ends at a repair that makes a part of the page void,
 * because no chunk can take that back.
 */
export async function* follow(reader: Reader, turn: Turn): AsyncGenerator<UIMessageChunk> {
  const { client } = reader;
  const left = new AbortController();
  const signal = AbortSignal.any([reader.signal, left.signal]);
  const chunks = new Chunks(turn);
  const values = valuesOf(client, turn, signal);
  const halted = client.run(turn.runId).get({ until: "ended", wait: Infinity, values: "none", signal });
  halted.catch(() => undefined);
  try {
    yield chunks.first;
    for (let count = 0; ;) {
      const arrived = new AbortController();
      const { blockers } = chunks;
      const next = await Promise.race([
        values.next(),
        halted.then((run) => (run.Status === "paused" && count >= countOf(run) ? ("paused" as const) : never())),
        blockers.length > 0 ? blocked(client, turn, { blockers, count }, [signal, arrived.signal]) : never(),
      ]);
      if (blockers.length > 0) arrived.abort();
      if (next === "blocked") return;
      if (next === "paused") return void (yield { type: "error", errorText: paused });
      if (next.done && next.value === "repaired") return void (yield { type: "error", errorText: repaired });
      if (next.done) break;
      count = next.value.offset + 1;
      const chunk = chunks.next(next.value.value, next.value.step);
      if (chunk) yield chunk;
    }
    const run = await halted;
    // A limit cancels the run that it drops or replaces.
    const isDropped = run.Status === "cancelled" && countOf(run) === 0 && run.Error?.Message !== stopReason;
    const hasFailed = run.Status === "failed" || run.Status === "terminated" || isDropped;
    yield* chunks.last(await storedEnds(reader, turn, chunks), hasFailed ? failed : undefined);
  } finally {
    left.abort();
  }
}

/**
 * Notes the next value of the stream in `shown`, to detect a repair of the run that supersedes a part of the page.
 *
 * @param shown one value of each step of the agent that the page shows. One is enough, because a repair supersedes all
 *   values of a step together
 * @returns false if `later` supersedes one of them, so that the page must load the chat again
 */
function addTo(shown: Value[], later: Value): boolean {
  // A `reset-step` or an `abort` ends the unfinished attempt of a model call. The page handles both chunks itself, so
  // they do not count as a repair, although they may supersede that attempt.
  if (callEndedBy(later, shown.at(-1))) shown.pop();
  if (shown.some((earlier) => supersedes(later, earlier))) return false;
  const { step, stepName, value } = later;
  // The steps of tools are left out, because the next result of a tool replaces its earlier ones on the page.
  const isOwn = stepName === agentSteps.model || stepName === agentSteps.ui || stepName.startsWith(agentSteps.ask);
  // A `reset-step` shows nothing that a repair could supersede.
  if (isOwn && value.type !== "reset-step" && step !== shown.at(-1)?.step) shown.push(later);
  return true;
}

/** The values that the stream has now, without those that are void. */
export async function publishedSoFar(client: Client, { runId }: Turn, signal: AbortSignal): Promise<Value[]> {
  const values: Value[] = [];
  for await (const value of client.subscribe<UIMessageChunk>(runId, "ui", { signal, follow: false }))
    values.push(value);
  return withoutVoid(values);
}

async function* valuesOf(client: Client, turn: Turn, signal: AbortSignal): AsyncGenerator<Value, "ended" | "repaired"> {
  const values = await publishedSoFar(client, turn, signal);
  yield* values;
  const shown: Value[] = [];
  for (const value of values) addTo(shown, value);
  const { offset = -1, run } = values.at(-1) ?? {};
  for await (const later of client.subscribe<UIMessageChunk>(turn.runId, "ui", { signal, from: offset + 1, run })) {
    if (!addTo(shown, later)) return "repaired";
    yield later;
  }
  return "ended";
}

export function inboxOf({ approvalId }: Asking, { approvalSuffix }: Turn): string {
  return approvalInbox + approvalId.slice(0, approvalId.length - approvalSuffix.length);
}

/**
 * Whether the run waits for this decision. That is false as soon as a decision is stored, even if no worker has seen it
 * yet.
 */
function waitsFor(run: RunOut, turn: Turn, asking: Asking): boolean {
  const chan = inboxChannel(turn.runId, inboxOf(asking, turn));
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
  const options = { values: "none", signal: AbortSignal.any(signals) } as const;
  let run = await client.run(turn.runId).get(options);
  // A run that is cancelled keeps its waits until a worker takes it, but it is pending then.
  while (run.Status !== "waiting" || countOf(run) > count || !blockers.every((asking) => waitsFor(run, turn, asking)))
    run = await client.run(turn.runId).get({ after: run.Version, wait: Infinity, ...options });
  return "blocked";
}

const countOf = (run: RunOut) => run.Streams?.["ui"] ?? 0;
const never = () => new Promise<never>(() => undefined);
