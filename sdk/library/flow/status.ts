/**
 * The statuses of flows and steps: a word for people and `Vars`, and a number for programs.
 *
 * Words and numbers are those of the `flow` package of the Go framework micro.
 */
import { Failure } from "../../values/errors.ts";

/** The statuses of flows and steps, with their numbers. */
export const flowStatuses = { pending: 0, running: 1, failure: 2, success: 3, aborted: 4, suspend: 5 } as const;

/** A status as a word. */
export type FlowStatus = keyof typeof flowStatuses;

/**
 * The status with this number.
 * @throws Failure `no_status`
 */
export function flowStatusOf(value: number): FlowStatus {
  const found = Object.entries(flowStatuses).find(([, one]) => one === value);
  if (found === undefined) throw new Failure(`no status has the number ${value}`, { code: "no_status" });
  return found[0] as FlowStatus;
}

/**
 * The number of a status.
 * @throws Failure `no_status`
 */
export function flowStatusValue(name: string): number {
  if (Object.hasOwn(flowStatuses, name)) return flowStatuses[name as FlowStatus];
  throw new Failure(`no status is called ${JSON.stringify(name)}`, { code: "no_status" });
}
