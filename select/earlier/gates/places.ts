/**
 * Adapts the places of a translated take (translation.ts) to the workers of 0.2.0 and 0.3.0, which still ask gates.
 */
import { release } from "../../limits/place.js";
import { isSamePool } from "../../limits/types.js";
import type { Draft } from "../../states/draft.js";
import { arm, disarm, wholeMs } from "../../timers/timer.js";
import type { Txn } from "../../txn.js";
import type { Take } from "../../types.js";

/**
 * Such a worker knows a place only by the name that it has given, so the places get that name even if the state had
 * them before. It may never report its start, so a deadline spends its places at rates.
 */
export function adaptToEarlier(txn: Txn, draft: Draft, { needs, as, earlier }: Take & { readonly as: string }): void {
  const afterMs = earlier?.spentAfterMs;
  draft.now.places &&= draft.now.places.map((place) => {
    if (!needs.some((need) => isSamePool(place, need))) return place;
    const { deadlineKey, ...rest } = place;
    if (deadlineKey !== undefined) disarm(txn, deadlineKey);
    const deadline = { kind: "spend", holder: draft.id, as } as const;
    return afterMs ? { ...rest, as, deadlineKey: arm(txn, wholeMs(txn.nowMs + afterMs), deadline) } : { ...rest, as };
  });
  if (afterMs === 0) release(txn, { draft, how: (place) => (place.as === as ? "spend" : undefined) });
}
