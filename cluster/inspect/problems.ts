/**
 * Findings about runs. runs/views/problem.ts says why a run does not continue, and this file converts the records for
 * it.
 */
import { readHolds } from "../../select/leases/holds.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { Json, StateOut } from "../../protocol/http/responses.ts";
import { holdAt } from "../../protocol/http/holds.ts";
import type { FindingOut } from "../../protocol/http/inspection.ts";
import { markLabel } from "../../protocol/labels.ts";
import { owedBy } from "../../runs/stored.ts";
import { owedLabel, resultChannel, splitId } from "../../protocol/frozen/names.ts";
import { findingAttempt } from "../../runs/format/attempts.ts";
import { compensatingText } from "../../runs/format/repairs/owed.ts";
import { isDecided } from "../../runs/views/outcome.ts";
import { owedOf, problemOf, stallOf } from "../../runs/views/problem.ts";
import { readRetrySelect, type WrittenError } from "../../runs/format/run.ts";
import type { RunProblemOut, WorkerOut } from "../../protocol/http/runs.ts";
import { isEnd, viewOf } from "../../runs/views/summary.ts";
import { dataOf } from "../../select/states/data.ts";
import { isEnded } from "../../select/states/draft.ts";
import type { Steps } from "../../select/txn.ts";
import type { State, Status } from "../../select/types.ts";
import { holdsOut } from "./holds.ts";
import type { Reader } from "./reader.ts";
import { sinceOf } from "./state.ts";

/** Runs or senders that a finding names. */
export const membersMax = 10;

const decoder = new TextDecoder();

/**
 * The problem of a run. Undefined if it has none, or if the state is not a run.
 * @param workers if they are absent, a missing worker or version is not looked for
 */
export function problemIn(reader: Reader, state: State, workers?: readonly WorkerOut[]): RunProblemOut | undefined {
  const { id, status, version, createdAtMs, paused, lastError, lastDetails, callback } = state;
  if (!id.includes("/")) return undefined;
  const out: StateOut = present({
    ID: id,
    Status: status,
    Version: version,
    Selects: [],
    Results: [],
    CreatedAt: createdAtMs,
    UpdatedAt: sinceOf(reader, state),
    Labels: state.labels?.includes(`${markLabel}=owed`) ? { [markLabel]: "owed" } : undefined,
    PausedReason: paused?.reason,
    LastError: lastError,
    LastDetails: lastDetails && (JSON.parse(decoder.decode(lastDetails)) as Json),
    Callback: callback && { Type: 1 as const, URI: callback.uri },
  });
  // The reason of a pause is enough to tell that a person has asked for it.
  const data = paused && !problemOf({ state: out, run: undefined }) ? undefined : dataOf(reader, state);
  if (data === undefined) return undefined;
  reader.spend(data.length);
  const view = viewOf(out, JSON.parse(decoder.decode(data)));
  if (view === undefined) return undefined;
  const hold = status === "pending" ? holdAt(holdsOut(readHolds(reader)), id) : undefined;
  return isEnd(view.status) ? owedOf(out, view.done) : problemOf({ state: out, run: view.run, workers, hold });
}

/** Whether a failed state is a run whose own code has decided that failure, and that owes no compensation. */
export function isOutcome(reader: Reader, state: State): boolean {
  const data = dataOf(reader, state);
  if (data === undefined) return false;
  reader.spend(data.length);
  const out = { ID: state.id, Status: state.status } as StateOut;
  const view = viewOf(out, JSON.parse(decoder.decode(data)));
  if (view === undefined || state.labels?.includes(owedLabel) || (view.done && owedBy(view.done))) return false;
  const { error } = (view.done?.result ?? closedResultOf(reader, state) ?? {}) as { readonly error?: WrittenError };
  return typeof error?.message === "string" && isDecided(error) && !mayHaveFailedCompensation("failed", error.message);
}

/** A codec hides the data of a run, but not the code of the error in its result channel. */
function closedResultOf(reader: Reader, { id }: State): unknown {
  const value = reader.chan(resultChannel(id))?.closed?.value;
  reader.spend(value?.length);
  return value && JSON.parse(decoder.decode(value));
}

/** Undefined for the problems that count as `failed`. */
export function findingOf({ Code, Since, Message }: RunProblemOut, id: string): FindingOut | undefined {
  if (Code === "bug" || Code === "out_of_attempts" || Code === "refused") return undefined;
  return { Kind: Code, Since: Math.floor(Since), Members: [id], Error: Message, Problem: Code };
}

/** The finding for a run with a step that has failed for long or often, and will be tried again. */
export function retryingOf(
  reader: Reader,
  state: State,
  ago: { nowMs: number; olderMs: number },
): FindingOut | undefined {
  const problem = problemIn(reader, state);
  if (problem?.Code !== "retrying") return undefined;
  const isLong = ago.nowMs - problem.Since >= ago.olderMs || (problem.Attempt ?? 0) >= findingAttempt;
  return isLong ? findingOf(problem, state.id) : undefined;
}

/** The finding for a running run with a step that shows no progress. */
export function stalledOf({ id, lock }: State): FindingOut | undefined {
  const problem = lock?.details && stallOf(JSON.parse(decoder.decode(lock.details)) as Json);
  return problem && findingOf(problem, id);
}

/** The finding for a run that has ended, and one of whose compensations has failed. */
export function owingOf(reader: Reader, state: State): FindingOut | undefined {
  const problem = isEnded(state.status) ? problemIn(reader, state) : undefined;
  return problem && findingOf(problem, state.id);
}

/** Whether the state may be a run that waits for the next attempt of a step, judged without its data. */
export function awaitsRetry({ selects }: State): boolean {
  return selects.some(({ id }) => readRetrySelect(id) !== undefined);
}

/** Runs of one type that lack the same worker or version, or were released for the same reason, are one finding. */
export function* lacksOf(reader: Reader, states: Iterable<State>, workers: readonly WorkerOut[]): Steps<FindingOut[]> {
  const findings = new Map<string, FindingOut>();
  for (const state of states) {
    if (reader.endsStep()) yield;
    const problem =
      (state.callback && !state.lastDetails) || reader.givesUp() ? undefined : problemIn(reader, state, workers);
    const found = problem && problem.Code !== "retrying" ? findingOf(problem, state.id) : undefined;
    if (problem === undefined || found === undefined) continue;
    // The reason of a worker may name its run, so the ID is removed before the messages are compared.
    const key = problem.Message.replaceAll(splitId(state.id).id, "");
    const { Since, Members } = findings.get(key) ?? { Since: found.Since, Members: [] };
    const both = { Since: Math.min(Since, found.Since), Members: [...Members, state.id].slice(0, membersMax) };
    findings.set(key, { ...found, ...both });
  }
  return [...findings.values()];
}

/** A run may lack the label for its failed compensation, but its error always has this phrase. */
export function mayHaveFailedCompensation(status: Status, error: string | undefined): boolean {
  return status === "failed" && error?.includes(compensatingText) === true;
}
