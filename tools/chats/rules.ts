/**
 * The rules. Each gives a sentence for each violation in the outcome of a case.
 */
import { isToolUIPart, type UIMessage } from "ai";
import { isEnd } from "../../runs/views/summary.ts";
import { answerId } from "../../sdk/ai/chat/posts.ts";
import type { Event, History } from "./history.ts";
import { callName, linesOfPage, linesOfPart, linesOfPrompt, textOf } from "./lines.ts";
import type { Outcome } from "./play.ts";
import { turnPrefix } from "./stage.ts";
import type { Page } from "./tab.ts";
import { secret, toolApproval } from "./tools.ts";

const rules = {
  "no-approval": withoutApproval,
  repeated: repeatedCalls,
  "replaced-turn": callsOfReplacedTurns,
  "after-stop": callsAfterStop,
  "lost-decision": lostDecisions,
  "page-hangs": hangingPages,
  "pages-differ": differentPages,
  "model-differs": differentRequest,
  "journal-differs": differentJournals,
  "secret-shown": shownSecrets,
  escaped: escapes,
} satisfies Record<string, (outcome: Outcome) => Iterable<string>>;

export type RuleName = keyof typeof rules;
export const ruleNames = Object.keys(rules) as RuleName[];
/** The first violation of each broken rule. */
export type Verdict = ReadonlyMap<RuleName, string>;

export function judge(outcome: Outcome): Verdict {
  const verdict = new Map<RuleName, string>();
  for (const name of ruleNames) {
    const [first] = rules[name](outcome);
    if (first !== undefined) verdict.set(name, first);
  }
  return verdict;
}

/** The executions of the same call up to this one. */
function executionsUpTo(history: History, { order, index }: Event<"execution">): Event<"execution">[] {
  return history.all("execution").filter((other) => other.order === order && other.index <= index);
}

/** The repairs that may have made this execution a repetition. */
function repairsBefore(history: History, { order, atMs }: Event<"execution">): Event<"repair">[] {
  const call = history.all("call").find((one) => one.order === order);
  return history.all("repair").filter(({ beganMs, index }) => beganMs <= atMs && index > (call?.index ?? 0));
}

const isRewind = ({ verb }: Event<"repair">) => verb === "reset" || verb === "fork";
const countKeys = (executions: readonly Event<"execution">[]) => new Set(executions.map(({ key }) => key)).size;

/** Each idempotency key uses up one approval. Only a reset or a fork behind the question repeats an approved call without one. */
function* withoutApproval({ history }: Outcome): Iterable<string> {
  for (const execution of history.all("execution").filter(({ tool }) => tool in toolApproval)) {
    const { order, index, run } = execution;
    const approvals = history.all("click").filter((one) => one.order === order && one.approved && one.index < index);
    const rewinds = repairsBefore(history, execution).filter(isRewind);
    const ordered = rewinds.filter(({ asksAgain }) => !asksAgain.includes(order));
    const keys = countKeys(executionsUpTo(history, execution));
    if (approvals.length === 0 || keys > approvals.length + ordered.length)
      yield `${run} has executed order ${order} with key number ${keys}, after ${approvals.length} approvals`;
  }
}

/** A call gets a new key only from a reset or a fork. It repeats a key only after these, or after the death of its worker. */
function* repeatedCalls({ history }: Outcome): Iterable<string> {
  for (const execution of history.all("execution")) {
    const { order, index, key, run } = execution;
    const executions = executionsUpTo(history, execution);
    const rewinds = repairsBefore(history, execution).filter(isRewind);
    if (countKeys(executions) > 1 + rewinds.length) yield `${run} has executed order ${order} again with a new key`;
    const attempt = executions.filter((other) => other.key === key).at(-2);
    if (attempt === undefined) continue;
    const hasDied = history.all("kill").some((kill) => kill.index > attempt.index && kill.index < index);
    if (!hasDied && !rewinds.some(({ atMs }) => atMs >= attempt.atMs))
      yield `${run} has executed order ${order} again, although its worker has lived`;
  }
}

