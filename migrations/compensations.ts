/**
 * Workers up to 0.3.0 set no label when a compensation has failed. They leave only a phrase in the error of the run.
 */
import { compensatingText } from "../runs/format/repairs/owed.ts";
import type { Status } from "../select/types.ts";

export function mayHaveFailedCompensation(status: Status, error: string | undefined): boolean {
  return status === "failed" && error?.includes(compensatingText) === true;
}
