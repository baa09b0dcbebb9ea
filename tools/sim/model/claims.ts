/**
 * What nodes do for callbacks in the naive model: they claim pending states, and tell others why they wait.
 */
import type { CommandOf } from "../../../select/command.ts";
import { isPending, lease } from "./grants.ts";
import { fail } from "./leases.ts";
import { accept, canon, type Verdict } from "./verdict.ts";
import { demand } from "./model-error.ts";
import type { ModelState } from "./records.ts";
import type { World } from "./world.ts";

/** @param token the token of the engine's lease */
export function runClaim(world: World, command: CommandOf<"claim">, token: (id: string) => string): Verdict {
  const claimed = calledOf(world, command.ids);
  for (const state of claimed) lease(world, state, { token: token(state.id), leaseMs: command.leaseMs });
  return accept((response) => {
    const got = response.kind === "handOuts" ? response.handOuts.map(({ state }) => state.id) : undefined;
    demand(canon(got) === canon(claimed.map(({ id }) => id)), `claimed ${canon(got)}`);
  });
}

export function runHold(world: World, { ids, error }: CommandOf<"hold">): Verdict {
  for (const state of calledOf(world, ids)) {
    if (state.lastError === error) continue;
    fail(world, state, error);
    world.touched.add(state);
  }
  return accept();
}

/** States with a callback that were pending before the entry, each once. */
function calledOf(world: World, ids: readonly string[]): ModelState[] {
  return [...new Set(ids)].flatMap((id) => {
    const state = world.states.get(id);
    return state?.callback !== undefined && isPending(state) ? [state] : [];
  });
}
