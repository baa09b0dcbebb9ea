/**
 * How a worker leaves a run whose code has broken, for example with a bug. A cancellation or a timeout ends the run,
 * and otherwise it is paused.
 */
import { withFailedIteration } from "./loop-bugs.ts";
import { caseOps } from "../../../protocol/http/case-ops.ts";
import {
  brokenEndOf,
  withEnded,
  wreckOfStored,
  type Run,
  type Setting,
  type Wreck,
} from "../../interpreter/for-worker.ts";
import type { ResultOut, StateOut } from "../../../protocol/http/responses.ts";
import { readData } from "../../../runs/stored.ts";
import { isSharedCase } from "../../../runs/format/offers.ts";
import { parseLabel } from "../../../runs/format/operation.ts";
import { inboxChannel, isMessage } from "../../../protocol/names.ts";
import {
  wakeSelect,
  type DoneData,
  type JournalEntry,
  type RunningData,
  type StoredData,
} from "../../../runs/format/run.ts";
import { begunSteps } from "../../../runs/rules/amend.ts";
import { causesOf } from "../../workflow/replay/thrown.ts";
import { pauseCall } from "../../session/lease.ts";
import { firstLineOf } from "../../session/returns.ts";
import type { Patch } from "../../session/types.ts";
import { readResults, write } from "../../values/codecs/coding.ts";
import { isLasting, isSlctError, writeError, type SlctError } from "../../values/errors.ts";
import { rewritten } from "../../values/stored/stored.ts";
import type { LeaseHandle } from "./lease-handle.ts";
import { storableReason } from "./pause-reason.ts";
import { checkCorrection, leftoversOfOpen, withLeftovers, withoutInterruptions } from "../repairs/leftovers.ts";
import { hasWorkerDied, settingsFor } from "./opening.ts";
import { patchOf } from "./patch.ts";
import type { Runtime } from "../runtime.ts";

/** Whether this error of the code or of its values would pause the run. */
export function isBreak(error: unknown): error is SlctError {
  return isLasting(error) && isSlctError(error, "bug", "journal_mismatch", "not_durable", "too_large");
}

/**
 * What is needed to end the run without its code, read from the state as it was delivered. Undefined for an object and
 * its messages, which end in their own way.
 */
