/**
 * Plain requests: a send, a receive or a select that belongs to no state of a user.
 *
 * A hidden state carries the select while it waits. That state is never listed or delivered, and its version does not
 * count. A demand of kind `select` knows which request waits.
 */

import { newState } from "./draft.ts";
import { carrierPrefix } from "./history.ts";
import { parkDemand } from "../leases/park.ts";
import { checkNew } from "./plan.ts";
import { register } from "../select.ts";
import type { CommandOf } from "../command.ts";
import type { Txn } from "../txn.ts";
import type { CaseSpec, ChanId, Raw, Result, SelectSpec, StateId } from "../types.ts";
import { accept, refuse, type Handled } from "../outcome.ts";

export function runAnonymous(txn: Txn, { cases, choice, wait }: CommandOf<"select">): Handled {
  const spec = { id: "1", cases, choice };
  const refusal = checkNew([spec], 1);
  if (refusal) return refusal;
  const { seq, id, result } = carry(txn, spec);
  if (result) return accept(() => ({ kind: "result", result }));
  if (!wait)
    return refuse("not_ready", "no case is ready. The other side may only be busy with an event, so give `wait`");
  const demand = { seq, kind: "select", match: id, slots: 1, leaseMs: 0, holders: [wait.ref] } as const;
  parkDemand(txn, txn.requestKey === undefined ? demand : Object.assign(demand, { requestKey: txn.requestKey }));
  return accept(() => ({ kind: "parked" }));
}

/** A plain send that does not wait. @returns whether a receiver or the buffer has taken the value */
export function sendAtOnce(txn: Txn, chan: ChanId, data: Raw | undefined): boolean {
  const cases: CaseSpec[] = [{ op: "send", chan, ...(data && { data }) }, { op: "default" }];
  return carry(txn, { id: "1", cases, choice: "order" }).result?.op === "send";
}

/** Runs the select in a new hidden state. The returned `seq` is reserved for the demand, in case the select waits. */
function carry(txn: Txn, spec: SelectSpec): { seq: number; id: StateId; result: Result | undefined } {
  const seq = txn.nextSeq();
  const id = carrierPrefix + seq.toString();
  const carrier = newState(txn, id);
  carrier.now.anonymous = { demand: seq };
  register(txn, carrier, spec);
  return { seq, id, result: carrier.now.selects[0]?.result };
}
