/**
 * The two ways out of the pause that a bug has caused: an interruption ends the run, and corrected code continues it.
 */
import { caseOps } from "../../protocol/case-ops.js";
import {
  brokenBy,
  brokenEndOf,
  dropsWork,
  firstWorkAfterBug,
  isStillWaiting,
  mayDrop,
  mayHaveNamesake,
  onlyIntoLoop,
  recordedWayOutOf,
  repeatedBugOf,
  takeDue,
  wayOutOf,
  withDecisions,
  withoutWayOut,
  withProbedWays,
  wreckOfStored,
  type Setting,
  type WayOut,
  type Wreck,
} from "../interpreter/for-worker.js";
import type { ResultOut, StateOut } from "../../protocol/responses.js";
import { readAs, readData } from "../../runs/format/format.js";
import { cancelSelect } from "../../protocol/frozen/names.js";
import { inboxChannel, isMessage } from "../../protocol/names.js";
import { nameIn } from "../../runs/format/operation.js";
import { retrySelect, startSelect, type DoneData, type RunningData, type StoredData } from "../../runs/format/run.js";
import { begunSteps } from "../../runs/rules/amend.js";
import { probeText } from "../workflow/instance.js";
import { Runner } from "../workflow/runner.js";
import type { Settings } from "../workflow/settings.js";
import { bugOf, readLoopError } from "../workflow/thrown.js";
import { firstLineOf } from "../session/returns.js";
import type { Patch } from "../session/types.js";
import { readResults } from "../values/coding.js";
import { isLasting, isSlctError, writeError, type SlctError } from "../values/errors.js";
import { rewritten } from "../values/stored.js";
import type { LeaseHandle } from "./lease-handle.js";
import { hasWorkerDied, settingsFor } from "./opening.js";
import { patchOf } from "./patch.js";
import type { Runtime } from "./runtime.js";

/** Whether this error of the code or of its values would pause the run. */
export function isBreak(error: unknown): error is SlctError {
  return isLasting(error) && isSlctError(error, "bug", "journal_mismatch", "not_durable", "too_large");
}

