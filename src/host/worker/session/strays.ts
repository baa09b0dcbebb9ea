/**
 * A stray is a run that the last host had asked for, and that was leased to the worker after the takeover.
 *
 * In a list of leases, a stray looks like a run whose response is on its way to this host. If the host used both, the second
 * delivery would abort the steps of the first one, and they would execute again. So each lease counts only once.
 */
import type { LeasesOut, StateOut } from "../../../../protocol/http/responses.ts";
import type { SessionRequests } from "../../../../sdk/worker/requests.ts";
import type { Lease } from "./takeover.ts";

type Held = Pick<StateOut, "ID" | "Lock">;

export class Strays {
  /** The leases that have arrived before the search for strays. A session searches at most once. */
  #arrived: Set<string> | undefined;
  /** The old lock of each stray, by the ID of its run. */
  readonly #locks = new Map<string, string>();

  constructor({ willSearch }: { readonly willSearch: boolean }) {
    this.#arrived = willSearch ? new Set() : undefined;
  }

  /** @returns false if the lease of this delivery is being replaced, so that the run arrives again with a new lock */
  admit(delivery: Held): boolean {
    this.#arrived?.add(keyOf(delivery));
    return delivery.Lock === undefined || this.#locks.get(delivery.ID) !== delivery.Lock;
  }

  /** Gives the leases that no response has brought so far. The caller must give each of them a new lock. */
  findAmong(leases: readonly Lease[]): Lease[] {
    const strays = leases.filter((lease) => !this.#arrived?.has(keyOf(lease)));
    this.#arrived = undefined;
    for (const { ID, Lock } of strays) this.#locks.set(ID, Lock);
    return strays;
  }

  /** Hides the strays from the session: from its polls, and from its own search, which would release their new leases. */
  around(send: SessionRequests): SessionRequests {
    const poll: SessionRequests = async (call, options) => {
      const states = (await send(call, options)) as readonly StateOut[];
      return states.filter((state) => this.admit(state));
    };
    const list: SessionRequests = async (call, options) => {
      const page = (await send(call, options)) as LeasesOut;
      return { ...page, Leases: page.Leases.filter(({ ID }) => !this.#locks.has(ID)) };
    };
    return (call, options) => {
      if (call.kind === "poll") return poll(call, options);
      return call.kind === "leases" ? list(call, options) : send(call, options);
    };
  }
}

function keyOf({ ID, Lock }: Held): string {
  return `${Lock} ${ID}`;
}
