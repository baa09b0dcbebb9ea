/**
 * Reads the limits of runs that workers of 0.2.0 and 0.3.0 have queued at gates. The engine has turned those waits into
 * takes. Only ../take-limits.ts calls this file.
 */
import { readGateId, readQueueChannel, ruleId } from "../../../protocol/frozen/limits.js";
import { isPassOf, splitId } from "../../../protocol/frozen/names.js";
import type { Ticket } from "../../../protocol/earlier/gates.js";
import type { CaseOut } from "../../../protocol/responses.js";

/** Whether this place of the run `id` comes from a gate. Such a place is named after a channel of the run. */
export function isPlaceOfGate(id: string, place: string): boolean {
  return isPassOf(splitId(id).id, splitId(place).id);
}

/**
 * The rate that has counted the run already. A worker of 0.2.0 reports no start, so a rate at which it has queued a run
 * counts that run when it passes.
 *
 * @param first the first case of the select that starts the run
 */
export function spentRate(first: CaseOut | undefined): string | undefined {
  const gate = readGateId(splitId(readQueueChannel(first?.Chan)?.gate ?? "").id);
  const ticket = first?.Data as Partial<Ticket> | null | undefined;
  return gate?.kind === "rate" && ticket && ticket.pass === undefined ? ruleId(gate) : undefined;
}
