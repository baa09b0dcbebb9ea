/**
 * What helps a run or a plain state, as a list of actions. The command shows one as a command line, and the console as a button
 * or a link.
 */
import type { LinkOut, WaitOut, WhyOut } from "../../protocol/http/inspection.ts";
import { objectionToChange } from "../format/internal.ts";
import { resultOwner } from "../../protocol/frozen/names.ts";
import { inboxName, isInboxOf, isPromiseOf, isReceiptChannel, ownerOf, requestNameIn } from "../../protocol/names.ts";
import type { LimitWaitOut, RecordOut, RunOut, RunProblemOut } from "../../protocol/http/runs.ts";
import { subjectOf, type Situation } from "./situation.ts";
import { isOfLimit } from "../../protocol/frozen/limits.ts";
import { inboxesOf, inboxNamesIn } from "./waiting.ts";

export type Action = (Look | Change) & {
  /** What a person does first, or instead, outside of slct. It ends with "then" or "or". */
  readonly preface?: string;
};

type Look =
  | { readonly kind: "explain" | "watch" | "timeline" | "history" | "data" | "previewRetry"; readonly id: string }
  | { readonly kind: "listRetrying"; readonly type: string }
  | { readonly kind: "listWorkers" | "listLimits" };

type Change =
  | { readonly kind: "resume"; readonly id: string; readonly isState?: true }
  | { readonly kind: "ask"; readonly id: string; readonly name: string }
  | { readonly kind: "retry" | "cancel" | "terminate"; readonly id: string }
  | { readonly kind: "tell"; readonly id: string; readonly inbox: string; readonly chan: string }
  | { readonly kind: "send" | "receive" | "resolve"; readonly chan: string }
  | { readonly kind: "setLimit"; readonly id: string; readonly limit: LimitWaitOut };

/** A change by hand, for a person who does not want to wait or to deploy. */
export type RepairAdvice = { readonly id: string } & (
  { readonly kind: "tryNow" | "changeVersion" } | { readonly kind: "settle" | "reset"; readonly step: string }
);

/** What stands before the command or the button of a repair. */
export const repairPrefaces: Readonly<Record<RepairAdvice["kind"], string>> = {
  tryNow: "To try at once:",
  settle: "If you have done its work by hand:",
  reset: "To see what a reset repeats:",
  changeVersion: "To see what a reset repeats:",
};

/** At most this many inboxes get an action, and at most this many other waits. */
const waitsMax = 4;

const hints: Readonly<Partial<Record<RunProblemOut["Code"], string>>> = {
  retrying: "If its last attempt fails too, the step fails, and the run may compensate its work.",
  no_worker: "If no worker will come, terminate the run.",
  no_version: "To continue with another version, reset the run to a step, or deploy that version with migrate.",
  code_changed:
    "To continue with the new code, reset the run to the changed operation. A forced resume instead sets aside the work that does not fit.",
  bug: "A resumed run repeats no finished step. If the bug has passed a catch or finally with steps, the run is paused again and names them.",
  too_large: "If neither the code nor the limit can change, terminate the run.",
  given_back: "The run continues by itself once the cause is gone.",
  refused: "A resumed run sends its commit again.",
  owed: "A retry only finishes the compensation, with the same idempotency key.",
  out_of_attempts: "Find out why its workers or its callback did not finish.",
};

export function hintOf({ run }: Situation): string | undefined {
  const problem = ownProblemOf(run);
  if (problem === undefined) return undefined;
  if (isExhausted(problem)) return "A resume gives the step all its attempts again, with the same idempotency key.";
  return hints[problem.Code];
}

/** Whether the retry policy of a step has paused the run. */
function isExhausted({ Code, Op }: RunProblemOut): boolean {
  return Code === "out_of_attempts" && Op !== undefined;
}

/** The problem of a run, unless it is `stuck`. The advice for a stuck run follows from the runs that it waits for. */
export function ownProblemOf(run: RunOut | undefined): RunProblemOut | undefined {
  return run?.Problem?.Code === "stuck" ? undefined : run?.Problem;
}

/** The cancellation or the timeout that no worker has given to the code yet. */
export function unreadCancellationOf(run: RunOut | undefined): RecordOut | undefined {
  return run?.Now.find(({ Kind }) => Kind === "cancel");
}

/** The repairs for the problem of the run, or else for the problem of the first run that blocks it. */
export function repairsOf(situation: Situation): RepairAdvice[] {
  const run = ownProblemOf(situation.run) ? situation.run : situation.blockers?.[0]?.run;
  if (run?.Problem === undefined || objectionToChange(run.ID, "reset") !== undefined) return [];
  const {
    ID: id,
    Problem: { Code, Op, NextAt },
  } = run;
  if (Code === "no_version" && !run.Activity && run.CodeVersion) return [{ kind: "changeVersion", id }];
  if (Code === "code_changed" && Op !== undefined) return [{ kind: "reset", id, step: Op }];
  if ((Code !== "retrying" && Code !== "out_of_attempts") || Op === undefined) return [];
  const settle: RepairAdvice = { kind: "settle", id, step: stepAt(run, Op) };
  return NextAt === undefined ? [settle] : [{ kind: "tryNow", id }, settle];
}

