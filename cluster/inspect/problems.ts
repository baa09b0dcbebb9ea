/**
 * Findings about runs. runs/views/problem.ts says why a run does not go on; this file gives it the records in the form that it takes.
 */
import type { Json, StateOut } from "../../protocol/responses.js";
import type { FindingOut } from "../../protocol/inspection.js";
import { markLabel } from "../../protocol/labels.js";
import { splitId } from "../../protocol/frozen/names.js";
import { owedOf, problemOf } from "../../runs/views/problem.js";
import { readRetrySelect } from "../../runs/format/run.js";
import type { RunProblemOut, WorkerOut } from "../../protocol/runs.js";
import { isEnd, viewOf } from "../../runs/views/summary.js";
import { dataOf } from "../../select/states/data.js";
import { isEnded } from "../../select/states/draft.js";
import type { Steps } from "../../select/txn.js";
import type { State } from "../../select/types.js";
import type { Reader } from "./reader.js";
import { sinceOf } from "./state.js";

/** Runs or senders that a finding names. */
export const membersMax = 10;

const decoder = new TextDecoder();

/** Undefined also for a state that is no run. @param workers absent: a missing worker or version is not looked for */
export function problemIn(reader: Reader, state: State, workers?: readonly WorkerOut[]): RunProblemOut | undefined {
  const { id, status, version, createdAtMs, paused, lastError, lastDetails, callback } = state;
  if (!id.includes("/")) return undefined;
  const out: StateOut = {
    ID: id,
    Status: status,
    Version: version,
    Selects: [],
    Results: [],
    CreatedAt: createdAtMs,
    UpdatedAt: sinceOf(reader, state),
    ...(state.labels?.includes(`${markLabel}=owed`) && { Labels: { [markLabel]: "owed" } }),
    ...(paused && { PausedReason: paused.reason }),
    ...(lastError !== undefined && { LastError: lastError }),
    ...(lastDetails && { LastDetails: JSON.parse(decoder.decode(lastDetails)) as Json }),
    ...(callback && { Callback: { Type: 1, URI: callback.uri } }),
  };
  // The reason of a pause is enough to tell that a person has asked for it.
  const data = paused && !problemOf({ state: out, run: undefined }) ? undefined : dataOf(reader, state);
  if (data === undefined) return undefined;
  reader.spend(data.length);
  const view = viewOf(out, JSON.parse(decoder.decode(data)));
  if (view === undefined) return undefined;
  return isEnd(view.status) ? owedOf(out, view.done) : problemOf({ state: out, run: view.run, workers });
}

/** Undefined for the problems that count as `failed`. */
export function findingOf({ Code, Since, Message }: RunProblemOut, id: string): FindingOut | undefined {
  if (Code === "bug" || Code === "out_of_attempts" || Code === "refused") return undefined;
  return { Kind: Code, Since: Math.floor(Since), Members: [id], Error: Message, Problem: Code };
}

/** A step of the run has failed for long, and will be tried again. */
export function retryingOf(
  reader: Reader,
  state: State,
  ago: { nowMs: number; olderMs: number },
): FindingOut | undefined {
  const problem = problemIn(reader, state);
  const isLong = problem?.Code === "retrying" && ago.nowMs - problem.Since >= ago.olderMs;
  return isLong ? findingOf(problem, state.id) : undefined;
}

/** The run has ended, and one of its compensations has failed. */
export function owingOf(reader: Reader, state: State): FindingOut | undefined {
  const problem = isEnded(state.status) ? problemIn(reader, state) : undefined;
  return problem && findingOf(problem, state.id);
}

/** Whether it may be a run that waits for the next attempt of a step, judged without its data. */
export function awaitsRetry({ selects }: State): boolean {
  return selects.some(({ id }) => readRetrySelect(id) !== undefined);
}

/** Runs of one type that lack the same worker or version, or were given back for the same reason, are one finding. */
export function* lacksOf(reader: Reader, states: Iterable<State>, workers: readonly WorkerOut[]): Steps<FindingOut[]> {
  const findings = new Map<string, FindingOut>();
  for (const state of states) {
    if (reader.endsStep()) yield;
    const problem =
      (state.callback && !state.lastDetails) || reader.givesUp() ? undefined : problemIn(reader, state, workers);
    const found = problem && problem.Code !== "retrying" ? findingOf(problem, state.id) : undefined;
    if (problem === undefined || found === undefined) continue;
    // The reason of a worker may name its run.
    const key = problem.Message.replaceAll(splitId(state.id).id, "");
    const { Since, Members } = findings.get(key) ?? { Since: found.Since, Members: [] };
    const both = { Since: Math.min(Since, found.Since), Members: [...Members, state.id].slice(0, membersMax) };
    findings.set(key, { ...found, ...both });
  }
  return [...findings.values()];
}
