/**
 * What all repairs share: their options and their response, a read that shows the lease, their record, and their write.
 */
import { present } from "../../../protocol/frozen/present.ts";
import type { Amendment } from "../../rules/amend.ts";
import type { Json, PutAnswerOut, StateOut } from "../../../protocol/http/responses.ts";
import { repairsChannel } from "../../../protocol/names.ts";
import {
  logIn,
  repairsMax,
  withRepair,
  type NewRepair,
  type Repair,
  type RepairLog,
} from "../../format/repairs/repair.ts";
import type { PatchBody } from "../../../protocol/http/requests.ts";
import { shortened } from "../../format/values/shorten.ts";
import { isEnvelope } from "../../format/run.ts";
import type { RetryOut } from "../../../protocol/http/runs.ts";
import type { RunView } from "../../views/summary.ts";
import { summed, totalsOf } from "../../views/totals.ts";
import { isRepeated, writeChange } from "../change.ts";
import { planOf } from "./plans.ts";
import type { StateApi } from "../service.ts";
import { apart, decode, encode, ignoring, withRun } from "../states.ts";

export interface RepairOptions {
  readonly isDryRun?: boolean | undefined;
  readonly requestId?: string | undefined;
  /** The name of the token that has asked for the repair. */
  readonly by?: string | undefined;
  readonly reason?: string | undefined;
  /** Accepts the risks for which the repair would be refused. */
  readonly isForced?: boolean | undefined;
  /** The names of the steps and children that the repair may set aside without `isForced`. */
  readonly accepted?: readonly string[] | undefined;
  /**
   * May refuse the run as it was read. A repair calls it where it recognizes a repeated request, so that a repetition
   * succeeds although its first try has changed the run.
   */
  readonly checkRun?: ((view: RunView) => Promise<void>) | undefined;
}

/** Options of the repairs that send a run back. */
export interface RewindOptions extends RepairOptions {
  /** The signals of the dropped part do not return to the run. */
  readonly dropsSignals?: boolean | undefined;
}

/** What a repair does, with whole lists. */
export interface Effects extends Partial<Omit<RetryOut, "ID" | "DryRun" | "Plan" | "Totals" | "Complete">> {
  /** The lists may lack something, because the run has not kept it. */
  readonly isCut?: boolean;
}

/** The service remembers that a request has taken effect, but not what it has done. */
export const repeated: Effects = { isCut: true };

/** Each list in the response has at most this many items, except for its totals. */
export const listedMax = 1000;

/**
 * Builds the response of a repair. It counts the work and takes its fingerprint, and then cuts the long lists.
 *
 * @param options `original` is the run that a fork copies
 */
export function repairOut(
  ID: string,
  { isDryRun = false, original = ID }: RepairOptions & { readonly original?: string },
  effects: Effects,
): RetryOut {
  const { Again = [], Owed = [], Warnings = [], SetAside = [], Deleted, Dropped, isCut, ...others } = effects;
  const lists = [Again, Owed, SetAside, Deleted ?? [], Dropped ?? []];
  return {
    ID,
    DryRun: isDryRun,
    Again: Again.filter((row) => !("Count" in row)).slice(0, listedMax),
    ...present({
      SetAside: SetAside.length > 0 ? SetAside.slice(0, listedMax) : undefined,
      Owed: Owed.length > 0 ? Owed.slice(0, listedMax) : undefined,
    }),
    Plan: planOf(original, effects, ID),
    Totals: summed(totalsOf(Again, SetAside)).Totals,
    Complete: !isCut && lists.every(({ length }) => length <= listedMax),
    ...others,
    ...present({
      Deleted: Deleted?.slice(0, listedMax),
      Dropped: Dropped?.slice(0, listedMax),
      Warnings: Warnings.length > 0 ? Warnings : undefined,
    }),
  };
}

