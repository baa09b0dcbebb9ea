/**
 * Keeps the retry of a plain request exactly-once while a cluster changes to Request-Ids that belong to tokens.
 *
 * A node with tokens puts the name of the token into the route of a plain send, receive or select. At a node whose
 * status names no tokens, all clients share the IDs. A retry must find its first attempt under either route. So a
 * request uses the shared ID if its first attempt did, or if the ID is free and the retry may reach such a node.
 */
import { keys } from "../../select/keys.ts";
import type { Remembered } from "../../select/outcome.ts";
import type { Demand, State } from "../../select/types.ts";
import type { Time } from "../environment.ts";
import type { PlainRequest } from "../node.ts";
import type { Store } from "../storage.ts";

export interface SharedIdsOptions {
  readonly store: Pick<Store, "get">;
  readonly time: Pick<Time, "nowMs">;
  /** Resolves when the store has every entry that was committed before the call. */
  readonly fresh: () => Promise<void>;
  /**
   * Whether another member shares IDs. A member that this node has not heard of does not count, or two equal nodes
   * could choose different routes.
   */
  readonly othersShare: () => boolean;
}

/** After the last member has stopped sharing IDs, others may write them for so long: until they hear of it, and their proposals end. */
const settleMs = 30_000;

export class SharedIds {
  readonly #options: SharedIdsOptions;
  /** When IDs may have been shared for the last time. */
  #sharedMs: number;
  /** The store has what was committed before this time. */
  #freshMs = -Infinity;

  constructor(options: SharedIdsOptions) {
    this.#options = options;
    this.#sharedMs = options.time.nowMs();
  }

  /** Implements `Node.sharesId`. Once no member writes shared IDs, it only reads local records. */
  async isUsedBy({ requestId, sharedRoute, ownRoute, cases }: PlainRequest): Promise<boolean> {
    const { store, time, fresh, othersShare } = this.#options;
    const nowMs = time.nowMs();
    if (othersShare()) this.#sharedMs = nowMs;
    if (this.#freshMs < this.#sharedMs + settleMs) {
      await fresh();
      this.#freshMs = nowMs;
    }
    const shared = store.get(keys.request(sharedRoute, "", requestId)) as Remembered | undefined;
    if (shared === undefined && !othersShare()) return false;
    if (store.get(keys.request(ownRoute, "", requestId)) !== undefined) return false;
    // The record does not say whose it is. It is another client's if it has a case that this request has not.
    const own = new Set(cases.map(nameOf));
    return shared === undefined || casesOf(store, shared).every((one) => own.has(nameOf(one)));
  }
}

/** The case that has won, or those that still wait. */
function casesOf(store: Pick<Store, "get">, { answer: response, waiting }: Remembered): PlainRequest["cases"] {
  if (response?.kind === "result") return [response.result];
  const demand = waiting && (store.get(keys.demand(waiting.demand)) as Demand | undefined);
  const carrier = demand && (store.get(keys.state(demand.match)) as State | undefined);
  return carrier?.selects[0]?.cases ?? [];
}

function nameOf({ op, chan }: PlainRequest["cases"][number]): string {
  return op === "send" || op === "recv" ? `${op} ${chan ?? ""}` : op;
}
