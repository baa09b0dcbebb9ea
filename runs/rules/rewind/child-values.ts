/**
 * Finds the values that repeated children have received from shared channels. A value returns only to the run that is
 * repaired, so the successor of a child would lack it, unless a repeated run sends to that channel again.
 */
import { isSharedChannel } from "../../../protocol/frozen/names.ts";
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { JournalEntry } from "../../format/run.ts";
import type { Rewind } from "./rewind.ts";
import { childValueRisk, type Risk } from "./risks.ts";
import { channelsUsed, fedBy } from "./values.ts";

export class ValuesOfChildren {
  readonly #plan: Rewind;
  readonly #fed: Set<unknown>;
  /** The first receiver of each channel. */
  readonly #receivers = new Map<string, string>();

  constructor(plan: Rewind) {
    this.#plan = plan;
    this.#fed = new Set(fedBy([...plan.removed, ...plan.compensating]));
  }

  /** @param id of a run that starts again, without its namespace */
  add(id: string, journal: readonly JournalEntry[]): void {
    for (const chan of fedBy(journal)) this.#fed.add(chan);
    for (const chan of channelsUsed(journal, caseOps.recv))
      if (isSharedChannel(id, chan, "recv") && !this.#receivers.has(chan)) this.#receivers.set(chan, id);
  }

  /** A fork takes no value away from its original. */
  risks(): Risk[] {
    const { view, request } = this.#plan;
    if (request.verb === "fork" || request.dropsSignals) return [];
    const lost = [...this.#receivers].filter(([chan]) => !this.#fed.has(chan));
    return lost.map(([chan, id]) => childValueRisk(view.space + id, view.space + chan));
  }
}
