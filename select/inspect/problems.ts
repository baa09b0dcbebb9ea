/**
 * Findings about runs. protocol/problem.ts says why a run does not go on; this file gives it the records in the form that it takes.
 */
import type { StateOut } from "../../protocol/answers.js";
import type { FindingOut } from "../../protocol/inspection.js";
import { problemOf } from "../../protocol/problem.js";
import { readRetrySelect } from "../../protocol/run.js";
import type { RunProblemOut, WorkerOut } from "../../protocol/runs.js";
import { see } from "../../protocol/summary.js";
import { dataOf } from "../data.js";
import type { Steps } from "../txn.js";
import type { State } from "../types.js";
import type { Reader } from "./reader.js";
import { sinceOf } from "./state.js";

/** Runs or senders that a finding names. */
export const membersMax = 10;

const decoder = new TextDecoder();

/** Undefined also for a state that is no run. @param workers absent: a missing worker or version is not looked for */
export function problemIn(reader: Reader, state: State, workers?: readonly WorkerOut[]): RunProblemOut | undefined {
  const { id, status, version, createdAtMs, paused, lastError, callback } = state;
  if (!id.includes("/")) return undefined;
  const out: StateOut = {
    ...{ ID: id, Status: status, Version: version, Selects: [], Results: [] },
    ...{ CreatedAt: createdAtMs, UpdatedAt: sinceOf(reader, state) },
    ...(paused && { PausedReason: paused.reason }),
    ...(lastError !== undefined && { LastError: lastError }),
    ...(callback && { Callback: { Type: 1, URI: callback.uri } }),
  };
  // The reason of a pause is enough to tell that a person has asked for it.
  const data = paused && !problemOf({ state: out, run: undefined }) ? undefined : dataOf(reader, state);
  if (data === undefined) return undefined;
  reader.spend(data.length);
  const seen = see(out, JSON.parse(decoder.decode(data)));
  return seen && !seen.done ? problemOf({ state: out, run: seen.run, workers }) : undefined;
}

/** Undefined for the problems that count as `failed`. */
export function findingOf({ Code, Since, Message }: RunProblemOut, id: string): FindingOut | undefined {
  if (Code === "bug" || Code === "out_of_attempts") return undefined;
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

/** Whether it may be a run that waits for the next attempt of a step, judged without its data. */
export function awaitsRetry({ selects }: State): boolean {
  return selects.some(({ id }) => readRetrySelect(id) !== undefined);
}

/** Runs of one type that lack the same worker or version are one finding. */
export function* lacksOf(reader: Reader, states: Iterable<State>, workers: readonly WorkerOut[]): Steps<FindingOut[]> {
  const findings = new Map<string, FindingOut>();
  for (const state of states) {
    if (reader.endsStep()) yield;
    const problem = state.callback || reader.givesUp() ? undefined : problemIn(reader, state, workers);
    const found = problem && problem.Code !== "retrying" ? findingOf(problem, state.id) : undefined;
    if (problem === undefined || found === undefined) continue;
    const { Since, Members } = findings.get(problem.Message) ?? { Since: found.Since, Members: [] };
    const both = { Since: Math.min(Since, found.Since), Members: [...Members, state.id].slice(0, membersMax) };
    findings.set(problem.Message, { ...found, ...both });
  }
  return [...findings.values()];
}
