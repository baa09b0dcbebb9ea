/**
 * Completes a rewind with what only the code can tell: which entries stay, and which cancelled children it still waits for.
 */
import { closeGaps, wantedChildren, withFittingJournal, withGapsOfCompensations } from "../interpreter/for-worker.js";
import { withOlderWays, type Run } from "../interpreter/for-worker.js";
import type { SelectOut, StateOut } from "../../protocol/answers.js";
import { cancelChannel, cancelSelect, resultChannel } from "../../protocol/frozen/names.js";
import { isEndChannel } from "../../protocol/names.js";
import { caseOps } from "../../protocol/operation.js";
import { isOwedMark } from "../../protocol/owed.js";
import { callerEndedReason, startSelect, type Gaps, type RunningData, type StoredData } from "../../protocol/run.js";
import { interruption, startNow } from "../../protocol/start.js";
import { continueChildrenOf, type ChildrenOutcome } from "../client/repairs.js";
import { Runner } from "../process/runner.js";
import type { Settings } from "../process/settings.js";
import type { Patch } from "../session/types.js";
import { isSlctError, SlctError } from "../values/errors.js";
import { rewritten } from "../values/stored.js";
import type { Holder } from "./holder.js";
import { settingsFor } from "./opening.js";
import type { Runtime } from "./runtime.js";

/**
 * The put-back that completes a rewind. The run gets its results again: the start, and perhaps a cancellation.
 * @throws SlctError `forbidden`, which pauses the run, if a child can neither continue nor start again
 */
export async function completeRewind(
  state: StateOut,
  stored: StoredData,
  holder: Holder,
  runtime: Runtime,
): Promise<Patch> {
  // An interruption has come while the run waits for the end of a child. It must not overtake that.
  if (state.Selects.some(({ ID, Result }) => ID === startSelect && Result === undefined)) return {};
  const settings = await settingsFor(state, stored, holder, runtime);
  const probed = await probe(settings);
  const write = (data: RunningData) => rewritten(data, settings.data.journal, runtime.codingFor(holder));
  const outcome = await childrenOf(state, probed, holder, runtime);
  if ("children" in outcome)
    return { ...(await write(withoutGaps(probed, outcome.children))), ...resumed(state, stored) };
  // The run keeps its gaps, so this is repeated. But its journal is settled now, so a reset can name a point there.
  const isSettled = stored.gaps?.at === settings.data.journal.length;
  if ("refusal" in outcome && isSettled) throw outcome.refusal;
  const closed = withoutGaps(probed, allGoOn(probed));
  const gaps = { children: {}, ...stored.gaps, at: closed.journal.length };
  const Cases = "waitsFor" in outcome ? [{ Op: caseOps.recv, Chan: resultChannel(outcome.waitsFor) }] : startNow.Cases;
  return { ...(await write({ ...closed, gaps })), Add: [{ ID: startSelect, Cases }] };
}

/** An interruption that has come meanwhile fires again. While the run has waited for a child, it has lost that select. */
function resumed({ ID: id, Selects }: StateOut, data: StoredData): Patch {
  const select = Selects.find(({ ID }) => ID === cancelSelect);
  const startAt = data.retried?.at;
  if (select === undefined) return { Add: [startNow, interruption({ id, data: { journal: [], ...data }, startAt })] };
  if (select.Result === undefined) return { Add: [startNow] };
  // The token may not cover the caller of a task, so the end of that caller becomes a plain cancellation.
  const ownCases = ({ ID, Cases }: SelectOut) => ({ ID, Cases: Cases.filter(({ Chan }) => !isEndChannel(Chan)) });
  const Close = [{ Chan: cancelChannel(id), Value: callerEndedReason, IfOpen: true }];
  return { Add: [startNow, ownCases(select)], ...(isEndChannel(select.Result.Chan) && { Close }) };
}

function allGoOn(probed: Run): Gaps["children"] {
  return Object.fromEntries(wantedChildren(probed).map(({ id }) => [id, true]));
}

async function childrenOf(
  state: StateOut,
  probed: Run,
  { client, signal }: Holder,
  { codecs }: Runtime,
): Promise<ChildrenOutcome | { readonly refusal: SlctError }> {
  const { data } = probed.origin;
  const { checks } = data.gaps ?? {};
  if (checks === undefined) return { children: {} };
  // A run that is interrupted would only cancel its children again.
  const isInterrupted = !state.Selects.some(({ ID, Result }) => ID === cancelSelect && Result === undefined);
  const wanted = isInterrupted ? [] : wantedChildren(probed);
  if (wanted.length + checks.ending.length === 0) return { children: allGoOn(probed) };
  if (client === undefined)
    return {
      refusal: new SlctError(
        "forbidden",
        "Its children have been cancelled, and `serve` needs endpoints to read them.",
        { status: 400 },
      ),
    };
  try {
    const outcome = await continueChildrenOf(client, { state, data, ...checks, wanted }, { codecs, signal });
    return "children" in outcome ? { children: { ...allGoOn(probed), ...outcome.children } } : outcome;
  } catch (error) {
    if (!isSlctError(error, "bad_request", "encoded", "forbidden", "too_large")) throw error;
    return { refusal: new SlctError("forbidden", error.message, { status: 400, cause: error }) };
  }
}

/** Runs the code without effects, until it fits what it gets. @throws SlctError if it does not fit the part that must stay */
export async function probe(settings: Settings): Promise<Run> {
  const once = async (data: RunningData, mayHaveBegun = settings.mayHaveBegun) => {
    const runner = await Runner.open({ ...settings, data, mayHaveBegun, isProbe: true });
    runner.close();
    return runner.run;
  };
  const given = settings.data;
  const owed =
    given.retried?.isOwed &&
    withGapsOfCompensations(given, given.journal.some(isOwedMark) ? undefined : await once(given));
  for (let data = owed?.data ?? given; ;) {
    const probed = await once(data, owed?.mayHaveBegun);
    const shorter = withFittingJournal(probed, data);
    if (shorter === undefined) return probed;
    data = shorter;
  }
}

function withoutGaps(probed: Run, children: Gaps["children"]): RunningData {
  return withOlderWays(probed, closeGaps(probed, children));
}
