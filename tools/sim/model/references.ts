/**
 * References to one run in the naive model: which owners of a result channel have spawned an earlier run, and `OfRun`.
 */
import { resultChannel, resultOwner } from "../../../protocol/frozen/names.ts";
import type { CaseSpec } from "../../../select/types.ts";
import type { ModelState, Value } from "./records.ts";
import type { World } from "./world.ts";

/** The parent has spawned the run, or has found it. */
export function refer(world: World, parent: ModelState, id: string): void {
  const name = resultChannel(id);
  if (parent.id === id || ![...(world.chan(name).owners ?? [])].some(([one]) => one.id === id)) return;
  const { owners = [], references = [], ...chan } = world.chan(name);
  world.chans.set(name, {
    ...chan,
    owners: new Map([...owners, [parent, Infinity]]),
    references: new Map([...references, [parent, { isUnread: true, isEarlier: false }]]),
  });
}

/** A new state begins to own the channel. If that has its result, the other owners stay. */
export function freeForRun(world: World, name: string, id: string): void {
  const before = world.chan(name);
  const live = world.ownersOf(name).filter((one) => one.id !== id);
  world.free(name, id);
  if (name !== resultChannel(id) || live.length === 0) return;
  const own = [...(world.chan(name).owners ?? [])].filter(([one]) => one.id === id);
  const earlier = [...(before.owners ?? [])].filter(([one]) => live.includes(one));
  const marked = (one: ModelState) => ({ isUnread: before.references?.get(one)?.isUnread ?? false, isEarlier: true });
  world.chans.set(name, {
    ...world.chan(name),
    owners: new Map([...own, ...earlier]),
    references: new Map(live.map((one) => [one, marked(one)])),
  });
}

/** What the case gets at once if its run is gone. @param spawning the IDs that the same request spawns */
export function goneValue(world: World, state: ModelState, one: CaseSpec, spawning: readonly string[]): Value {
  const id = one.op === "recv" ? resultOwner(one.chan) : undefined;
  if (one.op !== "recv" || one.ofRun === undefined || id === undefined || spawning.includes(id)) return undefined;
  const { references, closed } = world.chan(resultChannel(id));
  const { isEarlier = false, isUnread = false } = references?.get(state) ?? {};
  const run = world.states.get(id);
  const isMissing = run === undefined && closed === undefined;
  const isGone =
    typeof one.ofRun === "number"
      ? isMissing || (run !== undefined && run.createdAtMs > one.ofRun)
      : { spawned: isEarlier || isMissing, unread: isEarlier && isUnread }[one.ofRun];
  const message = `the run ${id} is gone: it was deleted, or a later run has its ID`;
  return isGone ? JSON.stringify({ error: { message, code: "gone", details: { ID: id } } }) : undefined;
}
