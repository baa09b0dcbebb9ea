/**
 * Writes an answer as server-sent events, in the WHATWG event-stream format.
 */
import { once } from "node:events";
import { standingHeaders, type Exchange } from "./exchange.js";
import { toProblem } from "./problem.js";

export function wantsEvents({ req }: Exchange): boolean {
  return req.method !== "HEAD" && (req.headers.accept?.includes("text/event-stream") ?? false);
}

/** After this, an error can no longer be a problem document. */
export function beginEvents({ api, res }: Exchange): void {
  res.writeHead(200, {
    "Content-Type": "text/event-stream",
    "Cache-Control": "no-store",
    "X-Content-Type-Options": "nosniff",
    // Otherwise nginx holds the events back.
    "X-Accel-Buffering": "no",
    ...standingHeaders(api.node),
  });
  res.flushHeaders();
}

/** Waits for a slow client (backpressure). */
export async function writeEvents({ res }: Exchange, text: string, signal: AbortSignal): Promise<void> {
  if (!res.write(text)) await once(res, "drain", { signal });
}

/** Without the blank line that ends the event. */
export function errorText(error: unknown): string {
  return `event: error\ndata: ${JSON.stringify(toProblem(error))}\n`;
}
