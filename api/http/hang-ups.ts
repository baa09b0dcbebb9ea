/**
 * Notices that the connection on which a worker sends its heartbeats was closed from the other end, as the operating
 * system does after a crash of the worker.
 */
import type { Socket } from "node:net";

/**
 * If the last heartbeat is older than this, the end of its connection means nothing: it was closed because it was idle.
 */
const recentMs = 1500;

interface Line {
  readonly sender: string;
  readonly heardMs: number;
  /** Undefined after a single heartbeat, because some clients open a connection for each. */
  readonly onHangUp: (() => void) | undefined;
}

const lines = new WeakMap<Socket, Line>();

/** Call this with each worker heartbeat. */
export function watchHangUp(socket: Socket, sender: string, onHangUp: () => void): void {
  const before = lines.get(socket);
  lines.set(socket, { sender, heardMs: performance.now(), onHangUp: before?.sender === sender ? onHangUp : undefined });
  if (before) return;
  const onClosed = () => {
    const line = lines.get(socket);
    if (line && !socket.writableEnded && performance.now() - line.heardMs < recentMs) line.onHangUp?.();
  };
  // These listeners must come first, because the server's own listener ends its side of the connection.
  socket.prependOnceListener("end", onClosed).prependOnceListener("error", onClosed);
}
