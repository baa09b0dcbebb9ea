/**
 * Completes a *rewind*: a repair that has sent a run back, such as a retry or a reset. Only a worker can tell whether
 * the code fits the part of the journal that stays, and which cancelled children the code still waits for.
 */
import { lacksMarks, readData } from "../../../runs/stored.ts";
import { caseOps } from "../../../protocol/http/case-ops.ts";
import {
  checkAskedWork,
  checkFailedSteps,
  closeGaps,
  mayOwe,
  wantedChildren,
  withFittingJournal,
  withGapsOfCompensations,
} from "../../interpreter/for-worker.ts";
import {
  hasNewKeys,
  withOlderWays,
  withRevivedValues,
  withTimeOfRepair,
  type Run,
} from "../../interpreter/for-worker.ts";
import type { ResultOut, SelectOut, StateOut } from "../../../protocol/http/responses.ts";
import { cancelChannel, cancelSelect, resultChannel } from "../../../protocol/frozen/names.ts";
import { isEndChannel } from "../../../protocol/names.ts";
import type { SelectBody } from "../../../protocol/http/requests.ts";
import { callerEndedReason, storedSignalOf, startSelect } from "../../../runs/format/run.ts";
import type { Gaps, RunningData, StoredData } from "../../../runs/format/run.ts";
import { interruption, startNow } from "../../../runs/format/start.ts";
import { repairsOfWorker, type ChildrenOutcome } from "../../client/runs/encoded.ts";
import { Runner } from "../../workflow/replay/runner.ts";
import type { Settings } from "../../workflow/replay/settings.ts";
import type { Patch } from "../../session/types.ts";
import { readResults } from "../../values/codecs/coding.ts";
import { isSlctError, SlctError } from "../../values/errors.ts";
import { rewritten } from "../../values/stored/stored.ts";
import type { LeaseHandle } from "../delivery/lease-handle.ts";
import { settingsFor } from "../delivery/opening.ts";
import type { Runtime } from "../runtime.ts";

/** A rewind that the worker cannot complete, although the code fits the journal. */
export interface RefusedRewind {
  /** This error has the code `forbidden`, which pauses the run. */
  readonly refusal: SlctError;
  readonly mayOwe: boolean;
}

/**
 * The final commit that completes a rewind. The run then gets its first results again: the start, and perhaps a
 * cancellation.
 * @returns a refusal instead, if a child can neither continue nor start again
 */
