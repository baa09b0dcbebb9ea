/**
 * The work on handovers that the handlers of an entry note for review.ts. A refusal drops it with the transaction.
 */
import type { Draft } from "../states/draft.ts";
import type { ChanId, Result, Select, StateId } from "../types.ts";

/** What a sender learns: the ID of the receiver, or that of the run that has ended without using the value. */
export type Receipt = { readonly receipt: ChanId } & ({ readonly receiver: string } | { readonly unreadBy: StateId });

export class HandoverWork {
  /** The runs whose offers, values or awaited children may have to change. */
  readonly reviews = new Set<Draft>();
  /** The results whose values return to their channels. */
  readonly returns: Result[] = [];
  readonly receipts: Receipt[] = [];
  /** For each run that the entry gives new offers: its last earlier offer at each side of a channel. */
  readonly lastOffers = new Map<Draft, Map<string, Select>>();

  get isDone(): boolean {
    return this.reviews.size + this.returns.length + this.receipts.length === 0;
  }
}
