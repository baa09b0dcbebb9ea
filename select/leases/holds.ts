/**
 * Holds. An operator holds a workflow, a namespace or the cluster, and its states then get no worker and no callback. They
 * stay pending, and their signals and timers arrive as usual. A lease that has begun continues, and a lease by ID is still
 * granted, because repairs need one.
 */
import type { CommandOf } from "../command.ts";
import { done, refuse, type Handled } from "../outcome.ts";
import { openState } from "../states/draft.ts";
import { grant } from "../states/settle.ts";
import type { Txn } from "../txn.ts";
import type { View } from "../view.ts";
import type { Hold } from "./pending.ts";

export const holdsMax = 256;

/** A restore writes this record too, in any cluster version. So its key is among those that the frozen engine leaves alone. */
export const holdsKey = "n\0holds";

export function readHolds(view: Pick<View, "get">): readonly Hold[] {
  return (view.get(holdsKey) as { readonly holds: readonly Hold[] } | undefined)?.holds ?? [];
}

/** A hold that exists keeps its time. Without a new reason, it keeps that too. */
export function beginHold(txn: Txn, { scope, reason }: CommandOf<"beginHold">): Handled {
  const known = txn.pending.holds.find((hold) => hold.scope === scope);
  const others = txn.pending.holds.filter((hold) => hold !== known);
  if (others.length >= holdsMax) return refuse("too_many", `there are ${holdsMax} holds: hold their namespace instead`);
  const text = reason ?? known?.reason;
  const hold = { scope, sinceMs: known?.sinceMs ?? txn.nowMs, ...(text !== undefined && { reason: text }) };
  return write(txn, [...others, hold]);
}

/** The polls that wait get the states that this makes free. */
export function endHold(txn: Txn, { scope }: CommandOf<"endHold">): Handled {
  for (const parked of txn.demands.polls())
    txn.parts.push(() => {
      while (parked.queued) {
        const id = txn.pending.take(parked.demand.match);
        const draft = id === undefined ? undefined : openState(txn, id);
        if (!draft) return;
        grant(txn, parked.demand.seq, draft);
      }
    });
  return write(
    txn,
    txn.pending.holds.filter((hold) => hold.scope !== scope),
  );
}

/** The widest hold comes first. */
function write(txn: Txn, holds: readonly Hold[]): Handled {
  const sorted = holds.toSorted((a, b) => (a.scope < b.scope ? -1 : 1));
  if (sorted.length > 0) txn.put(holdsKey, { holds: sorted });
  else txn.del(holdsKey);
  txn.pending.holds = sorted;
  return done;
}
