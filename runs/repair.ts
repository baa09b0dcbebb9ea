/**
 * What all repairs share: their options and their answer, a read that shows the lease, and the write that amends an open run.
 */
import { isUnreported, type Amendment } from "../protocol/amend.js";
import type { PutAnswerOut } from "../protocol/answers.js";
import type { NewRepair } from "../protocol/repair.js";
import { isEnvelope } from "../protocol/run.js";
import type { RetryOut } from "../protocol/runs.js";
import type { Seen } from "../protocol/summary.js";
import { isRepeated, writeChange } from "./change.js";
import type { Service } from "./service.js";
import { encode, unless, withRun } from "./states.js";

export interface RepairOptions {
  readonly isDryRun?: boolean | undefined;
  readonly requestId?: string | undefined;
  /** The name of the token. */
  readonly by?: string | undefined;
  readonly reason?: string | undefined;
}

/** What a repair does. It is empty for a repeated request. */
export type Effects = Partial<Omit<RetryOut, "ID" | "DryRun" | "Complete">>;

/** Of each list in the answer. */
export const listedMax = 1000;

export function repairOut(ID: string, { isDryRun = false }: RepairOptions, effects: Effects): RetryOut {
  const { Again = [], MaybeAgain = [], Owed = [], Warnings = [], ...others } = effects;
  return {
    ...{ ID, DryRun: isDryRun, Again: Again.slice(0, listedMax), MaybeAgain: MaybeAgain.slice(0, listedMax) },
    ...(Owed.length > 0 && { Owed: Owed.slice(0, listedMax) }),
    Complete: Math.max(Again.length, MaybeAgain.length) <= listedMax,
    ...others,
    ...(Warnings.length > 0 && { Warnings }),
  };
}

export function newRepair(service: Service, what: NewRepair["what"], { by, reason }: RepairOptions): NewRepair {
  return { what, t: Math.floor(service.nowMs()), by, reason };
}

/** @param what the beginning of a sentence. @throws `not_ready` */
export async function checkCluster(service: Service, what: string): Promise<void> {
  if (!(await service.has("atomicChanges")))
    throw service.error("not_ready", `${what} when the cluster version is 3 or higher.`);
}

/**
 * As {@link withRun}, and the state has its `Holder`. A request that has taken effect before gets no refusal.
 * @param options with the `requestId` of the write
 * @param act `looks` counts its calls from 1
 */
export function withRepairedRun(
  service: Service,
  id: string,
  { isDryRun, requestId }: RepairOptions,
  act: (seen: Seen, looks: number) => Promise<Effects>,
): Promise<Effects> {
  let looks = 0;
  const tried = (seen: Seen) =>
    act(seen, ++looks).catch(async (error: unknown) => {
      unless("ended", "not_failed", "bad_request", "too_large", "busy")(error);
      if (!isDryRun && (await isRepeated(service, seen.state, requestId))) return {};
      throw error;
    });
  return withRun(service, id, tried, { holder: true });
}

/** Looks at a run that a worker holds. The first ones follow each other at once, and all take less than a second. */
const heldLooksMax = { withSteps: 4, without: 7 } as const;

/** Only the holder can write the data without harm to the steps that run. @throws `lock_error`, which leads to another look */
export function awaitRelease(service: Service, { state, run }: Seen, looks: number): void {
  const looksMax = run && isUnreported(state, run) ? heldLooksMax.without : heldLooksMax.withSteps;
  if (state.Holder && looks <= looksMax) throw service.error("lock_error", `A worker holds ${state.ID}.`);
}

export function unrecorded(id: string, why: string): string {
  return `The timeline of ${id} does not show this repair, because ${why}.`;
}

export const whileHeld = "a worker is executing one of its steps";

/** Changes the run as it was read, and keeps its selects. @throws `version_mismatch` */
export async function amend(
  service: Service,
  { state }: Seen,
  { data, patch }: Amendment,
  requestId: string | undefined,
): Promise<PutAnswerOut> {
  // A client with a codec can also read a run whose workers have none.
  const Data = data && (isEnvelope(state.Data) ? await encode(service, data) : data);
  return writeChange(service, state, { ...patch, Data, Amend: true }, { requestId, ifVersion: state.Version });
}