export async function storedWreck(
  state: StateOut,
  data: StoredData,
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<Wreck | undefined> {
  const inbox = inboxChannel(state.ID);
  if (isMessage(state.ID) || state.Selects.some(({ Cases }) => Cases.some(({ Chan }) => Chan === inbox)))
    return undefined;
  const results = await readResults(runtime.codingFor(lease), state.Results);
  const selects = state.Selects.map(({ ID }) => ID);
  const hasLostWork = hasWorkerDied(state) || begunSteps(state, data).length > 0;
  return wreckOfStored(readData(data), { results, selects, hasLostWork });
}

/** Pauses a broken run before its steps have ended, so that it takes no value from a shared channel meanwhile. */
export async function pauseIfOffering(
  run: Run,
  error: SlctError,
  { client, signal }: LeaseHandle,
  { codecs }: Runtime,
): Promise<void> {
  const { id } = run.origin;
  const labels = [...run.stored.registered.values()].map(parseLabel);
  if (!labels.some((one) => one?.kind === "select" && one.cases.some((other) => isSharedCase(id, other)))) return;
  // The session pauses the run in any case, so an error must not keep the worker from saving the results of the steps.
  await client
    .pauseState(id, await storableReason(codecs, pauseCall(id, error).reason), { signal })
    .catch(() => undefined);
}

interface Broken {
  readonly id: string;
  readonly error: SlctError;
  readonly setting: Setting;
  /** The recorded operations that changed code no longer asks for. */
  readonly followed?: readonly string[] | undefined;
}

/** Ends the run if it is cancelled or has timed out. @returns false if it is to be paused */
export async function endIfInterrupted(
  { id, error, setting, followed }: Broken,
  given: Wreck | undefined,
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<boolean> {
  const coding = runtime.codingFor(lease);
  const cause = { ...writeError(error.cause ?? error), message: firstLineOf(error), code: error.code };
  for (
    let wreck: Wreck | undefined = given && { ...given, data: { ...given.data, followed } }, keepsRun = true;
    wreck;
  ) {
    const request = brokenEndOf(id, wreck, { ...setting, cause, keepsRun });
    if (request === undefined) return false;
    try {
      await lease.end(await patchOf(request, coding));
      const { result, failed = false, owed } = request.body.Data as DoneData;
      runtime.reports.ended(lease.subject, { outcome: result, hasFailed: failed, owed: owed || undefined });
      return true;
    } catch (refusal) {
      if (isSlctError(refusal, "already_resolved"))
        wreck = withResults(wreck, await readResults(coding, [refusal.details["Result"] as ResultOut]));
      else if (isLasting(refusal) && keepsRun) keepsRun = false;
      else throw refusal;
    }
  }
  return false;
}

function withResults(wreck: Wreck, results: readonly ResultOut[]): Wreck {
  const values = results.filter(({ Op, Ok }) => Op === caseOps.recv && Ok);
  const data = { ...wreck.data, received: [...(wreck.data.received ?? []), ...values] };
  return { ...wreck, data, results: [...wreck.results, ...results] };
}

/** A run as it was delivered to this worker. */
export interface Delivered {
  readonly state: StateOut;
  readonly data: StoredData;
  readonly lease: LeaseHandle;
  readonly runtime: Runtime;
}

/** What a replay of the delivered run needs. */
async function replayOf({ state, data, lease, runtime }: Delivered) {
  const settings = await settingsFor(state, data, lease, runtime);
  return [settings, await readResults(runtime.codingFor(lease), state.Results)] as const;
}

/** The error that pauses a run after its bug, if the corrected code leaves work over. */
export async function misfitAfterBug(delivered: Delivered): Promise<SlctError | undefined> {
  return checkCorrection(...(await replayOf(delivered)));
}

/** The final commit that lets the steps execute again which a bug has interrupted. */
export async function reopenedSteps(delivered: Delivered): Promise<Patch | undefined> {
  const [settings, results] = await replayOf(delivered);
  const data = await withoutInterruptions(settings, results);
  return data && waking({ ...data, turn: data.turn + 1 }, settings.data.journal, delivered);
}

/**
 * The pause for code that does not fit the journal. `rescue` stores the operations that the code no longer asks for as
 * `followed`, so that a forced resume can set them aside.
 */
export interface Misfit {
  readonly error: SlctError;
  readonly followed: readonly string[] | undefined;
  readonly rescue: Patch | undefined;
}

export async function misfitOf(error: SlctError, delivered: Delivered): Promise<Misfit> {
  const { data, lease, runtime } = delivered;
  const left = await leftoversOfOpen(...(await replayOf(delivered)));
  const followed = left && [...left.keys()];
  const isStored = JSON.stringify(followed) === JSON.stringify(data.followed);
  // The `turn` stays, because the last lease names its steps under that number.
  const rescue = isStored ? undefined : { Data: await write(runtime.codingFor(lease), { ...data, followed }) };
  return { error: left ? withLeftovers(error, left, data) : error, followed, rescue };
}

/** If the journal has a bug as the end of a loop, this makes the final commit that reopens the failed iteration. */
export async function reopenedLoop(run: Run, bug: SlctError, delivered: Delivered): Promise<Patch | undefined> {
  const data = withFailedIteration({ ...withEnded(run), turn: run.commits.turns + 1 }, causesOf(bug.cause));
  return data && waking(data, run.stored.data.journal, delivered);
}

/** Stores the data, and has the run delivered again. */
async function waking(
  data: RunningData,
  before: readonly JournalEntry[],
  { lease, runtime }: Delivered,
): Promise<Patch> {
  const Add = [{ ID: wakeSelect, Cases: [{ Op: caseOps.default }] }];
  return { ...(await rewritten(data, before, runtime.codingFor(lease))), Add };
}
