/** Says why a run does not continue, from its state, its data and the workers that a node has seen. */
import { holdText, releaseCommand, type HoldOut } from "../../protocol/http/holds.ts";
import { reasonsWithoutCode, owedBy } from "../stored.ts";
import { durationText } from "../../protocol/duration.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { Json, StateOut } from "../../protocol/http/responses.ts";
import { attemptsMade } from "../format/attempts.ts";
import { factsOf } from "../format/format.ts";
import { markLabel } from "../../protocol/labels.ts";
import { typeOf } from "../../protocol/names.ts";
import { retrySelect, returnedIn, silenceMsMax, taskOf } from "../format/run.ts";
import type { DoneData, LeaseDetails, StoredData } from "../format/run.ts";
import { shortened } from "../format/values/shorten.ts";
import { bugReason, exhaustedIn, failuresText, isOutOfAttempts, type PauseCode } from "../format/pauses.ts";
import type { RunProblemOut, WorkerOut } from "../../protocol/http/runs.ts";
import { isServed, limited, upTo } from "../../protocol/serves.ts";

export interface Symptoms {
  readonly state: Pick<StateOut, "ID" | "Status" | "UpdatedAt"> &
    Partial<
      Pick<StateOut, "PausedReason" | "LastError" | "Callback" | "Selects" | "Results" | "LastDetails" | "Places">
    >;
  /** Undefined if a codec hides the run. */
  readonly run: StoredData | undefined;
  /** Undefined if the workers are not known. */
  readonly workers?: readonly WorkerOut[] | undefined;
  readonly hold?: HoldOut | undefined;
}

/** A message quotes at most this many characters of an error. */
const errorLengthMax = 300;
/** A message names at most this many versions. */
const namedMax = 10;

/** The problem of a run that has not ended. For an ended run, call {@link owedOf}. */
export function problemOf(symptoms: Symptoms): RunProblemOut | undefined {
  if (symptoms.state.Status === "paused") return exhaustionOf(symptoms) ?? pauseOf(symptoms);
  if (symptoms.hold && symptoms.state.Status === "pending") return heldBy(symptoms.hold);
  return lackOf(symptoms) ?? returnOf(symptoms) ?? retryOf(symptoms);
}

/** The problem of a pending run under a hold, which comes before all others. */
function heldBy(hold: HoldOut): RunProblemOut {
  return {
    Code: "held",
    Message: `${holdText(hold)} To end the hold: ${releaseCommand(hold.Scope)}`,
    Since: hold.Since,
  };
}

/**
 * The problem of an ended run that has a failed compensation.
 *
 * @param done undefined if a codec hides the run
 */
export function owedOf(
  { Labels, UpdatedAt: Since }: Pick<StateOut, "Labels" | "UpdatedAt">,
  done: DoneData | undefined,
): RunProblemOut | undefined {
  if (done === undefined)
    return Labels?.[markLabel] === "owed" ? { Code: "owed", Message: "A compensation has failed.", Since } : undefined;
  const owed = owedBy(done);
  if (typeof owed?.error?.message !== "string") return undefined;
  const { error, op: Op, is, isFinal, isUntried } = owed;
  const where = typeof is === "string" && is.startsWith("step ") ? ` in ${is}` : "";
  const isLost = typeof is === "string" && /^(?:close|send|recv \S+ \| send) \S+$/.test(is);
  const skip = isLost ? ` If a retry does not help, settle operation ${Op} with any value to skip it.` : "";
  const advice = isFinal ? " No retry can finish it, so reverse the work by hand." : skip;
  const cause = shortened(error.message, errorLengthMax).replace(/\.?$/, advice && ".");
  const what = isUntried
    ? "Its code is broken, so it has ended without running any compensations that it may have"
    : `A compensation has failed${where}`;
  const Message = `${what}: ${cause}${advice}`;
  return { Code: "owed", Message, Since, ...(typeof Op === "string" && { Op }) };
}

/** Whether this is the message of the 429 for `states=`. Nothing else tells it from those for `rate=` and `waits=`. */
export function isAboutQuota(message: string): boolean {
  return /^The token .+ has \d+ states\.$/.test(message);
}

/**
 * The problem of a run that a worker has released. The reason stays in the state while the next worker holds the run,
 * but that worker may be able to continue it.
 */
function returnOf({ state: { Status, LastDetails, Callback }, run, workers }: Symptoms): RunProblemOut | undefined {
  const returned = returnedIn(LastDetails);
  if (returned === undefined) return undefined;
  if (isAboutQuota(returned.message) && (Status === "pending" || (Status === "running" && !run?.begun))) {
    // A worker repeats some commits for a while, so the run can be `running`. A worker whose commit has succeeded has
    // stored the steps that it runs in `begun`.
    const advice = "Raise states= of the token, or end some of its open runs.";
    const Message = `The run cannot start another run, because the quota of states is full. ${returned.message} ${advice}`;
    return { Code: returned.code, Message, Since: returned.since };
  }
  if (Status !== "pending") return undefined;
  // The list of workers is more recent than the complaint of one worker, so `lackOf` decides. The list does not have
  // the receivers of callbacks.
  if (returned.code === "no_version" && run && workers && !Callback) return undefined;
  const { code: Code, message, since: Since, op: Op } = returned;
  // A worker says this of a layout that it does not know.
  const advice = message.endsWith("is not that of a run") ? ". That worker is too old, so upgrade its SDK." : "";
  return {
    Code,
    Message: `A worker has released the run: ${message}${advice}`,
    Since,
    ...(Op !== undefined && { Op }),
  };
}

