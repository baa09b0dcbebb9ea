/**
 * Invariants 11 to 13, as far as accounts show them. It also brings the accounts of the model up to date.
 */
import { isOpen, type Account, type Booking } from "../accounts/model.js";
import type { EntryFact } from "../accounts/workflow.js";
import type { News } from "../follow.js";
import type { Model, Violation } from "../model.js";

export function* checkAccounts(model: Model, { facts, listed }: News): Iterable<Violation> {
  for (const account of model.accounts.values()) {
    const { id } = account;
    account.status = listed.find(({ ID }) => ID === id)?.Status ?? account.status;
    const own = facts.flatMap((fact) => (fact.kind === "entry" && fact.id === id ? [fact] : []));
    for (const fact of own) yield* checkAttempt(account, fact);
    if (account.status === "paused" && !account.mayPause) yield { rule: "paused", text: `${id} is paused` };
    if (account.mustTry && own.length === 0 && model.isCalm)
      yield { rule: "not tried", text: `${id} has made no attempt` };
    account.mustTry = false;
    if (account.status !== "completed") continue;
    for (const { entry, isRequest, keys, mayBeLost } of account.bookings.values())
      if (!isRequest && !mayBeLost && !keys.has("confirm"))
        yield { rule: "lost", text: `${id} has completed without the signal ${entry.n}` };
  }
}

/** An entry that is applied twice shows as a first step with two keys. */
function* checkAttempt(account: Account, { id, n, step, key, hasFailed }: EntryFact): Iterable<Violation> {
  const what = `the step "${step}" of entry ${n} in ${id}`;
  const booking = account.bookings.get(n);
  if (booking === undefined || booking.outcome === "not_ready" || booking.entry.flaw === "invalid") {
    yield { rule: "applied", text: `${what} has run, although the entry was not accepted` };
    return;
  }
  const keys = booking.keys.get(step) ?? new Set<string>();
  booking.keys.set(step, keys.add(key));
  if (step === "take" && keys.size > 1 + booking.resets)
    yield { rule: "twice", text: `${what} has had ${keys.size} keys` };
  if (account.settledKeys.has(key)) yield { rule: "settled", text: `${what} has run after it was settled` };
  if (hasFailed) account.failedKey = key;
  if (step === "confirm") delete account.failedKey;
}

/** @param booking has the outcome before this one */
export function* checkOutcome(account: Account, booking: Booking, outcome: string): Iterable<Violation> {
  if (mayGet(account, booking, outcome)) return;
  const text = `request ${booking.entry.n} to ${account.id} got ${outcome}, after ${booking.outcome ?? "nothing"}`;
  yield { rule: "answer", text };
}

function mayGet(account: Account, { entry, outcome: last, keys, resets }: Booking, outcome: string): boolean {
  if (last !== undefined && !["not_ready", "timeout", "ended"].includes(last)) return outcome === last;
  if (outcome === "not_ready") return last !== "timeout" && keys.size === 0;
  if (outcome === "timeout") return isOpen(account);
  if (outcome === "unanswered") return resets > 0;
  // A request that the run has not taken before its end keeps that answer, even after a repair.
  if (outcome === "ended") return (last === "ended" && keys.size === 0) || mayEndFirst(account, entry.n);
  if (entry.flaw === "invalid") return outcome === "invalid_value";
  return entry.flaw === "unwanted" ? outcome === "refused" : outcome.startsWith(`{"n":${entry.n},`);
}

/** A completed account has answered all that it has taken. An open one can fail while the caller waits. */
function mayEndFirst(account: Account, n: number): boolean {
  const { status, bookings } = account;
  const { keys, mayBeLost = false } = bookings.get(n) as Booking;
  if (status === "completed") return keys.size === 0 || mayBeLost;
  return !isOpen(account) || [...bookings.values()].some(({ entry }) => entry.flaw === "fails");
}
