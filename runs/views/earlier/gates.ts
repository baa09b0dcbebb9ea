/**
 * Tells from the selects of a run at which gate it waits. Workers of 0.2.0 and 0.3.0 enforce limits with gates, up to
 * cluster version 2.
 */
import { gateAt } from "../../../protocol/earlier/gates.js";
import { readGateId, readQueueChannel } from "../../../protocol/frozen/limits.js";
import { splitId } from "../../../protocol/frozen/names.js";
import type { SelectOut } from "../../../protocol/responses.js";
import type { AtLimit } from "../waiting.js";

export interface AtGate extends AtLimit {
  readonly gate: string;
  /** Undefined once the gate has taken the run from its queue. */
  readonly priority: number | undefined;
}

export function atGate(selects: readonly SelectOut[], nowMs: number): AtGate | undefined {
  for (const select of selects.filter(({ Result }) => Result === undefined)) {
    const { Chan } = select.Cases.find((one) => gateAt(one.Chan) !== undefined) ?? {};
    const gate = gateAt(Chan) ?? "";
    const limit = readGateId(splitId(gate).id);
    if (limit) return { select, gate, priority: readQueueChannel(Chan)?.priority, limit, nowMs };
  }
  return undefined;
}
