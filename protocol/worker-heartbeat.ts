/**
 * A heartbeat of a worker. Clients choose the names of their workers, so two teams can have the same one. A lease has only the name.
 * So a pulse counts for the leases and polls of its name that its token may write.
 */

export interface WorkerHeartbeat {
  readonly worker: string;
  /** Its token may write states that begin with one of these. */
  readonly prefixes: readonly string[];
}

/** Equal for the pulses of one worker. */
export function senderOf({ worker, prefixes }: WorkerHeartbeat): string {
  return JSON.stringify([worker, prefixes]);
}

/** @param name the ID of a state, or the prefix of a poll */
export function covers({ prefixes }: WorkerHeartbeat, name: string): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix));
}