/** The name of the step, or its operation if another open step has the same name. */
function stepAt({ Now }: RunOut, op: string): string {
  const name = Now.find(({ Op }) => Op === op)?.Name;
  return name && Now.filter(({ Name }) => Name === name).length === 1 ? name : op;
}

/** Lists the actions that help, with the most useful one first and without duplicates. */
export function actionsOf(situation: Situation): [Action, ...Action[]] {
  const { run } = situation;
  const look: Action = { kind: run ? "timeline" : "history", id: subjectOf(situation).ID };
  const all: Action[] = [...remediesOf(situation), look, ...forWaits(situation)];
  if (run && unreadCancellationOf(run) && !all.some(({ kind }) => kind === "terminate"))
    all.push({ kind: "terminate", id: run.ID });
  if (run?.Limit) all.push({ kind: "listLimits" });
  const [first = look, ...rest] = new Map(all.map((action) => [JSON.stringify(action), action])).values();
  return [first, ...rest];
}

/** The actions against the first cause that applies. */
function remediesOf(situation: Situation): Action[] {
  const { why, run, holder, blockers } = situation;
  const { ID, Status } = subjectOf(situation);
  const isBlocked = Status === "waiting" && !why?.Circle;
  // If a holder waits at the next limit, more room in this one only moves the run there.
  const limit = isBlocked ? (holder?.Limit ?? run?.Limit) : undefined;
  const atLimit = limit ? forLimit(ID, limit) : [];
  const problem = ownProblemOf(run);
  if (run && problem) return [...atLimit, ...forProblem(run, problem, situation)];
  if (atLimit.length > 0) return atLimit;
  const blocker = isBlocked ? blockers?.[0]?.run : undefined;
  return blocker ? forBlocker(blocker) : forStatus(situation);
}

/** There is no action if the limit cannot be set, because no worker has declared it or the token may not read it. */
function forLimit(id: string, limit: LimitWaitOut): Action[] {
  if (limit.UnservedSince !== undefined) return [{ kind: "listWorkers", preface: "start a worker, then" }];
  if (limit.HeldUntil !== undefined) return [{ kind: "watch", id, preface: "wait until the hold ends, then" }];
  return limit.Declared === undefined ? [] : [{ kind: "setLimit", id, limit, preface: "wait, or" }];
}

function forProblem(run: RunOut, { Code }: RunProblemOut, { others, canRetry = true }: Situation): Action[] {
  const { ID: id, Type: type, Status, CodeVersion, Activity } = run;
  const timeline: Action = { kind: "timeline", id };
  switch (Code) {
    case "retrying": {
      const list: Action = { kind: "listRetrying", type };
      return others?.count ? [list, timeline] : [timeline, list];
    }
    case "held":
      return [{ kind: "watch", id, preface: "end the hold, then" }];
    case "no_worker":
      if (unreadCancellationOf(run))
        return [{ kind: "terminate", id, preface: `start a worker for ${type}, or` }, { kind: "listWorkers" }];
      return [{ kind: "listWorkers", preface: `start a worker for ${type}, then` }];
    case "no_version": {
      const code = CodeVersion ? `version ${CodeVersion}` : "a newer worker";
      const missing = Activity ? `the activity ${Activity}` : code;
      return [{ kind: "terminate", id, preface: `deploy ${missing}, or` }, { kind: "listWorkers" }];
    }
    case "code_changed": {
      const kind = Status === "paused" ? "resume" : "watch";
      return [{ kind, id, preface: "deploy the code that this run began with, then" }];
    }
    case "given_back":
      return [{ kind: "watch", id, preface: "remove the cause that the worker names, then" }];
    case "refused":
      return [{ kind: "resume", id, preface: "remove the cause of this refusal, then" }];
    case "bug":
      return [{ kind: "resume", id, preface: "correct the code and deploy it, then" }];
    case "too_large":
      return [{ kind: "resume", id, preface: "deploy code that stores less, or raise the limit, then" }];
    case "owed":
      return [canRetry ? { kind: "retry", id, preface: "remove the cause of that failure, then" } : timeline];
    case "stalled":
      return [
        { kind: "watch", id, preface: "if the step hangs, stop its worker so that it gets another attempt, then" },
      ];
    case "stuck":
      return [{ kind: "explain", id }];
    case "out_of_attempts":
      return [{ kind: "resume", id, preface: "remove what makes the attempts fail, then" }];
  }
}

function forBlocker(run: RunOut): Action[] {
  if (run.Problem) return forProblem(run, run.Problem, { run });
  return [{ kind: run.Status === "paused" ? "resume" : "explain", id: run.ID }];
}

