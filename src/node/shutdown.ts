/**
 * Stops a node: hands over leadership, refuses new requests, responds to waiting ones, and closes the storage.
 *
 * A forced exit loses no data, because everything that was acknowledged is in the log. Only the next start takes longer,
 * because it applies the end of the log again.
 */
import { once } from "node:events";
import type { Server } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import type { Logger } from "pino";

/** Running requests have this long to end. */
const requestsMs = 1500;
/** How often idle connections are closed. */
const sweepMs = 25;
/** In a turn of the event loop that is shorter than this, no connection was accepted. */
const quietMs = 0.2;
const quietTriesMax = 100;
/** The node waits this long for requests that were sent before it closed its port. */
const arrivalMs = 100;
/** After this time the process exits in any case. */
const stopMs = 4500;

/** The HTTP side of a node. */
export interface Listener {
  /** Tells clients that the node will stop. Returns true if the node should wait until a load balancer notices it. */
  beginDrain(): boolean;
  /** Accepts no more requests. Resolves within two seconds, when the running ones have ended or were aborted. */
  close(): Promise<void>;
}

interface Ending {
  /** Hands the leadership to another node. It takes a second at most. */
  handOver(): Promise<void>;
  drain(): void;
  close(): Promise<void>;
}

/** Continues to serve for `drainMs`, so that a load balancer notices that this node will stop. A second signal ends the wait. */
export async function drain(listener: Listener, drainMs: number, hurry: AbortSignal): Promise<void> {
  if (listener.beginDrain()) await pause(drainMs, undefined, { signal: hurry }).catch(() => undefined);
}

/** Resolves within 4.5 s, closed or not. */
export async function shutDown(listener: Listener, node: Ending, logger: Logger): Promise<void> {
  let force: NodeJS.Timeout | undefined;
  const forced = new Promise<true>((resolve) => (force = setTimeout(resolve, stopMs, true)));
  const whole = await Promise.race([close(listener, node), forced]);
  clearTimeout(force);
  if (whole === true) logger.warn({ event: "stopped", forced: true }, "stopped without a last flush of the records");
  else logger.info({ event: "stopped" }, "stopped");
}

async function close(listener: Listener, node: Ending): Promise<void> {
  // The node still serves requests here. The next leader applies those that are open.
  await node.handOver();
  const closed = listener.close();
  await pause(arrivalMs);
  node.drain();
  await closed;
  await node.close();
}

/**
 * Waits for a short turn of the event loop. After it, hardly any connection waits to be accepted. The system would reset
 * such connections when the port is closed.
 */
async function quietTurn(): Promise<void> {
  for (let tries = 0; tries < quietTriesMax; tries++) {
    const startMs = performance.now();
    await new Promise((resolve) => setImmediate(resolve));
    if (performance.now() - startMs < quietMs) return;
  }
}

/** Does what {@link Listener.close} promises. */
export async function closeServer(server: Server, acceptors?: Pick<Listener, "close">): Promise<void> {
  const closed = once(server, "close");
  await quietTurn();
  server.close();
  const othersClosed = acceptors?.close();
  // The server does not close while a client keeps a connection for its next request.
  const sweeper = setInterval(() => server.closeIdleConnections(), sweepMs);
  const patience = setTimeout(() => server.closeAllConnections(), requestsMs);
  await Promise.all([closed, othersClosed]);
  clearInterval(sweeper);
  clearTimeout(patience);
}
