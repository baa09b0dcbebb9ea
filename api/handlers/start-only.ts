/**
 * `PUT /run/{id}` for a token that may start the run and may not write it.
 *
 * Only this route serves the right `start`, because the node builds the first data here, so the caller can forge none. For
 * these requests the token counts as one that may write. So the body must not make that node do more than a start, and the
 * response must not show the run.
 */
import { SlctError } from "../../protocol/errors.js";
import { splitId } from "../../protocol/frozen/names.js";
import { isHistoryLink } from "../../runs/format/history.js";
import { markLabel } from "../../protocol/labels.js";
import type { Start } from "../../runs/requests/start.js";
import { visibleTo } from "../access/rights.js";
import { idOf, type Exchange } from "../exchange.js";

/** Whether the caller has only the right `start` to change the run of this request. */
export function startsOnly(exchange: Exchange): boolean {
  const rights = exchange.caller?.rights;
  if (rights?.start === undefined || rights.admin) return false;
  const covers = (prefix: string) => idOf(exchange).startsWith(prefix);
  return rights.start.some(covers) && !rights.write.some(covers);
}

/** The exchange with a node that can make the start. */
export function forStart(exchange: Exchange): Exchange {
  const { api, caller } = exchange;
  return caller && startsOnly(exchange) ? { ...exchange, api: { ...api, node: caller.startingNode } } : exchange;
}

/** @throws SlctError `forbidden` */
export function checkPlainStart(exchange: Exchange, start: Start): void {
  const what = startsOnly(exchange) ? beyondStart(idOf(exchange), start) : undefined;
  if (what === undefined) return;
  throw new SlctError("forbidden", `The token ${exchange.caller?.name} needs the right write for ${what}.`);
}

function beyondStart(id: string, { Callback, Labels = {}, Input }: Start): string | undefined {
  if (splitId(id).id.startsWith("slct.")) return "a run that slct keeps for itself";
  if (Callback !== undefined) return "a Callback, whose receiver acts as the worker of the run";
  if (markLabel in Labels) return `the label ${markLabel}, which tells the cluster how a run has ended`;
  return isHistoryLink(Input) ? "an input that refers to the history of a chat" : undefined;
}

export function mayReadRun(exchange: Exchange): boolean {
  const { caller } = exchange;
  return caller === undefined || visibleTo(caller).some((prefix) => idOf(exchange).startsWith(prefix));
}
