/**
 * Reads what the journal of a turn has of its tool calls. The stream can lack a result, because a further step publishes it.
 */
import type { UIMessageChunk } from "ai";
import type { Json } from "../../../protocol/http/responses.ts";
import { closedChannelOf, errorOf, readAs } from "../../../runs/format/format.ts";
import { stepNameIn } from "../../../runs/format/operation.ts";
import type { JournalEntry, Stored } from "../../../runs/format/run.ts";
import type { Client } from "../../client.ts";
import { codingOf, type Access } from "../../client/runs/access.ts";
import { journalOf, loadTurn } from "../../client/runs/histories.ts";
import { read } from "../../values/codecs/coding.ts";
import { ignoring } from "../../values/errors.ts";
import { isLost, restore } from "../../values/stored/json.ts";
import type { Chunks, Turn } from "./chunks.ts";
import { agentSteps, notBegunCode } from "../agent/names.ts";
import { plain } from "../agent/plain.ts";
import { stopped } from "./progress.ts";
import type { ModelAnswer, Call } from "../agent/types.ts";
import { shown } from "../agent/ui.ts";

export interface Reader {
  readonly client: Client;
  readonly access: Access;
  readonly signal: AbortSignal;
}

export interface StoredCall extends Call {
  /** The journal entries of the call's branch. */
  readonly entries: readonly JournalEntry[];
}

type Result = { readonly value: unknown } | undefined;

/** How long a chat waits for the end of the work that it has cancelled. */
export const stopMsMax = 10_000;
/** Errors with these codes do not tell what a tool has done. */
const interruptions: readonly unknown[] = ["cancelled", "timeout", "worker_died"];

/**
 * Each call has a branch of its own. The branches follow the step `model`, in the order of its calls.
 * @param steps by the ID of each wanted call, the operation of that step
 */
export async function storedCalls(
  reader: Reader,
  journal: readonly JournalEntry[],
  steps: ReadonlyMap<string, string>,
): Promise<StoredCall[]> {
  const found: StoredCall[] = [];
  for (const step of new Set(steps.values())) {
    const entry = journal.find(({ op }) => op === step);
    const { calls = [] } = ((await resultIn(reader, entry))?.value ?? {}) as Partial<ModelAnswer>;
    for (const [at, call] of calls.entries()) {
      if (steps.get(call.shownId) !== step) continue;
      const branch = step.replace(/\d+$/, (last) => `${Number(last) + 1 + at}.`);
      found.push({ ...call, entries: journal.filter(({ op }) => op.startsWith(branch)) });
    }
  }
  return found;
}

/** The ends of the calls that the stream shows as running, as far as they are certain. */
export async function storedEnds(reader: Reader, { runId }: Turn, chunks: Chunks): Promise<UIMessageChunk[]> {
  const { access, signal } = reader;
  const { running } = chunks;
  if (running.size === 0) return [];
  const view = await loadTurn(access, runId, { signal });
  const journal = await journalOf(access, view, { signal });
  const calls = await storedCalls(reader, journal, running);
  const ends: UIMessageChunk[] = [];
  for (const [toolCallId, step] of running) {
    const entries = calls.find(({ shownId }) => shownId === toolCallId)?.entries ?? [];
    // A tool begins only when the answer of the model is stored. A repair may have removed that answer since.
    const isUnanswered = view.run?.retried === undefined && endsBefore(journal, step);
    if ((isUnanswered || isAborted(journal, step)) && !chunks.ofProvider.has(toolCallId) && !entries.some(hasBegun))
      ends.push({ type: "tool-output-error", toolCallId, errorText: stopped });
  }
  for (const call of calls) {
    const toolCallId = call.shownId;
    const output = await outputOf(reader, call, view.state.UpdatedAt + stopMsMax);
    const error = call.entries.filter(isOfTool).map(errorOf).at(0);
    if (output) ends.push({ type: "tool-output-available", toolCallId, output: shown(plain(output.value)) });
    else if (error && !error.maybeDone && !interruptions.includes(error.code))
      ends.push({ type: "tool-output-error", toolCallId, errorText: shown(error.message) });
  }
  return ends;
}

/**
 * A cancelled run does not wait for its activities, so only they have their results then.
 * @param deadlineMs the time until which this waits for an activity that still executes
 */
export async function outputOf(reader: Reader, { entries }: StoredCall, deadlineMs = 0): Promise<Result> {
  const { client, access, signal } = reader;
  const own = entries.find(isOfTool);
  const child = entries.find((entry) => entry.child !== undefined)?.child;
  if (own || child === undefined) return resultIn(reader, own);
  const options = { values: "none", signal } as const;
  let run = await client.run(child).get(options).catch(ignoring("not_found", "forbidden"));
  const wait = Math.floor(Math.min(deadlineMs - access.clock.now(), stopMsMax));
  if (run?.Status === "running" && wait > 0) run = await client.run(child).get({ ...options, until: "ended", wait });
  return run?.Status === "completed" ? { value: await client.run(child).result({ signal }) } : undefined;
}

/**
 * Whether the agent of this model call has ended after a cancellation. Only then does every call that has begun have an
 * entry.
 */
function isAborted(journal: readonly JournalEntry[], step: string): boolean {
  const scopeOf = (op: string) => op.replace(/\d+$/, "");
  return journal.some(({ op, is }) => stepNameIn(is) === agentSteps.abort && scopeOf(op) === scopeOf(step));
}

/** Whether the journal has the operation before this step, and not the step itself. */
function endsBefore(journal: readonly JournalEntry[], step: string): boolean {
  const before = step.replace(/\d+$/, (last) => String(Number(last) - 1));
  return journal.some(({ op }) => op === before) && !journal.some(({ op }) => op === step);
}

function hasBegun(entry: JournalEntry): boolean {
  // An aborted step has its own error as the cause.
  const { code, cause } = errorOf(entry) ?? {};
  return entry.child !== undefined || (isOfTool(entry) && code !== notBegunCode && cause?.code !== notBegunCode);
}

/** Whether this is the entry of the tool's step, or of the result of its activity. */
function isOfTool(entry: JournalEntry): boolean {
  return stepNameIn(entry.is)?.startsWith(agentSteps.tool) ?? closedChannelOf(entry) !== undefined;
}

/** The result of a step or of an activity. Undefined if it has failed. */
export async function resultIn({ access, signal }: Reader, entry: JournalEntry | undefined): Promise<Result> {
  if (entry === undefined || readAs(entry, "step")?.result?.lost !== undefined) return undefined;
  const whole: unknown = await read(codingOf(access, { signal }), entry as unknown as Json);
  const stored = (whole as { readonly data?: Stored }).data ?? (whole as Stored);
  const value = stored.value === undefined ? undefined : restore(stored);
  return stored.value === undefined || isLost(value) ? undefined : { value };
}
