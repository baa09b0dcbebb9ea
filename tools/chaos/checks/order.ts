/**
 * Compares the log indices of all responses, over all objects and clients. An operation that began after another one had
 * returned must not have a smaller index. A read with a smaller index is stale.
 */
import type { Operation } from "./history.ts";
import type { Violation } from "../workload.ts";

type Responded = Operation & { readonly index: number };

/** Maximum number of reported violations. */
const shownMax = 20;

export function checkOrder(operations: readonly Operation[]): Violation[] {
  const responded = operations.filter((one): one is Responded => one.end === "ok" && one.index !== undefined);
  const byInvocation = [...responded].sort((a, b) => a.invokedMs - b.invokedMs);
  const byReturn = [...responded].sort((a, b) => a.returnedMs - b.returnedMs);
  const found: Violation[] = [];
  let returned = 0;
  let highest: Responded | undefined;
  for (const one of byInvocation) {
    for (; (byReturn[returned]?.returnedMs ?? Infinity) < one.invokedMs; returned++) {
      const before = byReturn[returned] as Responded;
      if (highest === undefined || before.index > highest.index) highest = before;
    }
    if (highest === undefined) continue;
    // A write is a new entry, so its index must be larger than those of earlier responses.
    const isBehind = one.writes ? one.index <= highest.index : one.index < highest.index;
    if (isBehind && found.length < shownMax)
      found.push({ kind: one.writes ? "reordered" : "stale", what: say(one, highest) });
  }
  return found;
}

function say(one: Responded, before: Responded): string {
  const [a, b] = [one, before].map(({ name, client, index }) => `${name} of ${client} at index ${index}`);
  return `${a} began ${Math.round(one.invokedMs - before.returnedMs)} ms after the end of ${b}`;
}
