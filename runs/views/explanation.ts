/**
 * Explains what a run or a plain state does now, or why it does not continue, and what helps.
 *
 * The result is data. `slct run why` and the console show it, and test/runs/explanation.test.ts tests both with one table.
 */
import {
  actionsOf,
  hintOf,
  ownProblemOf,
  repairsOf,
  unreadCancellationOf,
  type Action,
  type RepairAdvice,
} from "./advice.ts";
import type { StateOut } from "../../protocol/http/responses.ts";
import type { FindingOut, WhyOut } from "../../protocol/http/inspection.ts";
import { typeOf } from "../../protocol/names.ts";
import { gaveUp, isOutOfAttempts } from "../format/pauses.ts";
import { age, countdown, countText, duration, joined, type Phrase } from "./phrase.ts";
import type { RunOut, RunProblemOut } from "../../protocol/http/runs.ts";
import { subjectOf, type Blocker, type Situation } from "./situation.ts";
import { titleOf, traceOfRun } from "../format/values/trace.ts";
import { isOfLimit } from "../../protocol/frozen/limits.ts";
import { caseText, isUnserved } from "./waiting.ts";

export interface Explanation {
  readonly sentence: Phrase;
  /** What the sentence is about. */
  readonly topic: "problem" | "deadlock" | "limit" | "waits" | "status";
  /** The stack frames of the error that has ended the run, has paused it, or makes it retry a step. */
  readonly trace: readonly string[];
  /** Further sentences. */
  readonly notes: readonly Phrase[];
  /** The error of the last attempt, unless the run has an error or a problem of its own. */
  readonly lastError: string | undefined;
  readonly blockers: readonly BlockerExplanation[];
  /** The run or state has failed, has a problem, or is in a deadlock. */
  readonly isStuck: boolean;
  /** A sentence that adds to the actions. */
  readonly hint: string | undefined;
  /** The most useful action is first. */
  readonly actions: readonly [Action, ...Action[]];
  readonly repairs: readonly RepairAdvice[];
}

export interface BlockerExplanation {
  readonly id: string;
  /** The rest of a sentence that begins with the ID. */
  readonly predicate: Phrase;
  readonly trace: readonly string[];
  readonly hasProblem: boolean;
}

interface Statement {
  readonly topic: Explanation["topic"];
  readonly sentence: Phrase;
}

/** A sentence names at most this many steps, and this many waits or cases. */
const namedMax = { steps: 10, waits: 4 } as const;

export function explain(situation: Situation): Explanation {
  const { why, run, blockers = [] } = situation;
  const { Status, PausedReason } = subjectOf(situation);
  const [first, ...rest] = statementsOf(situation);
  return {
    sentence: first?.sentence ?? [`It is ${Status}.`],
    topic: first?.topic ?? "status",
    trace: run ? traceOfRun(run) : [],
    notes: rest.map(({ sentence }) => sentence),
    lastError: (run?.Problem ?? run?.Error) ? undefined : why?.LastError,
    blockers: blockers.map(explainBlocker),
    isStuck: (run?.Problem ?? why?.Circle) !== undefined || Status === "failed" || gaveUp(PausedReason),
    hint: hintOf(situation),
    actions: actionsOf(situation),
    repairs: repairsOf(situation),
  };
}

/** All sentences about the situation, with the most important one first. */
function statementsOf(situation: Situation): Statement[] {
  const { why, run } = situation;
  const { ID, Status } = subjectOf(situation);
  const about = (topic: Statement["topic"], ...sentences: readonly (Phrase | undefined)[]): Statement[] =>
    sentences.flatMap((sentence) => (sentence ? { topic, sentence } : []));
  // A deadlock and a blocker have their own sentences, which say more than the problem `stuck`.
  const problem = (why?.Circle ?? situation.blockers?.[0]) ? ownProblemOf(run) : run?.Problem;
  const statements = [
    ...about("problem", problem && problemPhrase(problem), othersPhrase(situation)),
    ...about("deadlock", why?.Circle && deadlockPhrase(ID, why.Circle, run ? "run" : "state")),
    ...about("status", run && endPhrase(run)),
    ...about("status", ...((run?.Problem ?? run?.EndedAt) === undefined ? statusPhrases(situation) : [])),
    ...about("status", run && cancellationPhrase(run)),
    ...about("limit", run?.Limit && [run.Limit.Message]),
    ...about(
      "limit",
      isOfLimit(ID) ? ["It is a part of a limit, and waits as long as the limit is in use."] : undefined,
    ),
  ];
  const first = Status === "waiting" && statements.length === 0 ? about("waits", waitsPhrase(situation)) : statements;
  return [...first, ...about("status", why && suspensionPhrase(why), run && unreadPhrase(run))];
}

