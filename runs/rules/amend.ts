/**
 * Decides how a repair changes the steps of an open run, while all its waits continue. runs/requests/repairs/repair.ts makes
 * the write.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { SelectOut, StateOut } from "../../protocol/http/responses.ts";
import { packRetries, unpackRetries } from "../format/failed-steps.ts";
import { fingerprint } from "../../protocol/frozen/fingerprint.ts";
import { labelOf } from "../format/operation.ts";
import type { PatchBody, SelectBody } from "../../protocol/http/requests.ts";
import { retrySelect, type Begun, type LeaseDetails, type LeaseStep, type StoredData } from "../format/run.ts";

export interface Amendment {
  /** Undefined if the data stays as it is. The lease then stays too. */
  readonly data?: StoredData | undefined;
  readonly patch: PatchBody;
}

/** The steps that the run's worker has named in its lease. If nobody holds the run, they come from the last lease. */
export function leasedSteps({ Holder, LastDetails }: StateOut, run: StoredData): readonly LeaseStep[] {
  const { hidden, begun = hidden } = (Holder?.Details ?? LastDetails ?? {}) as LeaseDetails;
  const all: readonly LeaseStep[] = begun instanceof Array ? begun : [];
  return all.filter(({ turn }) => turn === run.turn);
}

/**
 * Whether a worker holds the run, or may have died while it held the run. Only a holder gets `Attempt`, so the error of
 * the lost lease must tell that. The next commit removes this error.
 */
export function hasHadWorker({ Status, LastError }: StateOut): boolean {
  return Status === "running" || LastError !== undefined;
}

/** Whether a worker holds the run, and has not told yet which steps it executes. */
export function isUnreported(state: StateOut, run: StoredData): boolean {
  return state.Holder !== undefined && !run.begun?.length && leasedSteps(state, run).length === 0;
}

/**
 * The steps that may have begun and have not ended.
 *
 * @param name the step to look for. With a codec, a lease has only fingerprints, so only a known name can be found
 */
export function begunSteps(state: StateOut, run: StoredData, name = ""): Begun[] {
  const is = labelOf({ kind: "step", name });
  const leased = leasedSteps(state, run).flatMap((step) => {
    if ("is" in step) return step;
    return step.hidden === fingerprint(`${run.seed} ${is}`) ? { op: step.op, is } : [];
  });
  return [...new Map([...(run.begun ?? []), ...leased].map((step) => [step.op, step])).values()];
}

/**
 * Raises the turn, so that no worker continues the run from its memory. The steps of a lease count only for their own
 * turn, so they move into the data.
 */
export function inNextTurn(state: StateOut, run: StoredData): StoredData {
  return { ...run, turn: run.turn + 1, begun: begunSteps(state, run) };
}

export interface Sleeper {
  readonly op: string;
  readonly is: string;
  /** The ID of the step's timer. Undefined if the state has had no room for a timer. */
  readonly timer: string | undefined;
}

/** The steps that wait for the time of their next attempt. A step that waits for a limit is not among them. */
export function sleepersOf({ Selects }: StateOut, run: StoredData): Sleeper[] {
  const isTimer = ({ Result, Cases }: SelectOut) => Result === undefined && Cases[0]?.Op === caseOps.time;
  const timers = new Set(Selects.filter(isTimer).map(({ ID }) => ID));
  return [...unpackRetries(run)].flatMap(([op, { is, attempts, dueAt }]): Sleeper[] => {
    const timer = retrySelect(op, attempts);
    if (timers.has(timer)) return [{ op, is, timer }];
    return dueAt === undefined ? [] : [{ op, is, timer: undefined }];
  });
}

/** Ends the backoff of these steps. */
export function awakened(state: StateOut, run: StoredData, sleepers: readonly Sleeper[]): Amendment {
  const atOnce = (ID: string): SelectBody => ({ ID, Cases: [{ Op: caseOps.default }] });
  const Replace = sleepers.flatMap(({ timer }) => timer ?? []);
  const untimed = new Set(sleepers.flatMap(({ op, timer }) => (timer === undefined ? op : [])));
  const patch = { Replace, Add: Replace.map(atOnce) };
  if (untimed.size === 0) return { patch };
  // Without a time, a step is due when a worker next gets the run.
  const retries = unpackRetries(run);
  for (const [op, { dueAt, ...retry }] of retries) if (dueAt !== undefined && untimed.has(op)) retries.set(op, retry);
  return { data: { ...inNextTurn(state, run), moreRetries: undefined, ...packRetries(retries) }, patch };
}
