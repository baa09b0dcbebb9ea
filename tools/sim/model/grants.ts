/**
 * Deliveries in the naive model: the leases that an entry gives at its end.
 *
 * Pending states are ordered by the entry in which they became pending, and demands by their registration. Within one
 * entry the engine may choose. So the model does not predict the deliveries, but checks that no state and no demand was
 * passed over.
 */
import type { StateDelivery } from "../../../select/outcome.ts";
import { demand } from "./model-error.ts";
import { placesOf } from "./places.ts";
import type { ModelDemand, ModelState } from "./records.ts";
import type { World } from "./world.ts";

/** The states that one demand got in this entry. */
export interface GrantSeen {
  readonly to: ModelDemand;
  readonly deliveries: readonly StateDelivery[];
}

export function takes(wanted: ModelDemand, state: ModelState): boolean {
  if (wanted.kind === "caller") return false;
  if (state.callback !== undefined) return false;
  return wanted.kind === "state" ? state.id === wanted.match : state.id.startsWith(wanted.match);
}

/** Whether the state has a result, and may be delivered. */
export function isPending(state: ModelState): boolean {
  if (state.lock || state.paused !== undefined || state.delayedUntilMs !== undefined || state.anonymous) return false;
  return state.selects.some((select) => select.result);
}

/** Gives a new lease on `state`, with all results that it has. */
export function lease(
  world: World,
  state: ModelState,
  how: { readonly token: string; readonly leaseMs: number },
): void {
  const untilMs = world.nowMs + how.leaseMs;
  const delivered = new Set(state.selects.flatMap((select) => (select.result ? [select.id] : [])));
  world.disarm(state, "delay");
  world.disarm(state, "retain");
  state.lock = { ...how, untilMs, delivered };
  state.attempt += 1;
  for (const place of placesOf(world, state)) place.phase &&= "delivered";
  delete state.delayedUntilMs;
  delete state.retainUntilMs;
  world.deadlines.push({ kind: "lease", dueMs: untilMs, state });
  world.touched.add(state);
}

/** @param seen all deliveries of this entry, in any order */
export function grant(world: World, seen: readonly GrantSeen[], tokenOf: (id: string) => string): void {
  for (const { to, deliveries } of seen) {
    let before = -1;
    demand(deliveries.length > 0, "a grant of nothing");
    demand(deliveries.length <= to.slots, `${deliveries.length} states for a demand of ${to.slots}`);
    for (const [turn, { state }] of deliveries.entries()) {
      const known = world.states.get(state.id);
      demand(known && isPending(known), `${state.id} was delivered and is not pending`);
      demand(takes(to, known), `${state.id} was handed to a demand that does not match it`);
      demand((known.pendingSince ?? 0) >= before, `${state.id}: an older pending state comes first`);
      before = known.pendingSince ?? 0;
      const position = world.demands.indexOf(to);
      const starved = world.demands.find((one, at) => {
        const due = Math.min(one.slots, at < position ? turn + 1 : turn);
        return takes(one, known) && due > (seen.find((g) => g.to === one)?.deliveries.length ?? 0);
      });
      demand(!starved || to.kind === "state", `${state.id}: a demand was passed over in its turn`);
      const isAwaited = world.demands.some((one) => one.kind === "state" && takes(one, known));
      demand(!isAwaited || to.kind === "state", `${state.id}: a poll has got it before the request that waits for it`);
    }
  }
  for (const { to, deliveries } of seen) {
    for (const { state } of deliveries) {
      const known = world.states.get(state.id);
      demand(known && isPending(known), `${state.id} was delivered twice`);
      lease(world, known, { token: tokenOf(state.id), leaseMs: to.leaseMs });
    }
    world.demands = world.demands.filter((one) => one !== to);
  }
  for (const state of world.states.values()) {
    const waiting = isPending(state) && world.demands.find((one) => takes(one, state));
    demand(!waiting, `${state.id} is pending and a demand waits for it`);
  }
}

/** The oldest pending states. A new demand must get them at once, up to its slots and its share. */
export function oldestPending(world: World, wanted: ModelDemand, among = 1): readonly ModelState[] {
  const pending = [...world.states.values()]
    .filter((state) => isPending(state) && takes(wanted, state))
    .sort((a, b) => (a.pendingSince ?? 0) - (b.pendingSince ?? 0));
  return pending.slice(0, Math.min(wanted.slots, Math.ceil(pending.length / among)));
}