function cancellationPhrase(run: RunOut): Phrase | undefined {
  const { Name, EndedAt } = unreadCancellationOf(run) ?? {};
  if (EndedAt === undefined) return undefined;
  const [what, stop] = Name === "timeout" ? ["has timed out", "timeout"] : ["was cancelled", "cancellation"];
  const need = run.Status === "paused" ? "a resume" : "a worker";
  return [`It ${what} `, age(EndedAt), ` ago. The ${stop} waits for ${need}, because the code must handle it.`];
}

function unreadPhrase({ Unread = {} }: RunOut): Phrase | undefined {
  const counts = Object.entries(Unread).map(([name, count]): Phrase => [`${count.toLocaleString("en")} of ${name}`]);
  return counts.length > 0 ? ["It has unread signals or values: ", ...listed(counts, ", "), "."] : undefined;
}

function suspensionPhrase({ Status, Waits, HeldBy }: WhyOut): Phrase | undefined {
  if (!Waits.some(({ Suspended }) => Suspended)) return undefined;
  const start = "It sends and receives nothing at shared channels until";
  if (Status === "paused") return [`${start} it is resumed.`];
  if (HeldBy) return [`${start} ${HeldBy.ID ?? "its caller"}, which awaits it, has handled its interruption.`];
  return [`${start} its code has handled its last event.`];
}

// ------------------------------------------------------------------------------------------------------------- problems

/** The message of the problem, when the next attempt is due, and how many are left. */
export function problemPhrase({ Message, NextAt, Attempt, AttemptsMax }: RunProblemOut): Phrase {
  const sentence = Message.replace(/[.\s]*$/, "");
  const count = AttemptsMax === undefined ? "" : `attempt ${Attempt} of ${AttemptsMax}`;
  if (NextAt === undefined) return [count ? `${sentence}. It is at ${count}.` : Message];
  return [`${sentence}. Next attempt in `, countdown(NextAt), count ? ` (${count}).` : "."];
}

function othersPhrase({ run, others }: Situation): Phrase | undefined {
  if (!run || !others?.count) return undefined;
  const many = `${others.isComplete ? "" : "At least "}${countText(others.count, "other run")}`;
  return [`${many} of ${run.Type} ${others.count === 1 ? "is" : "are"} retrying.`];
}

function deadlockPhrase(id: string, { Members, Until }: FindingOut, noun: "run" | "state"): Phrase {
  const start = `Waits ${Members.includes(id) ? "in" : "for"} a cycle of ${countText(Members.length, noun)}.`;
  return Until ? [`${start} A timer may end it in `, countdown(Until), "."] : [`${start} None can continue by itself.`];
}

function explainBlocker({ run, through }: Blocker): BlockerExplanation {
  const { ID, Status, Problem, Limit, PausedReason } = run;
  const way = through.length > 0 ? `, for which ${through.at(-1)} waits,` : "";
  const cause = Limit && Status !== "paused" ? Limit.Message : `It was paused${because(PausedReason)}`;
  return {
    id: ID,
    predicate: [`${way} does not continue: `, ...(Problem ? problemPhrase(Problem) : [cause])],
    trace: traceOfRun(run),
    hasProblem: Problem !== undefined,
  };
}

// --------------------------------------------------------------------------------------------------------------- status

function endPhrase({ Status, Error, CreatedAt, EndedAt }: RunOut): Phrase | undefined {
  if (EndedAt === undefined) return undefined;
  const took = duration(EndedAt - CreatedAt);
  if (Status === "completed") return ["It completed in ", took, "."];
  if (Status === "failed") return ["It failed after ", took, because(Error && titleOf(Error))];
  return [`It was ${Status} after `, took, because(Error?.Message === Status ? undefined : Error?.Message)];
}

function statusPhrases(situation: Situation): (Phrase | undefined)[] {
  const { why, run } = situation;
  const { Status, Worker } = subjectOf(situation);
  const { Attempt = 0, Callback, DelayedUntil, LeaseUntil }: Partial<WhyOut> = why ?? {};
  const holder = `It is with ${Worker ?? Callback ?? "a worker"}`;
  const lease = LeaseUntil && [`${holder}, attempt ${Attempt}. The lease ends in `, countdown(LeaseUntil), "."];
  const phrases: (Phrase | false | 0 | undefined)[] = [
    Status === "failed" && ["It has failed."],
    Status === "done" && ["It is done."],
    Status === "paused" && [pauseText(situation)],
    Status === "pending" && !DelayedUntil && [queueText(situation)],
    run && stepsPhrase(run),
    lease ?? (Status === "running" && [`${holder}.`]),
    DelayedUntil && [`Attempt ${Attempt + 1} can begin in `, countdown(DelayedUntil), "."],
    Status !== "waiting" && Callback !== undefined && [`Its callback is ${Callback}.`],
  ];
  return phrases.map((phrase) => phrase || undefined);
}

