/**
 * The rights `start` and `signal`. On their routes for runs, the token counts as one that may write. So each handler must
 * refuse a body that does more than the right allows, and its response must not show the run.
 */
import { SlctError } from "../../../protocol/errors.ts";
import { splitId } from "../../../protocol/frozen/names.ts";
import { hasOnly, visibleTo, type NarrowRight } from "../../access/rights.ts";
import { idOf, type Exchange } from "../../exchange.ts";

/** Whether the caller has only this right to change the run of the request. */
export function mayOnly(right: NarrowRight, exchange: Exchange): boolean {
  return hasOnly(right, exchange.caller?.rights, idOf(exchange));
}

/** A copy of the exchange whose node treats a token with only this right as one that may write. */
export function withRight(right: NarrowRight, exchange: Exchange): Exchange {
  const { api, caller } = exchange;
  if (caller === undefined || !mayOnly(right, exchange)) return exchange;
  return { ...exchange, api: { ...api, node: caller.widenedNodes[right] } };
}

export function mayReadRun(exchange: Exchange): boolean {
  const { caller } = exchange;
  return caller === undefined || visibleTo(caller).some((prefix) => idOf(exchange).startsWith(prefix));
}

/** @throws SlctError `forbidden` if the caller may only signal, and this is no plain signal or request */
export function checkSignalOnly(exchange: Exchange, { starts = false } = {}): void {
  const refuse = (what: string) => {
    throw new SlctError("forbidden", `The token ${exchange.caller?.name} needs the right write for ${what}.`);
  };
  if (!mayOnly("signal", exchange)) return;
  if (starts) refuse("a signal that starts its run");
  if (splitId(idOf(exchange)).id.startsWith("slct.")) refuse("a run that slct keeps for itself");
}