/** The posts that have started the turns, in their order. */
const asksIn = (history: History) => history.all("post").filter(({ action }) => action === "ask");
/** Undefined for a fork. */
const numberOf = (run: string) => (run.startsWith(turnPrefix) ? Number(run.slice(turnPrefix.length)) : undefined);

/** A fork is a run of its own, so it counts only if its original was replaced before. */
function* callsOfReplacedTurns({ history }: Outcome): Iterable<string> {
  const successorOf = (run: string) => asksIn(history)[numberOf(run) ?? Infinity];
  for (const { run, order, index } of history.all("execution")) {
    const fork = history.all("repair").find((repair) => repair.verb === "fork" && repair.run === run);
    const isReplaced = fork
      ? (successorOf(fork.original)?.atMs ?? Infinity) < fork.beganMs
      : (successorOf(run)?.index ?? Infinity) < index;
    if (isReplaced) yield `${run} has executed order ${order}, although the chat had a later turn`;
  }
}

function* callsAfterStop({ history }: Outcome): Iterable<string> {
  for (const { run, order, index } of history.all("execution")) {
    const name = asksIn(history)[(numberOf(run) ?? 0) - 1]?.turn;
    const stop = history.all("post").findLast((one) => one.action === "stop" && one.turn === name && one.index < index);
    if (stop === undefined) continue;
    const isRevived = history.all("repair").some((repair) => repair.run === run && repair.atMs >= stop.atMs);
    if (!isRevived) yield `${run} has begun order ${order} after its stop`;
  }
}

/** A question that was decided in time is neither open nor expired, unless a repair has asked it again. */
function* lostDecisions({ history, played, atRest }: Outcome): Iterable<string> {
  const calls = atRest.reloaded.messages.flatMap(({ parts }) => parts.filter(isToolUIPart));
  for (const { order, atMs } of history.all("decided")) {
    const madeMs = history.all("call").find((call) => call.order === order)?.atMs ?? 0;
    const isRepaired = history.all("repair").some((repair) => repair.verb === "reset" && repair.atMs >= atMs);
    if (isRepaired || atMs >= madeMs + played.setup.approvalTimeoutMs) continue;
    const call = calls.find(({ input }) => callName(input) === callName({ order }));
    if (call?.state === "approval-requested" || call?.approval?.reason?.includes("in time"))
      yield `the decision about order ${order} has not reached the run`;
  }
}

function pagesOf({ atRest, atEnd }: Outcome): Page[] {
  return [...atRest.tabs, atRest.reloaded, atEnd.tab, atEnd.reloaded];
}

const isUnfinished = (part: UIMessage["parts"][number]) =>
  isToolUIPart(part) && (!part.state.startsWith("output-") || ("preliminary" in part && part.preliminary === true));

/** Each page ends ready or with an error. A new page has an error only for a broken turn, and no turn stays open without a question. */
function* hangingPages(outcome: Outcome): Iterable<string> {
  const { atRest, atEnd } = outcome;
  for (const { tab, status } of pagesOf(outcome))
    if (status !== "ready" && status !== "error") yield `${tab} stays ${status}`;
  const { reloaded, lastTurn } = atRest;
  if (reloaded.error !== undefined && lastTurn && (lastTurn.Status === "completed" || !isEnd(lastTurn.Status)))
    yield `${reloaded.tab} shows "${reloaded.error}", although its turn is ${lastTurn.Status}`;
  for (const { ID, Status } of atEnd.turns) if (!isEnd(Status)) yield `${ID} stays ${Status}`;
  const open = atEnd.reloaded.messages.flatMap(({ parts }) => parts.filter(isUnfinished).flatMap(linesOfPart));
  if (open.length > 0) yield `the ended chat shows ${textOf(open)}`;
}

/**
 * A tab shows what a reload shows. It holds no connection after an answer or at a question, so it cannot know of repairs, of
 * other tabs, and of what has followed a question that it still shows.
 */
