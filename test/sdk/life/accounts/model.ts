/**
 * What the model knows about an account and its entries.
 */
import type { RunStatus } from "../../../../sdk/client.js";
import type { Entry } from "../story.js";

export interface Account {
  readonly id: string;
  readonly bookings: Map<number, Booking>;
  status: RunStatus;
  /** An operator has paused it. */
  mayPause?: boolean;
  /** The key of the step that holds up the current entry. */
  failedKey?: string;
  /** Steps with these keys must not run again. */
  readonly settledKeys: Set<string | undefined>;
  /** The current action has ended a backoff. */
  mustTry?: boolean;
}

/** An entry that was sent to one account. */
export interface Booking {
  readonly entry: Entry;
  readonly isRequest: boolean;
  /** The idempotency keys that each of its steps has had. */
  readonly keys: Map<string, Set<string>>;
  /** How often the account was reset since. */
  resets: number;
  /** What the caller has got last: the answer as JSON, or the code of the error. */
  outcome?: string;
  /** The account was terminated since. */
  mayBeLost?: boolean;
}

export function isOpen({ status }: Account): boolean {
  return status !== "completed" && status !== "failed" && status !== "terminated";
}

/** Adds the booking if it is new. */
export function bookingOf({ bookings }: Account, entry: Entry, { isRequest }: Pick<Booking, "isRequest">): Booking {
  const booking = bookings.get(entry.n) ?? { entry, isRequest, keys: new Map<string, Set<string>>(), resets: 0 };
  bookings.set(entry.n, booking);
  return booking;
}
