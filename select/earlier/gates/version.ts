/**
 * A run that has passed a gate and waits for something else has a `Version` above 2. Programs of 0.3.0 rely on that to wait until a
 * run has its place, as its example `flow-control` does. So a run that gets its places in its first entry skips a version.
 */
import { isOfLimit } from "../../../protocol/frozen/limits.js";
import type { Place } from "../../types.js";

export function firstVersionWith(places: readonly Place[] | undefined): number {
  return places?.some(({ limit }) => isOfLimit(limit)) ? 2 : 1;
}
