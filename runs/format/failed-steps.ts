/**
 * Stores the steps that will be tried again in the data of a run.
 *
 * Each commit repeats these steps, and a run can have 20,000 of them when a provider is down or a worker has died. So
 * only the first ones keep their errors, and the others are stored in groups.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { RetryGroup, RunningData, StepRetry } from "./run.ts";

type Packed = Pick<RunningData, "retries" | "moreRetries">;

/** The records that keep their errors may have this many characters of JSON together. */
const wholeLengthMax = 128 * 1024;

const notKept = { message: "its error was not kept, because too many steps of the run have failed at once" } as const;

export function packRetries(all: Iterable<readonly [op: string, StepRetry]>): Packed {
  const retries: Record<string, StepRetry> = {};
  const groups = new Map<string, RetryGroup & { readonly steps: Record<string, string> }>();
  let length = 0;
  for (const [op, retry] of all) {
    const { is, attempts, asked, lost, details, isExhausted } = retry;
    if (length < wholeLengthMax && retry.error !== notKept) {
      length += JSON.stringify(retry).length;
      retries[op] = retry;
      continue;
    }
    const dueAt = retry.dueAt === undefined ? undefined : wholeSecond(retry.dueAt);
    const counts = { attempts, ...present({ asked, lost, dueAt }) };
    // Readers look only in `retries` to see whether a run is retrying, so that field needs at least one step. A group
    // also has no room for heartbeat details, which the next attempt needs.
    if (length === 0 || details !== undefined || isExhausted) {
      length += 1;
      retries[op] = { is, ...counts, error: notKept, ...present({ details, isExhausted }) };
      continue;
    }
    const key = `${attempts} ${asked} ${lost} ${dueAt}`;
    const group = groups.get(key) ?? { ...counts, steps: {} };
    groups.set(key, group);
    group.steps[op] = is;
  }
  return { retries, ...(groups.size > 0 && { moreRetries: [...groups.values()] }) };
}

/** Rounds up to a whole second, so that many steps have the same due time and can share a group. */
export function wholeSecond(timeMs: number): number {
  return Math.ceil(timeMs / 1000) * 1000;
}

/** All steps that will be tried again, by operation. */
export function unpackRetries({ retries = {}, moreRetries = [] }: Packed): Map<string, StepRetry> {
  const all = new Map(Object.entries(retries));
  for (const { steps, ...counts } of moreRetries)
    for (const [op, is] of Object.entries(steps)) all.set(op, { is, ...counts, error: notKept });
  return all;
}