/**
 * The run as it was delivered, for `endIfInterrupted`. Undefined for an object and its messages, which end in their own
 * way.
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

/** Ends the run if it is cancelled or has timed out. @returns false if it is to be paused */
export async function endIfInterrupted(
  { id, error, setting }: { readonly id: string; readonly error: SlctError; readonly setting: Setting },
  given: Wreck | undefined,
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<boolean> {
  const coding = runtime.codingFor(lease);
  const cause = { ...writeError(error.cause ?? error), message: firstLineOf(error), code: error.code };
  for (let wreck = given, keepsRun = true; wreck;) {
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

/**
 * The final commit that drops what a bug has executed on its way out, if the code has been corrected: see
 * interpreter/way-out.ts.
 */
export async function dropWayOut(
  state: StateOut,
  stored: StoredData,
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<Patch | undefined> {
  if (state.Results.some(({ Select }) => Select === cancelSelect)) return undefined;
  const coding = runtime.codingFor(lease);
  const settings = await settingsFor(state, stored, lease, runtime);
  const data = await probeWayOut(settings, await readResults(coding, state.Results));
  if (data === undefined) return undefined;
  const dropped = droppedNames(settings.data, data);
  if (dropped.length > 0) settings.log.lines.warn(droppedText(dropped));
  // This select fires at once, so that the run is delivered again. Workers ignore its result, because no step waits for
  // that timer.
  const Add = [{ ID: retrySelect(startSelect, 0), Cases: [{ Op: caseOps.default }] }];
  return { ...(await rewritten(data, settings.data.journal, coding)), Add };
}

/** The warning for a run that continues with results from after its bug. No probe can tell whose results they are. */
export function keptWarning({ run: { origin } }: Runner): string | undefined {
  const [first] = mayHaveNamesake(origin) ? firstWorkAfterBug(origin) : [];
  if (first === undefined) return undefined;
  const what = `the run keeps the result of "${first.is}" (operation ${first.op}), which the code asked for after its bug`;
  return `${what}. If the corrected code means other work at that position, that work is skipped: check its effects`;
}

function droppedNames({ journal, ended = [], loops = {} }: RunningData, after: RunningData): string[] {
  const kept = new Set([...after.journal.map(({ op }) => op), ...Object.keys(after.loops ?? {})]);
  const dropped = [...journal, ...ended].filter(({ op }) => !kept.has(op));
  const hasLoop = dropped.some((entry) => readAs(entry, "loop")) || Object.keys(loops).some((op) => !kept.has(op));
  return [...new Set(dropped.flatMap(({ is }) => nameIn(is) ?? [])), ...(hasLoop ? ["a loop"] : [])];
}

function droppedText(names: readonly string[]): string {
  const what = `the run forgets what a catch or finally has executed after its bug: ${names.join(", ")}`;
  return `${what}. The effects stay, and the code may execute them again with new idempotency keys`;
}

/**
 * @returns the data without the way out of the bug, if the run has taken one
 * @throws SlctError `journal_mismatch` if the corrected code would repeat other work, and `bug` if a loop still throws
 */
export async function probeWayOut(settings: Settings, results: readonly ResultOut[]): Promise<RunningData | undefined> {
  const withoutNamesake = mayHaveNamesake(settings) ? await probeFor("recorded", settings, results) : undefined;
  const data = withoutNamesake ?? (await probeFor("in", settings, results));
  const isOwed = settings.data.retried?.isOwed === true;
  if (data !== undefined || !(isOwed || (await wouldKeepWayOut(settings, results)))) return data;
  const around = await probeFor("around", settings, results);
  if (around !== undefined || !isOwed) return around;
  const way = recordedWayOutOf((await probeWith(settings, [results])).run);
  return way && withoutWayOut(way);
}

/**
 * Whether the run would continue with a result from after its bug. If the corrected code does not fit, the bug may have
 * done more on its way out, such as cancelling a child. Only a reset reverses that, so such a run is paused.
 */
async function wouldKeepWayOut(settings: Settings, results: readonly ResultOut[]): Promise<boolean> {
  if (!mayHaveNamesake(settings)) return false;
  // A probe would demand the results that are not in the journal yet, but the run only takes them if the code asks.
  const { run } = await probeWith({ ...settings, data: { ...settings.data, ended: [] } }, [results]);
  return brokenBy(run) === undefined;
}

async function probeFor(
  findsWayOut: NonNullable<Settings["findsWayOut"]>,
  settings: Settings,
  results: readonly ResultOut[],
): Promise<RunningData | undefined> {
  const probing = { ...settings, findsWayOut };
  let way = await findWayOut(probing, [results]);
  // A result that came during the pause, such as a failure in another branch, must not overtake the way out.
  if (way === undefined && results.length > 0)
    way = await findWayOut(probing, [[], ...results.map((result) => [result])]);
  if (way === undefined) return undefined;
  // The commit that drops the way out also removes the selects of the delivered results.
  const delivered = new Set(results.map(({ Select }) => Select));
  const registered = new Map([...settings.registered].filter(([id]) => !delivered.has(id)));
  return checkedData(way, { ...settings, registered });
}

/** Replays the corrected code without the way out, until it is clear which operations leave the journal. */
async function checkedData(way: WayOut, settings: Settings): Promise<RunningData | undefined> {
  const data = withoutWayOut(way);
  const corrected = await probeWith({ ...settings, data }, [[]]);
  if (way.doubtful.length > 0) return checkedData(withDecisions(way, corrected.run), settings);
  const bug = repeatedBugOf(way, corrected.run);
  if (bug) throw bugOf(readLoopError(bug));
  const intoLoop = onlyIntoLoop(way, corrected.run);
  if (intoLoop) return checkedData(intoLoop, settings);
  if (!dropsWork(way) || !mayDrop(way, corrected.run)) return undefined;
  if (isStillWaiting(corrected.run)) return undefined;
  // Only this probe has entered the iteration of a loop that had stored the bug as its end.
  const entered = withProbedWays(corrected.run, data);
  return way.isUnfinished ? ((await probeWayOut({ ...settings, data: entered }, [])) ?? entered) : entered;
}

type Deliveries = readonly (readonly ResultOut[])[];

async function findWayOut(settings: Settings, deliveries: Deliveries): Promise<WayOut | undefined> {
  const runner = await probeWith(settings, deliveries);
  // A worker in another language reports the error of the probe as it does a bug, which breaks the run at once.
  const isReported = brokenBy(runner.run)?.message.includes(probeText) === true;
  const thrown = runner.thrown ?? (isReported ? { isOwn: true, causes: [] } : undefined);
  return thrown && wayOutOf(runner.run, thrown);
}

/** @param deliveries the steps whose results are known end after each of these */
async function probeWith(settings: Settings, deliveries: Deliveries): Promise<Runner> {
  // Another branch may still have been on its way out when the first one paused the run.
  const { begun = [], ended = [] } = settings.data;
  const steps = new Map([...begun, ...ended].map(({ op, is }) => [op, { op, is }]));
  const mayHaveBegun = { steps, next: [] };
  const runner = await Runner.open({ ...settings, mayHaveBegun, isProbe: true });
  await settings.log.replay(async () => {
    for (const results of deliveries) {
      await runner.deliver(results);
      for (let dues = takeDue(runner.run); dues.length > 0; dues = takeDue(runner.run))
        for (const { step, known } of dues) if (known) await runner.endStep(step.op, known);
      if (runner.thrown) return;
    }
  });
  runner.close();
  return runner;
}
