/**
 * Channels by name and plain requests in the naive model.
 */
import type { Command } from "../../../select/command.ts";
import type { Ref } from "../../../select/types.ts";
import { remove } from "./leases.ts";
import { make, registerAll } from "./puts.ts";
import { objectToMake } from "./rules.ts";
import { accept, memoryKey, refuse, sameRef, sameResult, type Verdict } from "./verdict.ts";
import { demand } from "./model-error.ts";
import type { ModelState } from "./records.ts";
import { textOf, type World } from "./world.ts";

type Of<K extends Command["kind"]> = Extract<Command, { readonly kind: K }>;

/** @param accepted whether the engine accepted it: a channel whose owners are gone may still have a record to delete */
export function runChan(world: World, command: Of<"make" | "close" | "drop">, accepted: boolean): Verdict {
  switch (command.kind) {
    case "make": {
      const objection = objectToMake(world, command);
      if (objection) return refuse(objection);
      const created = make(world, command);
      return accept((response) =>
        demand(response.kind === "chan" && response.created === created, "make: wrong created"),
      );
    }
    case "close":
      return world.close(command.chan, textOf(command.value)) ? accept() : refuse("closed");
    case "drop": {
      const chan = world.chan(command.chan);
      const waits = world.parked.some((one) => one.chan === command.chan);
      if (!chan.explicit && !waits)
        return accepted && world.abandoned.has(command.chan) ? accept() : refuse("not_found");
      if (waits || chan.values.length > 0) return refuse("busy");
      world.chans.delete(command.chan);
      return accept();
    }
  }
}

export function runSelect(world: World, command: Of<"select">): Verdict {
  const memory = memoryKey(command);
  const holders = command.wait ? [command.wait.ref] : [];
  const state: ModelState = {
    id: `anonymous ${world.index}`,
    selects: [],
    journal: [],
    version: 0,
    attempt: 0,
    createdAtMs: world.nowMs,
    updatedAtMs: world.nowMs,
    anonymous: { holders, ...(memory === undefined ? {} : { memory }) },
  };
  world.states.set(state.id, state);
  registerAll(world, state, [{ id: "1", cases: command.cases, choice: command.choice }]);
  const own = world.completed.find((one) => one.state === state);
  world.completed = world.completed.filter((one) => one !== own);
  world.touched.delete(state);
  if (!own && !command.wait) {
    remove(world, state);
    return refuse("not_ready");
  }
  return accept((response) => {
    demand(response.kind === (own ? "result" : "parked"), `select responded with ${response.kind}`);
    if (own && response.kind === "result") demand(sameResult(own.result, response.result), "select: another result");
  });
}

/**
 * Ends the request of `ref`, and removes what no other request needs. If it `waited` to the end, the requests that
 * shared its wait end too.
 *
 * @returns those other requests, which must be told
 */
export function withdraw(world: World, ref: Ref, waited = false): readonly Ref[] {
  const others = (holders: readonly Ref[]) => holders.filter((one) => !sameRef(one, ref));
  for (const state of [...world.states.values()]) {
    const { anonymous } = state;
    if (!anonymous?.holders.some((one) => sameRef(one, ref))) continue;
    anonymous.holders = others(anonymous.holders);
    if (anonymous.holders.length > 0 && !waited) return [];
    if (anonymous.memory !== undefined) forgetRequest(world, anonymous.memory);
    remove(world, state);
    return anonymous.holders;
  }
  const mine = world.demands.find((one) => one.holders.some((holder) => sameRef(holder, ref)));
  if (!mine) return [];
  mine.holders = others(mine.holders);
  if (mine.holders.length > 0 && !waited) return [];
  if (mine.memory !== undefined && world.memory.has(mine.memory)) world.memory.set(mine.memory, mine.otherwise);
  world.demands = world.demands.filter((one) => one !== mine);
  return mine.holders;
}

/** All waiting requests: plain ones and demands. */
export function holdersOf(world: World): readonly Ref[] {
  const plain = [...world.states.values()].flatMap((state) => state.anonymous?.holders ?? []);
  return [...plain, ...world.demands.flatMap((one) => one.holders)];
}

/** The requests of earlier starts of a node. */
export function holdersBefore(world: World, { node, epoch }: Of<"forget">): readonly Ref[] {
  return holdersOf(world).filter((ref) => ref.node === node && ref.epoch < epoch);
}

/** Nothing was accepted, so the next request with this Request-Id counts as the first one. */
function forgetRequest(world: World, key: string): void {
  world.memory.delete(key);
  world.deadlines = world.deadlines.filter((one) => one.memory !== key);
}
