/**
 * Places in the naive model: one list for the whole cluster, which it adds up for each question.
 */
import type { Extras } from "../../../select/command.ts";
import type { Bound, Need } from "../../../select/types.ts";
import { isOver } from "./ends.ts";
import type { ModelPlace, ModelState } from "./records.ts";
import type { World } from "./world.ts";

export function isSamePool(one: Need, other: Need): boolean {
  return one.limit === other.limit && one.key === other.key;
}

export function boundOf({ states }: World, { limit: id, key, fallback }: Need): Bound {
  const limit = states.get(id)?.limit;
  return limit?.keys?.find(([one]) => one === key)?.[1] ?? limit ?? fallback ?? { count: null };
}

export function isStopped(world: World, need: Need): boolean {
  return boundOf(world, need).count === 0 || world.rests.some((one) => isSamePool(one.need, need));
}

/** A need that is heavier than its limit passes alone. */
export function hasRoom(world: World, need: Need): boolean {
  const count = boundOf(world, need).count ?? Infinity;
  const counted = [...world.places, ...world.starts].filter((one) => isSamePool(one.need, need));
  const load = counted.reduce((sum, one) => sum + (one.need.weight ?? 1), 0);
  return !isStopped(world, need) && load + Math.min(need.weight ?? 1, count) <= count;
}

export function placesOf(world: World, state: ModelState): ModelPlace[] {
  return world.places.filter((place) => place.state === state);
}

function release(world: World, place: ModelPlace, { hasStarted }: { readonly hasStarted: boolean }): void {
  const { periodMs } = boundOf(world, place.need);
  world.places = world.places.filter((one) => one !== place);
  if (hasStarted && periodMs !== undefined) world.starts.push({ need: place.need, untilMs: world.nowMs + periodMs });
  world.touched.add(place.state);
}

export function releaseNamed(world: World, state: ModelState, { free = [], spend = [], rest = [] }: Extras): void {
  for (const place of placesOf(world, state)) {
    const hasStarted = spend.includes(place.as) && boundOf(world, place.need).periodMs !== undefined;
    if (hasStarted || free.includes(place.as)) release(world, place, { hasStarted });
  }
  for (const need of rest) {
    const isEnded = (other: Need) => other.limit === need.limit && (need.key ?? other.key) === other.key;
    if (need.forMs === null) world.rests = world.rests.filter((one) => !isEnded(one.need));
    else world.rests.push({ need, untilMs: world.nowMs + need.forMs });
  }
}

/** The worker releases the state without having stored anything. */
export function revokeDelivered(world: World, state: ModelState): void {
  for (const place of placesOf(world, state))
    if (place.take.isRevocable && place.phase === "delivered") release(world, place, { hasStarted: true });
}

/** A state loses all places with its end, and the revocable ones with a pause. */
export function releaseLost(world: World): void {
  for (const place of world.places) {
    const { state, take, phase } = place;
    if (isOver(world, state)) release(world, place, { hasStarted: true });
    else if (take.isRevocable && phase && state.paused !== undefined && !state.lock)
      release(world, place, { hasStarted: phase === "delivered" });
  }
}
