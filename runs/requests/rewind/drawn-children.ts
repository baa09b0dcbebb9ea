/**
 * Finds the open children whose IDs come from `p.uuid()`. The next start does not find such a child if the code draws
 * another UUID, so the child would work next to its successor.
 */
import { redrawsOf, type Redraw } from "../../rules/rewind/child-ids.js";
import { isFoundAgain, unfinishedIn } from "../../rules/rewind/children.js";
import type { Rewind } from "../../rules/rewind/rewind.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { hasEnded } from "../states.js";
import { loadOther } from "./descendants.js";

/** @returns the IDs, without their namespace. The start of a fork cancels no child, so it has none */
export async function openDrawnChildren(service: StateApi, plan: Rewind, wanted: Redraw): Promise<string[]> {
  const { view, data, removed, request, way } = plan;
  if (way !== "repeat" || request.verb === "fork") return [];
  const named = unfinishedIn(data.seed, removed).filter(({ isNamed }) => isNamed);
  if (named.length === 0) return [];
  const redrawOf = redrawsOf(plan);
  const drawn = named.filter((child) => redrawOf(child) === wanted);
  const open = await inGroups(service, drawn, async (own, { id }) => {
    const child = await loadOther(own, view.space + id);
    // A fork may have copied the start from its original.
    return child?.run?.parent === view.ownId && !hasEnded(child) && isFoundAgain(child) ? [id] : [];
  });
  return open.flat();
}
