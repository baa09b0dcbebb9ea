/**
 * Decides what a rewind does with the values that the run has received in the dropped entries.
 *
 * Nobody sends a value twice, so a value returns to the run, unless its sender is dropped too. A client applies these
 * rules to the entries that it cuts off. A worker applies them to the entries that its probe drops, and to finished
 * iterations.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { isOpaque } from "../../../protocol/large-values.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { replyKeyIn } from "../../format/ask.ts";
import { closedChannelOf, readAs } from "../../format/format.ts";
import { readStepNotes } from "../../stored.ts";
import { inboxPrefix, isPrivateTo, isPromiseOf, questionStep } from "../../../protocol/names.ts";
import { parseLabel, stepNameIn } from "../../format/operation.ts";
import { childKey } from "../../format/random.ts";
import {
  storedSignalOf,
  type FailedIteration,
  type JournalEntry,
  type LoopNotes,
  type Received,
} from "../../format/run.ts";

/** The value that the run has received or sent with this entry. */
export function exchangeIn(entry: JournalEntry): ResultOut | undefined {
  const wait = readAs(entry, "wait");
  if (!wait?.isOk || wait.refusal || entry.returned) return undefined;
  const operation = parseLabel(entry.is);
  const fired = operation?.kind === "select" ? operation.cases[wait.case] : undefined;
  if (fired?.Op !== caseOps.recv && fired?.Op !== caseOps.send) return undefined;
  const select = { Select: entry.op, Case: wait.case, Op: fired.Op, Chan: String(fired.Chan) };
  const from = wait.from !== undefined && { From: wait.from };
  return { ...select, Data: wait.data ?? null, Ok: true, ...from, At: wait.firedAt, Index: 0 };
}

/** The channel of each value that these entries have sent or received, as `side` says. */
export function channelsUsed(entries: readonly JournalEntry[], side: ResultOut["Op"]): string[] {
  const exchanges = withFailedIterations(entries).flatMap((entry) => exchangeIn(entry) ?? []);
  return exchanges.flatMap(({ Op, Chan }) => (Op === side ? String(Chan) : []));
}

/** The channels to which these entries have sent. */
export function fedBy(entries: readonly JournalEntry[]): ReadonlySet<unknown> {
  return new Set(channelsUsed(entries, caseOps.send));
}

/** The position of the first of these entries that has received from a channel to which `later` has sent, or -1. */
export function firstSentBack(entries: readonly JournalEntry[], later: readonly JournalEntry[]): number {
  const fed = fedBy(later);
  return entries.findIndex((entry) => {
    const exchange = exchangeIn(entry);
    return exchange?.Op === caseOps.recv && fed.has(exchange.Chan);
  });
}

/** The entries, with those of the iterations in which loops have failed. */
export function withFailedIterations(entries: readonly JournalEntry[]): JournalEntry[] {
  return entries.flatMap((entry) => {
    const failed = failedIn(entry);
    return failed ? [entry, ...withFailedIterations(failed.journal)] : entry;
  });
}

export function failedIn(entry: JournalEntry): FailedIteration | undefined {
  return readAs(entry, "loop")?.failedIteration;
}

/**
 * Whether the code has chosen the ID of this entry's child.
 *
 * @param seed the seed of the run
 */
export function hasOwnId(seed: string, entry: JournalEntry): boolean {
  return !entry.child?.endsWith(childKey(seed, entry.op, readAs(entry, "effect") ?? {}));
}

/** What the finished iterations of the loops among these entries have received, by the operations of the loops. */
export function receivedByLoops(entries: readonly JournalEntry[]): [op: string, LoopNotes][] {
  return entries.flatMap((entry): [string, LoopNotes][] => {
    const failed = failedIn(entry);
    if (failed) return [[entry.op, failed.frame], ...Object.entries(failed.loops ?? {})];
    return readAs(entry, "loop") ? [[entry.op, entry]] : [];
  });
}

export interface Values {
  /** These values return to the run, in this order. */
  readonly returned: readonly ResultOut[];
  /**
   * These values do not return. The code sends them again, or they are decisions for an agent, or they are requests
   * that the run has not accepted.
   */
  readonly dropped: readonly ResultOut[];
  /** How many values finished iterations have received without keeping them. */
  readonly lost: number;
}

