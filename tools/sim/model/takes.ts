/**
 * Takes in the naive model. It has no queues and no claims, so it does not predict which take passes. It takes over the results
 * of the engine in their order, and checks that each is allowed, and that no take waits without a reason.
 */
import { dueOf, keys } from "../../../select/keys.ts";
import { poolId } from "../../../select/limits/types.ts";
import type { Effect } from "../../../select/outcome.ts";
import type { Need, Select } from "../../../select/types.ts";
import { closeFor } from "./ends.ts";
import type { Records } from "./checks/invariants.ts";
import { demand } from "./model-error.ts";
import { boundOf, hasRoom, isSamePool, isStopped, placesOf, releaseLost } from "./places.ts";
import type { ModelState, Taking } from "./records.ts";
import { textOf, type World } from "./world.ts";

const nameOf = ({ state, select }: Taking) => `the take ${state.id}/${select.id}`;
const ageOf = ({ life = 0 }: ModelState) => life;
const wants = ({ needs }: Taking, need: Need) => needs.some((one) => isSamePool(one, need));

/** @param records those of the engine after the entry */
export function settleTakes(world: World, records: Records, effects: readonly Effect[]): void {
  releaseLost(world);
  const all = world.takes;
  const arrivals = all.filter(({ index }) => index === world.index);
  for (const one of arrivals) one.needs = one.needs.filter((need) => !holds(world, one, need));
  const doomed = arrivals.filter(({ needs }) => needs.some((need) => mayDrop(world, need) && !hasRoom(world, need)));
  const results = all.flatMap((one) => {
    const result = selectIn(records, one)?.result;
    return result?.op === "take" ? [{ one, result }] : [];
  });
  for (const { one, result } of results.sort((a, b) => a.result.order - b.result.order)) {
    if (arrivals.includes(one) && result.ok) omitShared(world, records, one);
    const data = result.ok ? `${Math.floor(world.nowMs)}` : textOf(result.data);
    if (result.ok) grant(world, records, one);
    else demand(isRefusable(world, all, one, data), `${nameOf(one)} has ended as ${data} without a reason`);
    world.resolve(one.state, one.select, one.case, { ok: result.ok, data });
    releaseLost(world);
  }
  for (const effect of effects)
    if (effect.kind === "chan" && effect.type === "chan.closed") evict(world, records, all, effect.id);
  for (const one of arrivals) omitShared(world, records, one);
  const spared = doomed.find(
    (one) => world.takes.includes(one) && one.needs.some((need) => mayDrop(world, need) && !hasRoom(world, need)),
  );
  demand(!spared, `${spared && nameOf(spared)} waits at a full limit that must drop it`);
  checkWaiting(world, records);
}

function selectIn({ states }: Records, { state, select }: Taking): Select | undefined {
  return states.get(state.id)?.selects.find(({ id }) => id === select.id);
}

function holds(world: World, { state, take }: Taking, need: Need): boolean {
  return placesOf(world, state).some((place) => isSamePool(place.need, need) && (take.as ?? place.as) === place.as);
}

/** Another take of the state has got the place in this entry. It counts if the engine has served that take first. */
function omitShared(world: World, records: Records, one: Taking): void {
  const seq = selectIn(records, one)?.seq ?? 0;
  const places = records.states.get(one.state.id)?.places?.filter((place) => place.seq === seq) ?? [];
  const own = records.tickets.get(keys.ticket(seq))?.needs ?? places;
  one.needs = one.needs.filter((need) => !holds(world, one, need) || own.some((other) => isSamePool(other, need)));
}

function grant(world: World, records: Records, one: Taking): void {
  const { state, select, take, needs } = one;
  for (const need of needs) {
    demand(hasRoom(world, need), `${nameOf(one)} has passed ${need.limit}, which is full or stopped`);
    world.places.push({ state, take, need, as: take.as ?? select.id, phase: "granted" });
  }
  const [only, second] = needs;
  if (only === undefined || second !== undefined) return;
  const waited = world.takes.filter((other) => other.index < world.index && !selectIn(records, other)?.result);
  const older = waited.find(
    (other) => other.needs.length === 1 && wants(other, only) && ageOf(other.state) < ageOf(state),
  );
  demand(!older, `${nameOf(one)} has overtaken ${older && nameOf(older)}`);
}

function mayDrop(world: World, need: Need): boolean {
  return need.full === "drop" && !isStopped(world, need);
}

/** @param all the takes that have waited at some point of this entry */
function isRefusable(world: World, all: readonly Taking[], one: Taking, how: string | undefined): boolean {
  const others = all.filter((other) => other !== one);
  if (how === '"replaced"')
    return one.needs.some((need) => need.full === "replace" && isOutnumbered(world, all, one.state, need));
  const isFull = (need: Need) => !hasRoom(world, need) || others.some((other) => wants(other, need));
  return (
    how === '"dropped"' && one.index === world.index && one.needs.some((need) => mayDrop(world, need) && isFull(need))
  );
}

/** Whether a take replaces others at this pool, and the pool has no room for this state and all younger ones. */
function isOutnumbered(world: World, all: readonly Taking[], state: ModelState, need: Need): boolean {
  const { count, periodMs } = boundOf(world, need);
  const replacing = all.filter(({ needs }) => needs.some((one) => isSamePool(one, need) && one.full === "replace"));
  const holders = world.places.filter((place) => place.take.evict && isSamePool(place.need, need));
  const young = [...replacing, ...holders].filter((one) => ageOf(one.state) >= ageOf(state));
  return (
    replacing.length > 0 && periodMs === undefined && !isStopped(world, need) && young.length > (count ?? Infinity)
  );
}

/** If the engine has closed the channel and the model has not, a holder must have been replaced. */
function evict(world: World, records: Records, all: readonly Taking[], chan: string): void {
  const closed = records.chans.get(chan)?.closed;
  const state = world.states.get(closed?.by ?? "");
  if (!state || world.chan(chan).closed) return;
  const place = placesOf(world, state).find(
    ({ take: { evict }, need }) =>
      evict?.chan === chan && textOf(evict.value) === textOf(closed?.value) && isOutnumbered(world, all, state, need),
  );
  demand(place?.take.evict, `${state.id} has closed ${chan} without a reason`);
  closeFor(world, state, place.take.evict);
}

/** A take waits for a limit without room, for a deadline that the leader has not proposed yet, or behind such a take. */
function checkWaiting(world: World, { pools }: Records): void {
  const isDue = (need: Need) => {
    const key = pools.get(keys.pool(poolId(need)))?.deadlineKey;
    return key !== undefined && dueOf(key) <= world.nowMs;
  };
  const blocked = new Set(
    world.takes.filter(({ needs }) => needs.some((need) => !hasRoom(world, need) || isDue(need))),
  );
  for (const { needs } of blocked)
    for (const other of world.takes) if (needs.some((need) => wants(other, need))) blocked.add(other);
  const idle = world.takes.find((one) => !blocked.has(one));
  demand(!idle, `${idle && nameOf(idle)} waits although its limits have room`);
}