/** The beginnings of the reasons for a pause. */
const pauses: readonly (readonly [PauseCode, RegExp])[] = [
  ["code_changed", new RegExp(`^code_changed: |^(?=${reasonsWithoutCode.code_changed})`)],
  ["too_large", new RegExp(`^too_large: |^(?=${reasonsWithoutCode.too_large})`)],
  ["refused", /^refused: /],
  ["bug", new RegExp(`^bug: |^(?=${bugReason})`)],
];

/** The problem of a run that the retry policy of a step has paused. */
function exhaustionOf({ state: { PausedReason, UpdatedAt: Since }, run }: Symptoms): RunProblemOut | undefined {
  const exhausted = exhaustedIn(PausedReason);
  if (exhausted === undefined) return undefined;
  const step = run?.retries?.[exhausted.op];
  return { Code: "out_of_attempts", Message: step ? failuresText(step) : exhausted.text, Since, Op: exhausted.op };
}

/** The problem of a paused run. A pause that a person has asked for is no problem. */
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
  if (Code === "code_changed" && Op !== undefined) {
    const version = /^the run cannot move to version (\S+): /.exec(text)?.[1];
    const changed =
      version === undefined ? "The code has changed" : `The run cannot move to version ${version}, which differs`;
    return { Code, Message: `${changed} at operation ${Op}: ${sides}.`, Since, Op };
  }
  const step = Code === "too_large" ? /^the result of step .* \(operation (\S+)\) has /.exec(text)?.[1] : undefined;
  if (step !== undefined) return { Code, Message: text.replace(/^t/, "T"), Since, Op: step };
  // The reason for a bug has the line and then the stack. The message keeps only the line.
  const line = text.replace(/(:\d+\)) at .*/, "$1");
  // Code such as `p.vars.total` keeps its case.
  return { Code, Message: line.replace(/^(?!p\.|\S+\/)\w/, (first) => first.toUpperCase()), Since };
}

/**
 * The problem of a run that no worker can execute. A worker that lacks the version holds the run for a moment, so a
 * running run counts too.
 */
function lackOf({ state, run, workers }: Symptoms): RunProblemOut | undefined {
  const { ID, Status, Callback, Results, UpdatedAt } = state;
  if (workers === undefined || Callback || (Status !== "pending" && Status !== "running")) return undefined;
  const type = typeOf(ID);
  const Since = Results?.[0]?.At ?? UpdatedAt;
  const covers = ({ Type }: { readonly Type: string }) =>
    Type.endsWith("*") ? ID.startsWith(Type.slice(0, -1)) : Type === type;
  const offers = workers.flatMap(({ Active, Types }) => (Active ? Types.filter(covers) : []));
  if (offers.length === 0)
    return Status === "pending" ? { Code: "no_worker", Message: `No worker polls for ${type}.`, Since } : undefined;
  if (run === undefined || factsOf(run).isUnpinned) return undefined;
  const { activity, limited: hasLimit } = taskOf(run) ?? {};
  const wanted = activity ?? run.version;
  const has = (item: string) => offers.some(({ Serves }) => Serves === undefined || isServed(Serves, item));
  if (has(hasLimit && run.needs === undefined && !state.Places ? limited(wanted) : wanted)) return undefined;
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

/** The problem of a run with steps in backoff. It names the step that has failed most often. */
function retryOf({ state: { Selects, UpdatedAt }, run }: Symptoms): RunProblemOut | undefined {
  const steps = Object.entries(run?.retries ?? {}).map(([Op, step]) => ({ Op, ...step, failures: attemptsMade(step) }));
  const [worst] = steps.sort((one, other) => other.failures - one.failures);
  if (worst === undefined) return undefined;
  const { Op, attempts, attemptsMax, lost = 0, failures, tries } = worst;
  const timer = Selects?.find(({ ID, Result }) => ID === retrySelect(Op, attempts) && Result === undefined);
  const NextAt = timer?.Cases[0]?.At;
  const Message = failuresText(worst);
  const Since = tries?.[0]?.t ?? UpdatedAt;
  // A lost attempt has a number, but does not count against the retry policy.
  const limit = typeof attemptsMax === "number" && { AttemptsMax: attemptsMax + lost };
  return { Code: "retrying", Message, Since, Op, ...present({ NextAt }), Attempt: failures + 1, ...limit };
}

/** The problem of a run with a step that shows no progress. @param details those of the lease that holds the run */
export function stallOf(details: Json | undefined): RunProblemOut | undefined {
  // Anybody may write the details of a lease, so this checks their form.
  const { op: Op, since: Since } = (details as LeaseDetails | null | undefined)?.silent ?? {};
  if (typeof Op !== "string" || typeof Since !== "number") return undefined;
  const Message = `The step at operation ${Op} has run for more than ${durationText(silenceMsMax)} without a heartbeat.`;
  return { Code: "stalled", Message, Since, Op };
}

function listed(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? "none") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
