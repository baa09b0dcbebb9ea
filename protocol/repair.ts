/**
 * The record of the repairs of a run: who has changed it, and why.
 *
 * It is in the data of the run, so no retry, reset or loop cuts it, and no replay meets it.
 */
import type { Repair, RunNotes } from "./run.js";
import type { RecordOut } from "./runs.js";
import { shortened } from "./shorten.js";

/** Each commit of a run repeats its repairs, so it keeps only the last ones. The length is in characters of JSON. */
export const repairsMax = { count: 50, length: 16 * 1024 } as const;
const reasonLengthMax = 1024;

export type NewRepair = Omit<Repair, "n">;

export function withRepair<Data extends RunNotes>(data: Data, repair: NewRepair): Data {
  const { repairs: earlier = [] } = data;
  const n = (earlier.at(-1)?.n ?? 0) + 1;
  const reason = repair.reason && shortened(repair.reason, reasonLengthMax);
  const repairs = [...earlier, { ...repair, n, reason }].slice(-repairsMax.count);
  while (repairs.length > 1 && JSON.stringify(repairs).length > repairsMax.length) repairs.shift();
  return { ...data, repairs };
}

type Shown = { readonly [K in "Name" | "Step" | "CodeVersion" | "By" | "Reason"]?: RecordOut[K] | undefined };

/** For a record of the kind `retry` or `repair`: `settled charge by ada: paid by phone`. */
export function repairText({ Name, Step, CodeVersion, By, Reason }: Shown): string {
  const deeds: Readonly<Record<string, string>> = {
    retry: Step === undefined ? "retried" : `retried from ${Step}`,
    now: "tried now",
    settle: `settled ${Step}`,
    reset: `reset to ${Step}`,
    resume: "resumed",
  };
  const parts = [deeds[Name ?? "retry"] ?? Name, CodeVersion && `in version ${CodeVersion}`, By && `by ${By}`];
  return parts.filter(Boolean).join(" ") + (Reason ? `: ${Reason}` : "");
}