export function newRepair(service: StateApi, what: NewRepair["what"], { by, reason }: RepairOptions): NewRepair {
  return { what, t: Math.floor(service.nowMs()), by, reason: reason && shortened(reason, repairsMax.reasonLength) };
}

/**
 * Like {@link withRun}, but the state has its `Holder`. A request that has taken effect before is never refused.
 * @param options their `requestId` must be the one that the write uses
 * @param act `looks` counts its calls from 1
 */
export function withRepairedRun(
  service: StateApi,
  id: string,
  { isDryRun, requestId, checkRun }: RepairOptions,
  act: (view: RunView, looks: number) => Promise<Effects>,
): Promise<Effects> {
  let looks = 0;
  const tried = async (view: RunView) => {
    try {
      await checkRun?.(view);
      return await act(view, ++looks);
    } catch (error) {
      ignoring("ended", "not_failed", "bad_request", "too_large", "busy", "plan_changed")(error);
      if (!isDryRun && (await isRepeated(service, view.state, requestId))) return repeated;
      throw error;
    }
  };
  return withRun(service, id, tried, { holder: true });
}

/** One repair reads or changes at most this many runs at the same time. Their writes share the syncs of the log. */
const parallelMax = 64;

/**
 * Does the work for each item, some at a time, and each with memory of its own. No work is left under way after an error.
 * @param work gets its share of `width`, for the items below its own one
 * @throws the error of the first item that has one
 */
export async function inGroups<Item, T>(
  service: StateApi,
  items: readonly Item[],
  work: (own: StateApi, item: Item, width: number) => Promise<T>,
  width = parallelMax,
): Promise<T[]> {
  const results: T[] = [];
  for (let at = 0; at < items.length; at += width) {
    const some = items.slice(at, at + width);
    const share = Math.floor(width / some.length);
    for (const end of await Promise.allSettled(some.map((item) => apart(service, (own) => work(own, item, share))))) {
      if (end.status === "rejected") throw end.reason;
      results.push(end.value);
    }
  }
  return results;
}

async function readLog(service: StateApi, { ID, Life = 0 }: StateOut): Promise<RepairLog> {
  return logIn((await service.getChannel(repairsChannel(ID), { value: true }))?.Value, Life);
}

export async function readRepairs(service: StateApi, state: StateOut): Promise<Repair[]> {
  const { repairs } = await readLog(service, state);
  // A run can outlive the key with which one of its repairs was written.
  const notes = await Promise.all(repairs.map((one) => decode(service, one.notes).catch(() => null)));
  return repairs.map(({ n, what, t }, at) => ({ ...(notes[at] as object), n, what, t }));
}

/**
 * Adds the record of a repair to its write. The write must name the version of `state`, so that no other record is
 * lost.
 */
export async function recorded(
  service: StateApi,
  state: StateOut,
  body: PatchBody,
  { what, t, ...others }: NewRepair,
): Promise<PatchBody> {
  const Chan = repairsChannel(state.ID);
  const Value = withRepair(await readLog(service, state), { what, t, notes: (await encode(service, others)) as Json });
  return {
    ...body,
    Reopen: [...(body.Reopen ?? []), Chan],
    Close: [...(body.Close ?? []), { Chan, Value }],
    Own: [...(body.Own ?? []), Chan],
  };
}

/**
 * Changes the run if it is still as it was read, and keeps its selects.
 *
 * @throws `version_mismatch`
 */
export async function amend(
  service: StateApi,
  { state }: RunView,
  { data, patch, repair }: Amendment & { readonly repair: NewRepair },
  requestId: string | undefined,
): Promise<PutAnswerOut> {
  // A client with a codec can also read a run whose workers have none. Such a run must stay unencoded.
  const Data = data && (isEnvelope(state.Data) ? await encode(service, data) : data);
  const body = await recorded(service, state, { ...patch, Data, Amend: true }, repair);
  return writeChange(service, state, body, { requestId, ifVersion: state.Version });
}
