/**
 * Notices that the connection on which a worker sends its pulses was closed from the other end, as the system does after a crash.
 */
import type { Socket } from "node:net";

/** A connection that was without a pulse for longer is no longer the worker's: it has been closed because it is idle. */
const recentMs = 1500;

interface Line {
  readonly sender: string;
  readonly heardMs: number;
  /** Undefined after a single pulse: some clients open a connection for each. */
  readonly onHangUp: (() => void) | undefined;
}

const lines = new WeakMap<Socket, Line>();

/** To be called with each pulse. */
export function watchHangUp(socket: Socket, sender: string, onHangUp: () => void): void {
  const before = lines.get(socket);
  lines.set(socket, { sender, heardMs: performance.now(), onHangUp: before?.sender === sender ? onHangUp : undefined });
  if (before) return;
  const onClosed = () => {
    const line = lines.get(socket);
    if (line && !socket.writableEnded && performance.now() - line.heardMs < recentMs) line.onHangUp?.();
  };
  // The server ends its own side in its listener.
  socket.prependOnceListener("end", onClosed).prependOnceListener("error", onClosed);
}
