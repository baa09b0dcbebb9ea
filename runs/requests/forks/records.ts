/**
 * Reads and writes the records that a fork and its originals have of each other: see runs/format/repairs/forks.ts.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { forksChannel, reversalsChannel } from "../../../protocol/names.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import {
  causeMark,
  forkRecordsMax,
  type Acceptance,
  type ForkRecord,
  type Reversal,
} from "../../format/repairs/forks.ts";
import type { Notices } from "../../rules/fork-holds.ts";
import type { RunView } from "../../views/summary.ts";
import { loadOther } from "../rewind/children/descendants.ts";
import type { StateApi } from "../service.ts";
import { ignoring } from "../states.ts";

/** How far a search goes back from a fork of a fork. */
export const originalsMax = 10;

/**
 * The original of a fork, the original of that one, and so on. The list ends before a run that is deleted, or whose ID a
 * later run has.
 */
export async function originalsOf(
  service: StateApi,
  { state, space }: Pick<RunView, "state" | "space">,
  forkOf: string | undefined,
): Promise<RunView[]> {
  const originals: RunView[] = [];
  for (let id = forkOf; id !== undefined && originals.length < originalsMax;) {
    const original = await loadOther(service, space + id);
    if (original === undefined || original.state.CreatedAt > (originals.at(-1)?.state ?? state).CreatedAt) break;
    originals.push(original);
    id = original.run?.retried?.forkOf;
  }
  return originals;
}

/** The forks of a run, and the forks of those, without their namespace. Some may be deleted, or were never stored. */
export async function forksOf(service: StateApi, id: string): Promise<string[]> {
  const records = await valuesIn<ForkRecord>(service, forksChannel(id));
  return [...new Set(records.flatMap(({ fork }) => (typeof fork === "string" ? fork : [])))];
}

/** @returns false if the original has no room for the record */
export async function recordFork(service: StateApi, original: string, record: ForkRecord): Promise<boolean> {
  return append(service, { chan: forksChannel(original), owner: original }, record);
}

export async function noticesOf(service: StateApi, id: string): Promise<Notices> {
  const values = await valuesIn<Reversal & Acceptance>(service, reversalsChannel(id));
  const isReversal = (one: Partial<Reversal>): one is Reversal =>
    typeof one.by === "string" && one.epochs instanceof Array && one.children instanceof Array;
  const acceptances = values.flatMap(({ accepted }) => (accepted === undefined ? [] : { accepted }));
  return { reversals: values.filter(isReversal), acceptances };
}

export async function recordReversal(service: StateApi, id: string, reversal: Reversal): Promise<void> {
  await append(service, { chan: reversalsChannel(id), owner: id }, reversal);
}

/** @throws `too_large` if the record cannot be stored, because the worker would pause the run again */
export async function recordAcceptance(service: StateApi, id: string, cause: string): Promise<void> {
  const chan = reversalsChannel(id);
  if (await append(service, { chan, owner: id }, { accepted: causeMark(cause) } satisfies Acceptance)) return;
  const why = `The channel ${chan} has its ${forkRecordsMax} records, or this token may not send to it.`;
  throw service.error("too_large", `${id} cannot be resumed. ${why} Use another token, or terminate the run.`);
}

/** Anybody can send to a channel, so a value may lack any member. */
async function valuesIn<T>(service: StateApi, chan: string): Promise<Partial<T>[]> {
  const values: Partial<T>[] = [];
  for (let count = 1; values.length < Math.min(count, forkRecordsMax);) {
    const reading = service.getBuffer(chan, { from: values.length, limit: pageMax });
    const page = await reading.catch(ignoring("not_found", "forbidden", "bad_id"));
    if (page === undefined || page.Entries.length === 0) break;
    values.push(...page.Entries.map((value) => Object(value) as Partial<T>));
    count = page.Values;
  }
  return values;
}

/** @returns false if the buffer is full, or if the token may not write there */
async function append(
  service: StateApi,
  { chan: Chan, owner: Owner }: { readonly chan: string; readonly owner: string },
  Data: object,
): Promise<boolean> {
  const Make = { Chan, Buffer: forkRecordsMax, Owner };
  const sending = service.select({ Cases: [{ Op: caseOps.send, Chan, Data }], Make });
  return (await sending.catch(ignoring("forbidden", "bad_id")))?.Ok === true;
}
