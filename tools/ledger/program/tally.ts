/**
 * The tally that a program keeps in `p.vars`: the receipts of its own finished statements, and the sum of their amounts.
 */
import type { WorkflowContext } from "../../../sdk/sdk.ts";
import { numberOf } from "./paths.ts";

export interface Tally {
  readonly receipts: string[];
  sum: number;
}

export function beginTally({ vars }: WorkflowContext): void {
  Object.assign(vars, { receipts: [], sum: 0 } satisfies Tally);
}

export function addToTally({ vars }: WorkflowContext, receipt: string): void {
  const tally = vars as Tally;
  tally.receipts.push(receipt);
  tally.sum += amountOf(receipt);
}

/** Each statement has its own amount, so that a lost one and a repeated one do not cancel out. */
export function amountOf(receipt: string): number {
  return 100 + numberOf(receipt);
}