/** @param loops the running loops that are dropped with the entries */
export function valuesIn(
  { id, seed }: { readonly id: string; readonly seed: string },
  entries: readonly JournalEntry[],
  loops: readonly Received[] = [],
): Values {
  const all = withFailedIterations(entries);
  const exchanges = all.flatMap((entry) => exchangeIn(entry) ?? []);
  const fed = fedBy(entries);
  // A child whose ID the code has chosen is not started again, so it does not send its values again.
  const children = new Set(
    all.flatMap((entry) => (entry.child === undefined || hasOwnId(seed, entry) ? [] : entry.child)),
  );
  const accepted = new Set(all.filter(acceptsRequest).map(({ op }) => op));
  const questions = new Set(all.filter(isQuestion).map(({ op }) => op));
  const firstCalls = all.findIndex(hasToolCalls);
  const afterCalls = new Set(firstCalls < 0 ? [] : all.slice(firstCalls).map(({ op }) => op));
  const returns = ({ Select, Chan, Data }: ResultOut): boolean => {
    // A decision counts once. An agent that asks again needs a new one.
    if (questions.has(firstOpOfBranch(Select))) return false;
    // An agent in Python waits at inboxes of its program. The model may now ask for other calls.
    if (afterCalls.has(Select) && String(Chan).startsWith(`${inboxPrefix(id)}approve`)) return false;
    if (fed.has(Chan) || children.has(storedSignalOf(Data).from ?? "")) return false;
    // Only the run and those that it has started know a private channel.
    if (isPrivateTo(id, String(Chan))) return children.size === 0;
    return replyKeyIn(Data) === undefined || accepted.has(replyOp(Select));
  };
  const received = exchanges.filter(({ Op }) => Op === caseOps.recv);
  const finished = [...receivedByLoops(all).map(([, loop]) => loop), ...loops];
  return {
    returned: inOrder([...finished.flatMap((loop) => loop.received ?? []), ...received.filter(returns)]),
    dropped: received.filter((one) => !returns(one) && !isPrivateTo(id, String(one.Chan))),
    lost: finished.reduce((sum, { lostValues = 0 }) => sum + lostValues, 0),
  };
}

/** Whether an agent has asked for an approval in this step. */
export function isQuestion({ is }: JournalEntry): boolean {
  return stepNameIn(is)?.startsWith(questionStep) ?? false;
}

/**
 * Whether this entry is a response in which the model of an agent in Python may call a tool. If the response is encoded
 * or large, only its tokens show that it is one. It then counts, because a second question is safer than an old approval.
 */
export function hasToolCalls(entry: JournalEntry): boolean {
  const value = readAs(entry, "step")?.result?.value;
  if (isOpaque(value)) return readStepNotes(entry).counts !== undefined;
  const response = value as { readonly response?: { readonly output?: unknown } } | null | undefined;
  const output = response?.response?.output;
  return Array.isArray(output) && output.some((item: { readonly call_id?: unknown } | null) => item?.call_id);
}

/** Each tool call of an agent has a branch of its own, which begins with its question and then waits only for the decision. */
function firstOpOfBranch(op: string): string {
  return op.replace(/\d+$/, "1");
}

/** Whether this entry is a reply with a value. */
export function acceptsRequest(entry: JournalEntry): boolean {
  return entry.answer !== undefined && !entry.answer.error;
}

/** The operation that replies to the request which the select `op` has taken. */
export function replyOp(op: string): string {
  return `${op}.2.1`;
}

/** A channel gives its values in the order of the log. */
export function inOrder(values: readonly ResultOut[]): ResultOut[] {
  return values.toSorted((one, other) => one.At - other.At);
}

/**
 * Each commit of a loop repeats the values of its finished iterations. Above this many characters, it only counts them.
 */
const keptLengthMax = 2 * 1024;
/**
 * The service accepts JSON with 64 levels. The end of a run nests these values within its journal, or within the loops
 * around them, so they get only half.
 */
const keptLevelsMax = 32;

function isShallow(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return levels > 0 && Object.values(value).every((inner) => isShallow(inner, levels - 1));
}

/** A loop keeps the IDs of at most this many promises, because each commit repeats them. */
const keptPromisesMax = 5;

/**
 * The `promises` of a loop after an iteration with these entries.
 *
 * @param loops the frame of the loop, and the frames of the loops within it
 */
export function promisesIn(
  id: string,
  entries: readonly JournalEntry[],
  loops: readonly Received[],
): Pick<Received, "promises"> {
  const all = withFailedIterations(entries);
  const ended = receivedByLoops(all).map(([, loop]) => loop);
  const noted = [...loops, ...ended].flatMap(({ promises = [] }) => promises);
  const read = all.flatMap((entry) => closedChannelOf(entry) ?? []).filter((chan) => isPromiseOf(id, chan));
  const promises = [...new Set([...noted, ...read])].slice(-keptPromisesMax);
  return promises.length > 0 ? { promises } : {};
}

/** What a loop has received, after another iteration with these values. */
export function withValues({ received = [], lostValues = 0 }: Received, { returned, lost }: Values): Received {
  const all = [...received, ...returned];
  const count = lostValues + lost + all.length;
  if (count === 0) return {};
  const isWhole = count === all.length && JSON.stringify(all).length <= keptLengthMax && isShallow(all, keptLevelsMax);
  return isWhole ? { received: all } : { lostValues: count };
}
