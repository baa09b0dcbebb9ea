/**
 * A heartbeat of a worker. Clients choose the names of their workers, so two teams can have the same one. A lease has
 * only the name. So a heartbeat counts for the leases and polls of its name that its token may write.
 */

export interface WorkerHeartbeat {
  readonly worker: string;
  /** The worker's token may write states that begin with one of these prefixes. */
  readonly prefixes: readonly string[];
}

/** This key is equal for all heartbeats of one worker. */
export function senderOf({ worker, prefixes }: WorkerHeartbeat): string {
  return JSON.stringify([worker, prefixes]);
}

/** @param name the ID of a state, or the prefix of a poll */
export function covers({ prefixes }: WorkerHeartbeat, name: string): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix));
}