function pauseText(situation: Situation): string {
  const { PausedReason } = subjectOf(situation);
  const { why } = situation;
  if (why && isOutOfAttempts(PausedReason)) return `It gave up after ${countText(why.Attempt, "attempt")}.`;
  return `${gaveUp(PausedReason) ? "It gave up" : "It was paused"}${because(PausedReason)}`;
}

function queueText({ why, run }: Situation): string {
  if (why?.Callback) return "It can continue, and its callback is due.";
  // A run without any worker has a problem, so this one has workers.
  return run ? "It is in its queue until a worker is free." : "It can continue, but no worker has taken it.";
}

function stepsPhrase({ Now }: RunOut): Phrase | undefined {
  const steps = Now.flatMap(({ Kind, Status, Name }) => (Kind === "step" && Status === "running" ? Name || Kind : []));
  if (steps.length === 0) return undefined;
  const names = steps.slice(0, namedMax.steps).join(", ");
  return [`It runs the ${steps.length > 1 ? "steps" : "step"} ${names}${steps.length > namedMax.steps ? ", …" : "."}`];
}

function because(reason: string | undefined): string {
  return reason ? `: ${reason}` : ".";
}

// ---------------------------------------------------------------------------------------------------------------- waits

function waitsPhrase({ why, run, names }: Situation): Phrase {
  if (why?.Waits.length === 0) return ["Its selects have no cases, so nothing can wake it."];
  const phrase = run ? runWaitsPhrase(run) : why && stateWaitsPhrase(why, names);
  return phrase ?? ["It is idle until a message comes."];
}

function runWaitsPhrase({ ID, Now }: RunOut): Phrase | undefined {
  const open = Now.filter(({ Status, Kind }) => Status === "waiting" && Kind !== "loop");
  const waits = open.map(({ Name, Kind, Cases = [], DueAt }): Phrase => {
    const channels = Cases.flatMap((one): Phrase[] => (one.Op === "time" ? [] : [[caseText(ID, one)]]));
    const cases = [...channels.slice(0, namedMax.waits), ...(DueAt ? [timerPhrase(DueAt)] : [])];
    return cases.length > 0 ? joined(cases, ", or ") : [Name || Kind];
  });
  return waits.length > 0 ? ["Waits for ", ...listed(waits, "; and for "), "."] : undefined;
}

function stateWaitsPhrase({ ID, Since, KnownSince, Waits }: WhyOut, names: Situation["names"]): Phrase | undefined {
  const waits = Waits.filter(({ Routine }) => !Routine);
  if (waits[0] === undefined) return undefined;
  const cases = waits.map((wait) => {
    const { Op, At = 0, Limit } = wait;
    if (Op === "take") return [Limit ? `a place at the limit ${Limit.ID}` : "a place at a limit"];
    return Op === "time" ? timerPhrase(At) : [caseText(ID, { ...wait, Op }, names)];
  });
  const phrase = ["It has waited ", age(Since), " for ", ...listed(cases, ", or "), "."];
  if (!waits.every((wait) => wait.Chan && isUnserved(wait))) return phrase;
  // A node forgets who has used a channel when it restarts, so it may know only a part of the wait.
  const period = KnownSince > Since ? ["in the last ", age(KnownSince)] : ["so far"];
  return [...phrase, ` Nobody has ${waits[0].Op === "recv" ? "sent" : "taken"} one `, ...period, "."];
}

function timerPhrase(dueMs: number): Phrase {
  return ["its timer in ", countdown(dueMs)];
}

function listed(phrases: readonly Phrase[], separator: string): Phrase {
  const more = phrases.length - namedMax.waits;
  const rest = more > 0 ? [[`${more.toLocaleString("en")} more`]] : [];
  return joined([...phrases.slice(0, namedMax.waits), ...rest], separator);
}

// ------------------------------------------------------------------------------------------------------------ in a line

type Brief = Pick<StateOut, "ID" | "PausedReason" | "LastError"> & { readonly Status: string };

/**
 * A short explanation for the message of an error. It needs only states, so a caller whose wait has timed out gets it
 * at little cost.
 * @param awaited the states of the runs whose results the run waits for
 */
export function explainBriefly(state: Brief, awaited: readonly Brief[]): string {
  const blocker = awaited.find(({ Status }) => Status === "pending" || Status === "paused");
  const cause = blocker ? ` for ${blocker.ID}, which is ${statusText(blocker)}` : "";
  return `${state.ID} is ${statusText(state)}${cause}`;
}

function statusText({ ID, Status, PausedReason, LastError }: Brief): string {
  if (Status === "paused") return `paused: ${LastError ?? PausedReason ?? ""}`;
  if (Status === "pending") return `pending: ${LastError ?? `no worker for "${typeOf(ID)}" has taken it`}`;
  return Status;
}
