/**
 * Groups the offers that one `Promise.all` awaits, so that they share their commits: see sdk/interpreter/commit/offer-groups.ts.
 */
import type { OpenSelect } from "../../interpreter/for-code.js";
import { memberOfAll, type AsyncCall } from "../guard/async-calls.js";

/**
 * Call it at the end of a turn, because a function may make its offer before `Promise.all` gets its promise.
 * @param offers the offers of this turn with their calls. This function empties the map
 */
export function groupOffers(offers: Map<OpenSelect, AsyncCall | undefined>): void {
  if (offers.size === 0) return;
  const groups = new Map<unknown, string>();
  for (const [member, [only, other]] of Map.groupBy(offers.keys(), (offer) => memberOfAll(offers.get(offer)))) {
    // Two offers of one function may race with each other.
    if (member === undefined || only === undefined || other !== undefined) continue;
    only.group = groups.get(member.all) ?? only.op;
    groups.set(member.all, only.group);
  }
  offers.clear();
}
