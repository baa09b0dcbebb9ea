/**
 * The handover of one offer suspends the other offers of its run until the next commit, because the code may stop them. It
 * cannot stop those that it awaits together with that one, as in a map. Such offers form a group, and share their commits.
 */
import type { OpenSelect } from "../open.js";
import type { Run } from "../run.js";

/** The group that the code has given the offer, or else the map in which it is the only offer of its item. */
export function groupOf(run: Run, offer: OpenSelect): string | undefined {
  if (offer.group !== undefined || run.code.maps.size === 0) return offer.group;
  const item = itemOf(run, offer.op);
  return item === undefined || run.open.hasOfferIn(item, offer) ? undefined : parentOf(item);
}

/** The innermost item of a map around this operation. */
function itemOf({ code }: Run, op: string): string | undefined {
  for (let path = parentOf(op); path !== ""; path = parentOf(path)) if (code.maps.has(parentOf(path))) return path;
  return undefined;
}

function parentOf(op: string): string {
  return op.slice(0, Math.max(0, op.lastIndexOf(".")));
}
