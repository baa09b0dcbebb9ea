/**
 * Heartbeats, on both sides: they prevent elections, carry the commit index and confirm read rounds. They never carry
 * entries.
 *
 * The reaction to an answered heartbeat is in replication.ts and reads.ts. Source: dissertation 3.4, 6.4.
 */

import { reply, send, type Core } from "./core.ts";
import type { Message } from "./types.ts";

/** @param context the read round to confirm, 0 for none */
export function sendHeartbeats(core: Core, context: number): void {
  core.heartbeatElapsed = 0;
  const { commitIndex } = core.log;
  for (const progress of core.progress.values()) {
    // A heartbeat says nothing about the entries themselves, so it commits only those that are known to be equal there.
    const leaderCommit = progress.lost ? 0 : Math.min(commitIndex, progress.matchIndex);
    progress.commitSent = Math.max(progress.commitSent, leaderCommit);
    send(core, {
      type: "Heartbeat",
      from: core.id,
      to: progress.id,
      term: core.term,
      leaderCommit,
      context,
    });
  }
}

/** The sender has been checked to be the leader of this term. */
export function onHeartbeat(core: Core, message: Extract<Message, { type: "Heartbeat" }>): void {
  core.log.commitTo(Math.min(message.leaderCommit, core.log.lastIndex));
  reply(core, {
    type: "HeartbeatResponse",
    from: core.id,
    to: message.from,
    term: core.term,
    context: message.context,
  });
}
