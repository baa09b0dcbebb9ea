/**
 * Says why a run does not go on, from its state, its data and the workers that a node has seen.
 */
import type { StateOut } from "./answers.js";
import { attemptsMade } from "./attempts.js";
import { typeOf } from "./names.js";
import { layouts, retrySelect, taskOf, type StoredData } from "./run.js";
import { shortened } from "./shorten.js";
import { bugReason, isOutOfAttempts, type PauseCode } from "./pauses.js";
import type { RunProblemOut, WorkerOut } from "./runs.js";
import { isServed, limited, upTo } from "./serves.js";

export interface Symptoms {
  readonly state: Pick<StateOut, "ID" | "Status" | "UpdatedAt"> &
    Partial<Pick<StateOut, "PausedReason" | "LastError" | "Callback" | "Selects" | "Results">>;
  /** Undefined if a codec hides it. */
  readonly run: StoredData | undefined;
  /** Undefined if they are not known. */
  readonly workers?: readonly WorkerOut[] | undefined;
}

/** Characters of an error in a message. */
const errorLengthMax = 300;
/** Versions that a message names. */
const namedMax = 10;

/** To be called for runs that have not ended. */
export function problemOf(symptoms: Symptoms): RunProblemOut | undefined {
  return symptoms.state.Status === "paused" ? pauseOf(symptoms) : (lackOf(symptoms) ?? retryOf(symptoms));
}

/** Workers up to 0.2 write no code. */
const pauses: readonly (readonly [PauseCode, RegExp])[] = [
  ["code_changed", /^code_changed: |^(?=process .+, operation \S+: the journal has )/],
  ["too_large", /^too_large: |^(?=process .+ cannot be put back: )/],
  ["bug", new RegExp(`^bug: |^(?=${bugReason})`)],
];

/** Undefined for a pause that a person has asked for. */
function pauseOf({ state: { PausedReason = "", LastError, UpdatedAt: Since } }: Symptoms): RunProblemOut | undefined {
  if (isOutOfAttempts(PausedReason)) {
    const last = LastError === undefined ? "." : `: ${shortened(LastError, errorLengthMax)}`;
    return { Code: "out_of_attempts", Message: `The run has used up its attempts${last}`, Since };
  }
  const [Code, start] = pauses.find(([, pattern]) => pattern.test(PausedReason)) ?? [];
  if (Code === undefined || start === undefined) return undefined;
  const text = PausedReason.replace(start, "");
  const [, Op, sides] =
    /, operation (\S+): (the journal has .*?)(?:\. Give changed code a new version)?$/.exec(text) ?? [];
  if (Code === "code_changed" && Op !== undefined)
    return { Code, Message: `The code has changed at operation ${Op}: ${sides}.`, Since, Op };
  // The reason of a bug has the line, and then the stack.
  return { Code, Message: text.replace(/(:\d+\)) at .*/, "$1").replace(/^\w/, (first) => first.toUpperCase()), Since };
}

/** A worker that lacks the version takes the run for a moment, so a running one counts too. */
function lackOf({ state, run, workers }: Symptoms): RunProblemOut | undefined {
  const { ID, Status, Callback, Results, UpdatedAt } = state;
  if (workers === undefined || Callback || (Status !== "pending" && Status !== "running")) return undefined;
  const [type, Since] = [typeOf(ID), Results?.[0]?.At ?? UpdatedAt];
  const covers = ({ Type }: { readonly Type: string }) =>
    Type.endsWith("*") ? ID.startsWith(Type.slice(0, -1)) : Type === type;
  const offers = workers.flatMap(({ Active, Types }) => (Active ? Types.filter(covers) : []));
  if (offers.length === 0)
    return Status === "pending" ? { Code: "no_worker", Message: `No worker polls for ${type}.`, Since } : undefined;
  if (run === undefined) return undefined;
  if (run.slct === layouts.unpinned) {
    const Message = `The run has no version, and the workers of ${type} are too old to choose one.`;
    return offers.some(({ Serves }) => Serves) ? undefined : { Code: "no_version", Message, Since };
  }
  const { activity, limited: hasLimit } = taskOf(run) ?? {};
  const wanted = activity ?? run.version;
  const has = (item: string) => offers.some(({ Serves }) => Serves === undefined || isServed(Serves, item));
  if (has(hasLimit ? limited(wanted) : wanted)) return undefined;
  if (has(wanted)) {
    const Message = `The activity ${wanted} of ${type} has a concurrency or rate limit, and no worker applies it. It needs a TypeScript worker.`;
    return { Code: "no_version", Message, Since };
  }
  const served = [...new Set(offers.flatMap(({ Serves = [] }) => Serves))]
    .filter((one) => !one.startsWith(upTo("")))
    .sort()
    .slice(0, namedMax);
  const lack = `No worker has ${activity === undefined ? "version" : "the activity"} ${wanted} of ${type}.`;
  const others = `${offers.length} ${offers.length === 1 ? "worker has" : "workers have"} ${listed(served)}.`;
  return { Code: "no_version", Message: `${lack} ${others}`, Since };
}

/** Of several steps, the one that has failed most often. */
function retryOf({ state: { Selects, UpdatedAt }, run }: Symptoms): RunProblemOut | undefined {
  const steps = Object.entries(run?.retries ?? {}).map(([Op, step]) => ({ Op, ...step, failures: attemptsMade(step) }));
  const [worst] = steps.sort((one, other) => other.failures - one.failures);
  if (worst === undefined) return undefined;
  const { Op, is, attempts, failures, error, tries } = worst;
  const timer = Selects?.find(({ ID, Result }) => ID === retrySelect(Op, attempts) && Result === undefined);
  const NextAt = timer?.Cases[0]?.At;
  const often = failures === 1 ? "once" : `${failures} times`;
  const Message = `${is.replace(/^step/, "Step")} has failed ${often}: ${shortened(error.message, errorLengthMax)}`;
  return { Code: "retrying", Message, Since: tries?.[0]?.t ?? UpdatedAt, Op, ...(NextAt !== undefined && { NextAt }) };
}

function listed(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? "none") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
