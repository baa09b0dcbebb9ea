/**
 * The end of a state and of its pause in the naive model: `AtEnd` and `ResumeOn`.
 */
import type { Closing } from "../../../select/types.ts";
import type { ModelState } from "./records.ts";
import { textOf, type World } from "./world.ts";

/** A state is over if it has no select and no lease, or is deleted. It may still be paused. */
export function isOver(world: World, state: ModelState): boolean {
  return world.states.get(state.id) !== state || (state.selects.length === 0 && !state.lock);
}

/** A state has ended if its status is `done` or `failed`. */
export function hasEnded(world: World, state: ModelState): boolean {
  return isOver(world, state) && state.paused === undefined;
}

export function closeAtEnds(world: World): void {
  for (const state of new Set([...world.removed, ...world.touched]))
    if (isOver(world, state) && !state.before?.isOver) for (const one of state.atEnd ?? []) closeFor(world, state, one);
}

/** A channel that nobody has made or owns then belongs to the state. */
export function closeFor(world: World, state: ModelState, { chan, value }: Closing): void {
  const isKnown = world.chans.has(chan);
  world.close(chan, textOf(value));
  if (!isKnown) world.own(state, chan);
  world.dropOwned();
}

/** The select has resolved in this entry, or a lease has ended whose holder did not know of the result. */
export function resumeDue(world: World): void {
  for (const state of world.states.values()) {
    const select = state.selects.find(({ id }) => id === state.resumeOn);
    if (!select?.result) continue;
    const wasMissed = !state.lock && state.before?.delivered?.has(select.id) === false;
    if (select.result.index === world.index || wasMissed) resume(world, state);
  }
}

export function resume(world: World, state: ModelState): void {
  if (state.paused === undefined) return;
  world.touched.add(state);
  delete state.paused;
  forgetFailures(world, state);
}

export function forgetFailures(world: World, state: ModelState): void {
  world.disarm(state, "delay");
  delete state.delayedUntilMs;
  state.lastError = undefined;
  state.lastErrorAtMs = undefined;
  state.failingSinceMs = undefined;
  state.attempt = 0;
}