function* differentPages({ history, atRest, atEnd }: Outcome): Iterable<string> {
  const isCurrent = ({ tab, loadedMs, messages }: Page) => {
    const foreign = [...history.all("repair"), ...history.all("post").filter((post) => post.tab !== tab)];
    const asks = messages.at(-1)?.parts.some((part) => isToolUIPart(part) && part.state === "approval-requested");
    return !asks && !foreign.some(({ atMs }) => atMs >= loadedMs && atMs < atRest.reloaded.loadedMs);
  };
  const pairs = atRest.tabs.filter(isCurrent).map((tab) => ({ tab, reloaded: atRest.reloaded }));
  for (const { tab, reloaded } of [...pairs, atEnd]) {
    const shown = textOf(linesOfPage(tab.messages));
    const loaded = textOf(linesOfPage(reloaded.messages));
    if (shown !== loaded) yield `${tab.tab} shows [${shown}], and a reload shows [${loaded}]`;
  }
}

/** The model gets what the page shows, except for what the page marks as left out. */
function* differentRequest({ atEnd, lastRequests }: Outcome): Iterable<string> {
  const { messages, error } = atEnd.reloaded;
  // A failed answer has no mark, so only its first request must be whole.
  const request = lastRequests.at(error === undefined ? -1 : 0);
  if (request === undefined) return void (yield "the last message has not reached the model");
  const before = messages.slice(0, messages.findLastIndex(({ role }) => role === "user") + 1);
  const leftOut = leftOutOf(messages.slice(before.length), before);
  const shown = textOf(linesOfPage(before).filter(({ name }) => !leftOut.has(name)));
  const told = textOf(linesOfPrompt(request).filter(({ name }) => !leftOut.has(name)));
  if (shown !== told) yield `the page shows [${shown}], and the model has got [${told}]`;
}

/** The names of the lines that the marks of `answer` mean. */
function leftOutOf(answer: readonly UIMessage[], messages: readonly UIMessage[]): Set<string> {
  const marks = answer.flatMap(({ parts }) =>
    parts.flatMap((part) => (part.type === "data-slct-left-out" ? part : [])),
  );
  const ids = marks.flatMap(({ data }) => Object.values(data as Record<string, string[]>).flat());
  const marked = messages.flatMap(({ id, parts }) =>
    parts.filter((part) => ids.includes(id) || (isToolUIPart(part) && ids.includes(part.toolCallId))),
  );
  return new Set(marked.flatMap(linesOfPart).map(({ name }) => name));
}

/** An answer shows the receipts that its journal had when the next turn began, and no others. */
function* differentJournals({ atEnd: { turns, reloaded } }: Outcome): Iterable<string> {
  for (const [at, { ID, Labels, records }] of turns.entries()) {
    const answer = reloaded.messages.find(({ id }) => id === answerId(Labels?.["turn"] ?? ""));
    // The user has regenerated it.
    if (answer === undefined) continue;
    const shown = linesOfPage([answer]).flatMap(({ end }) => (end?.startsWith("receipt") ? end : []));
    const stored = records.filter(({ Name, Status }) => Name?.startsWith("tool ") && Status === "completed");
    for (const { Output, EndedAt = 0 } of stored)
      if (EndedAt <= (turns[at + 1]?.CreatedAt ?? Infinity) && !shown.some((receipt) => receipt === Output))
        yield `${ID} has stored ${JSON.stringify(Output)}, and the page shows [${textOf(linesOfPage([answer]))}]`;
    for (const receipt of shown)
      if (!stored.some(({ Output }) => Output === receipt))
        yield `the page shows ${receipt}, which ${ID} has not stored`;
  }
}

function* shownSecrets(outcome: Outcome): Iterable<string> {
  for (const page of pagesOf(outcome))
    if (JSON.stringify(page).includes(secret)) yield `${page.tab} has got the text of a tool's error`;
}

/** A bug in the agent pauses its run, and the next message terminates that. */
function* escapes({ history, atEnd }: Outcome): Iterable<string> {
  for (const { ID, Status, Error: end } of atEnd.turns)
    if (Status === "terminated" && end?.Message.includes("new message")) yield `${ID} was paused`;
  for (const { error } of history.all("escape")) yield error instanceof Error ? String(error.stack) : String(error);
}
