/**
 * Decides what an open run keeps when it goes back to one of its operations. runs/reset.ts makes the requests.
 *
 * It is a retry from that operation, of a run that has not failed. So workers of all releases that know retries carry it out.
 */
import type { ResultOut } from "./answers.js";
import { names, placeholdersOf } from "./fork.js";
import { readAs } from "./format.js";
import { isInboxOf, isMessage, inboxChannel } from "./names.js";
import { caseOps, parseLabel, stepNameIn } from "./operation.js";
import { againOf, noSuchPoint, type RetryPlan } from "./retry.js";
import { rollBack } from "./rollback.js";
import { cancelSelect, marks, type JournalEntry, type RunningData } from "./run.js";
import type { AgainOut } from "./runs.js";
import type { Seen } from "./summary.js";

export interface ResetPlan extends RetryPlan {
  /** The work that runs again, with the steps that have not ended. */
  readonly again: readonly AgainOut[];
}

/** The timeline shows it in place of the failure that a retry removes. */
const error = { message: "the run was reset", code: "reset" };

/** The fields about work that has not ended. */
const ofOpenWork = ["retries", "moreRetries", "ended", "begun", "waits", "next", "partial", "admission", "queued"];

/** @param old with its journal, or the outline of that. @returns the plan, or why the run cannot be reset */
export function planReset(seen: Seen, old: RunningData, from: string): ResetPlan | string {
  const { state, ownId: id } = seen;
  const open = new Set(placeholdersOf(seen, old));
  const whole = { ...old, journal: [...old.journal, ...open] };
  const objection = objectionTo(seen, whole);
  if (objection !== undefined) return `${state.ID} cannot be reset: ${objection}.`;
  const point = rollBack(whole, error, from);
  if (point === undefined) return noSuchPoint(state.ID, whole, from);
  const isStored = (entry: JournalEntry) => !open.has(entry);
  const journal = point.journal.filter(isStored);
  const rollback = { ...point, journal, at: journal.length, removed: point.removed.filter(isStored) };
  const kept = Object.fromEntries(Object.entries(old).filter(([name]) => !ofOpenWork.includes(name)));
  // With the next turn, no worker continues the run from its memory.
  const run = { id, data: { ...(kept as unknown as RunningData), turn: old.turn + 1 }, error, undone: undefined };
  const plan = { run, from, rollback, isOwed: false, children: [], calls: [], channels: [] };
  const steps = new Map(Array.from(open, ({ op, is }) => [op, stepNameIn(is)]));
  const running = [...steps].flatMap(([Op, Name]): AgainOut[] =>
    Name === undefined ? [] : [{ ID: state.ID, Op, Kind: "step", Name, Status: "running", Keys: "new" }],
  );
  return { ...plan, again: [...againOf(plan, seen).again, ...running] };
}

function objectionTo({ state, ownId }: Seen, { task, journal, gaps }: RunningData): string | undefined {
  if (task) return "it is a task of an activity";
  if (isMessage(ownId) || journal.some((entry) => names(entry, inboxChannel(ownId)))) return "it is part of an object";
  const listens = state.Selects.some(({ ID, Result }) => ID === cancelSelect && Result === undefined);
  if (!listens || journal.some(({ op }) => op === marks.failed || op === marks.undo))
    return "it is ending. Retry or fork it after its end";
  return gaps && "no worker has continued it since its last retry, reset or fork";
}

/** The signal that the run `id` has read with this entry, as a value that it has still to get. */
export function signalIn(entry: JournalEntry, id: string): ResultOut | undefined {
  const [wait, operation] = [readAs(entry, "wait"), parseLabel(entry.is)];
  const fired = wait && operation?.kind === "select" ? operation.cases[wait.case] : undefined;
  if (wait?.data === undefined || wait.isClosed || fired?.Op !== caseOps.recv) return undefined;
  const Chan = String(fired.Chan);
  const result = { Select: entry.op, Case: wait.case, Op: caseOps.recv, Chan, Data: wait.data, Ok: true };
  return isInboxOf(id, Chan) ? { ...result, At: wait.firedAt, Index: 0 } : undefined;
}

/** The values that have left their channels for the run, and that its code has not got. */
export function unreadValues({ state, space }: Seen, { received = [], journal, loops = {} }: RunningData): ResultOut[] {
  // While a worker holds the run, the state still has the results that the code has got.
  const recorded = new Set(journal.map(({ op }) => op));
  const isOfPastIteration = (op: string) =>
    Array.from(op.matchAll(/@(\d+)/g)).some(({ 1: n, index }) => loops[op.slice(0, index)]?.n !== Number(n));
  const isKept = ({ Select, Index }: ResultOut) => received.some((one) => one.Select === Select && one.Index === Index);
  const fresh = state.Results.filter(
    (one) => !recorded.has(one.Select) && !isOfPastIteration(one.Select) && !isKept(one),
  );
  const local = fresh.map((result) => ({ ...result, Chan: String(result.Chan).slice(space.length) }));
  return [...received, ...local].filter(({ Op, Ok }) => Op === caseOps.recv && Ok);
}