function forStatus(situation: Situation): Action[] {
  const { why, run, canRetry = true } = situation;
  const { ID: id, Status } = subjectOf(situation);
  switch (Status) {
    case "paused":
      return [{ kind: "resume", id, ...(!run && { isState: true }) }];
    case "pending":
      return [{ kind: "watch", id, preface: why?.Callback ? "check the receiver, then" : "start a worker, then" }];
    case "running":
      return forGraph(situation);
    case "waiting":
      return isOfLimit(id) ? [{ kind: "listLimits" }] : [...forGraph(situation), ...forWaits(situation)];
    case "failed":
    case "done":
    case "completed":
    case "cancelled":
    case "terminated":
      if (!run) return [{ kind: "data", id }];
      return Status === "failed" && canRetry ? [{ kind: "previewRetry", id }] : [];
  }
}

/** The action that ends a deadlock, or that leads to the state for which this one waits. */
function forGraph({ why, names }: Situation): Action[] {
  if (why === undefined) return [];
  if (why.HeldBy?.ID !== undefined) return [{ kind: "explain", id: why.HeldBy.ID }];
  if (why.Circle?.Links) return forDeadlock(why.Circle.Links, names);
  // The state of a limit tells a person little, so the action leads to another state.
  const link = why.Links.find(({ For }) => !isOfLimit(For));
  // A signal is meant to come from outside, even if a run has sent the last one.
  const inbox = ownWaits(why).find(({ Chan }) => isInboxOf(why.ID, Chan));
  return link && link.Chan !== inbox?.Chan ? [{ kind: "explain", id: link.For }] : [];
}

function forDeadlock(links: readonly LinkOut[], names: Situation["names"]): Action[] {
  // In a deadlock of objects, a message waits to send. Cancelling that message does less harm than cancelling an
  // object.
  const link = links.find(({ Op }) => Op === "send") ?? links[0];
  if (link === undefined) return [];
  const isOfSdk = link.Because === "process" || link.Because === "holder" || isOfLimit(link.Chan);
  return [isOfSdk ? { kind: "cancel", id: link.ID } : serve(link.ID, link, names)];
}

/** An action for each wait that a person can end or follow. Signals come first. */
function forWaits(situation: Situation): Action[] {
  const { why, run, names } = situation;
  const { ID: id } = subjectOf(situation);
  if (run?.EndedAt !== undefined) return [];
  const waits = why ? ownWaits(why) : [];
  const isAtInbox = ({ Chan }: ChannelWait): boolean => isInboxOf(id, Chan);
  const signals = why
    ? waits.filter(isAtInbox).map((wait) => serve(id, wait, [...(names ?? []), ...inboxNamesIn(run?.Now)]))
    : inboxesOf(id, run?.Now ?? []).map(({ inbox, chan }): Action => ({ kind: "tell", id, inbox, chan }));
  // A person who serves a channel of a limit from outside would break the limit.
  const others = waits.some(({ Chan }) => isOfLimit(Chan)) ? [] : waits.filter((wait) => !isAtInbox(wait));
  return [...signals.slice(0, waitsMax), ...others.slice(0, waitsMax).map((wait) => forWait(id, wait))];
}

type ChannelWait = WaitOut & { readonly Chan: string };

/** The waits that a person can serve now. Only the engine gives a receipt. */
function ownWaits({ Waits }: WhyOut): ChannelWait[] {
  return Waits.filter(
    (wait): wait is ChannelWait =>
      Boolean(wait.Chan) && !wait.Routine && !wait.Suspended && !isReceiptChannel(wait.Chan),
  );
}

/** Only the SDK knows the format of a result or of a message to an object, so these waits lead to the other run. */
function forWait(id: string, wait: ChannelWait): Action {
  const [partner] = wait.Partners;
  return partner?.Because === "process" && partner.ID ? { kind: "explain", id: partner.ID } : serve(id, wait, []);
}

/** The action that completes this case of the state `id`. */
function serve(id: string, { Op, Chan: chan }: Pick<ChannelWait, "Op" | "Chan">, names: Situation["names"]): Action {
  const owner = ownerOf(chan);
  const request = requestNameIn(chan, names);
  if (owner !== undefined && request !== undefined)
    return Op === "recv" ? { kind: "ask", id: owner, name: request } : { kind: "explain", id: owner };
  if (Op === "recv" && isInboxOf(id, chan)) return { kind: "tell", id, inbox: inboxName(id, chan, names), chan };
  if (owner !== undefined && isPromiseOf(owner, chan)) return { kind: "resolve", chan };
  if (Op !== "recv") return { kind: "receive", chan };
  if (resultOwner(chan) !== undefined) return { kind: "cancel", id, preface: `start the run ${owner}, or` };
  return { kind: "send", chan };
}
