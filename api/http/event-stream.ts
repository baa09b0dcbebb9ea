/**
 * Writes a response as server-sent events, in the WHATWG event-stream format.
 */
import { once } from "node:events";
import { SlctError } from "../../protocol/errors.ts";
import { standingHeaders, type Exchange } from "../exchange.ts";
import { toProblem } from "../problem.ts";
import { cutOffReason } from "./isolation.ts";

/** The type of the other streams, which have one JSON value in each line. */
export const linesType = "application/x-ndjson";

export function wantsEvents({ req }: Exchange): boolean {
  return req.method !== "HEAD" && (req.headers.accept?.includes("text/event-stream") ?? false);
}

/** The headers of any response that is sent piece by piece. */
export function streamHeaders({ api }: Exchange, type: string) {
  return Object.assign(unbufferedHeaders(type), standingHeaders(api.node));
}

export function unbufferedHeaders(type: string) {
  return {
    "Content-Type": type,
    "Cache-Control": "no-store",
    "X-Content-Type-Options": "nosniff",
    // Otherwise nginx holds the pieces back.
    "X-Accel-Buffering": "no",
  };
}

/**
 * After this, an error can no longer be a problem document.
 * @throws SlctError `no_leader` if the node has ended this wait already
 */
export function beginEvents(exchange: Exchange): void {
  if (exchange.res.http.writableEnded) throw new SlctError("no_leader", cutOffReason);
  exchange.res.http.writeHead(200, streamHeaders(exchange, "text/event-stream"));
  exchange.res.http.flushHeaders();
}

/** Waits for a slow client (backpressure). @throws SlctError `overloaded` */
export async function writeEvents(exchange: Exchange, text: Buffer | string, signal: AbortSignal): Promise<void> {
  const { api } = exchange;
  const res = exchange.res.http;
  if (typeof text !== "string") api.memory.unsent.check(text);
  if (res.write(text)) return;
  if (typeof text !== "string") api.memory.unsent.add(res, text, "drain");
  await once(res, "drain", { signal });
}

/** An error as an event, without the blank line that ends the event. */
export function errorText(error: unknown): string {
  return `event: error\ndata: ${JSON.stringify(toProblem(error))}\n`;
}