export async function completeRewind(
  state: StateOut,
  stored: StoredData,
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<Patch | RefusedRewind> {
  // An interruption has come while the run waits for the end of a child. The rewind must finish first, so nothing
  // changes yet.
  if (state.Selects.some(({ ID, Result }) => ID === startSelect && Result === undefined)) return {};
  const Selects = state.Selects.filter(({ ID }) => !ID.startsWith(inboxSelectPrefix));
  // These steps begin again, with all their attempts.
  const { begun: failed = [], ...kept } = stored;
  const settings = await settingsFor({ ...state, Selects }, kept, lease, runtime);
  const probed = await probe(settings);
  checkAskedWork(probed);
  checkFailedSteps(probed, failed);
  const coding = runtime.codingFor(lease);
  const taken = await readResults(coding, state.Results.filter(isTakenSignal));
  const write = (data: RunningData) => rewritten(withSignals(data, taken, stored), settings.data.journal, coding);
  const outcome = await childrenOf(state, probed, lease, runtime);
  if ("children" in outcome) {
    const data = withoutGaps(probed, outcome.children);
    const isNew = hasNewKeys(settings.data) && !settings.workflow.task;
    return { ...(await write(isNew ? withTimeOfRepair(data, state.UpdatedAt) : data)), ...resumed(state, stored) };
  }
  // The rewind stays unfinished (`gaps`), so the next delivery tries again. But the journal is settled now, so a reset
  // can name a point in it.
  const isSettled = stored.gaps?.at === settings.data.journal.length;
  if ("refusal" in outcome && isSettled) return { ...outcome, mayOwe: mayOwe(probed) };
  const closed = withoutGaps(probed, allContinue(probed));
  const gaps = { children: {}, ...stored.gaps, at: closed.journal.length };
  const Cases = "waitsFor" in outcome ? [{ Op: caseOps.recv, Chan: resultChannel(outcome.waitsFor) }] : startNow.Cases;
  const takes = "inboxes" in outcome ? inboxSelects(state, outcome.inboxes) : [];
  return { ...(await write({ ...closed, gaps })), Add: [...takes, { ID: startSelect, Cases }] };
}

const inboxSelectPrefix = "inbox.";
/** The most signals that one commit takes from the inboxes. */
const takenMax = 200;

/**
 * Selects move the signals into the state, so that none is lost if the worker dies. The default case keeps them from
 * waiting.
 */
function inboxSelects({ Version }: StateOut, inboxes: readonly string[]): SelectBody[] {
  return inboxes.slice(0, takenMax).map((Chan, at) => ({
    ID: `${inboxSelectPrefix}${Version}.${at}`,
    Cases: [{ Op: caseOps.recv, Chan }, { Op: caseOps.default }],
  }));
}

function isTakenSignal({ Select, Op, Ok }: ResultOut): boolean {
  return Select.startsWith(inboxSelectPrefix) && Op === caseOps.recv && Ok;
}

/** Adds the taken signals to those that the code has still to get, and discards all that dropped runs have sent. */
function withSignals(data: RunningData, taken: readonly ResultOut[], { gaps }: StoredData): RunningData {
  const { ending = [], senders = [] } = gaps?.checks ?? {};
  const dropped = new Set([...ending, ...senders]);
  const all = [...(data.received ?? []), ...taken];
  return { ...data, received: all.filter(({ Data }) => !dropped.has(storedSignalOf(Data).from ?? "")) };
}

/**
 * The selects with which the run continues. An interruption that has come meanwhile fires again. A run that has waited
 * for a child has lost that select, and gets a new one.
 */
function resumed({ ID: id, Selects }: StateOut, data: StoredData): Patch {
  const select = Selects.find(({ ID }) => ID === cancelSelect);
  const startAt = data.retried?.at;
  if (select === undefined) return { Add: [startNow, interruption({ id, data: readData(data), startAt })] };
  if (select.Result === undefined) return { Add: [startNow] };
  // The token may not cover the caller of a task, so the end of that caller becomes a plain cancellation.
  const ownCases = ({ ID, Cases }: SelectOut) => ({ ID, Cases: Cases.filter(({ Chan }) => !isEndChannel(Chan)) });
  const Close = [{ Chan: cancelChannel(id), Value: callerEndedReason, IfOpen: true }];
  return { Add: [startNow, ownCases(select)], ...(isEndChannel(select.Result.Chan) && { Close }) };
}

function allContinue(probed: Run): Gaps["children"] {
  return Object.fromEntries(wantedChildren(probed).map(({ id }) => [id, true]));
}

async function childrenOf(
  state: StateOut,
  probed: Run,
  { client, signal }: LeaseHandle,
  { codecs }: Runtime,
): Promise<ChildrenOutcome | { readonly refusal: SlctError }> {
  const { data } = probed.origin;
  const { checks } = data.gaps ?? {};
  if (checks === undefined) return { children: {} };
  // A run that is interrupted would only cancel its children again.
  const isInterrupted = !state.Selects.some(({ ID, Result }) => ID === cancelSelect && Result === undefined);
  const wanted = isInterrupted ? [] : wantedChildren(probed);
  if (wanted.length + checks.ending.length + (checks.senders?.length ?? 0) === 0)
    return { children: allContinue(probed) };
  try {
    const repairs = repairsOfWorker(client, { codecs, signal });
    const outcome = await repairs.continueChildren({ state, data, ...checks, wanted });
    return "children" in outcome ? { children: { ...allContinue(probed), ...outcome.children } } : outcome;
  } catch (error) {
    if (!isSlctError(error, "bad_request", "encoded", "forbidden", "too_large")) throw error;
    const advice = "This worker cannot continue an encoded child, so reset the run to the call of that child. ";
    const message =
      (error.code === "encoded" ? advice : "") + error.message.replace('give "force"', 'resume the run with "force"');
    return { refusal: new SlctError("forbidden", message, { status: 400, cause: error }) };
  }
}

/**
 * Executes the code without effects, with a shorter journal each time, until the code fits.
 * @throws SlctError if it does not fit the part that must stay
 */
export async function probe(settings: Settings): Promise<Run> {
  const once = async (data: RunningData, mayHaveBegun = settings.mayHaveBegun) => {
    const runner = await Runner.open({ ...settings, data, mayHaveBegun, isProbe: true });
    runner.close();
    return runner.run;
  };
  const given = settings.data;
  const owed =
    given.retried?.isOwed && withGapsOfCompensations(given, lacksMarks(given) ? await once(given) : undefined);
  for (let data = owed?.data ?? given; ;) {
    const probed = await once(data, owed?.mayHaveBegun);
    const shorter = withFittingJournal(probed, data);
    if (shorter === undefined) return probed;
    data = shorter;
  }
}

function withoutGaps(probed: Run, children: Gaps["children"]): RunningData {
  return withOlderWays(probed, withRevivedValues(probed, closeGaps(probed, children)));
}
