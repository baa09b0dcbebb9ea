/**
 * Handles SIGTERM and SIGINT. Until the node serves requests, the process can exit at once.
 */
let end: (signal: NodeJS.Signals) => void = () => process.exit(0);

process.on("SIGTERM", (signal) => end(signal));
process.on("SIGINT", (signal) => end(signal));

/** Renewal hooks and logrotate send these to servers. By default they would end a node. */
export const idleSignals = ["SIGHUP", "SIGUSR2"] as const;

/** @returns what signals did before */
export function onSignal(next: (signal: NodeJS.Signals) => void): (signal: NodeJS.Signals) => void {
  const before = end;
  end = next;
  return before;
}
