/**
 * A copy of the core's state, for status pages, metrics and tests.
 */
import type { Core } from "./core.ts";
import type { NodeId, RaftStatus } from "./types.ts";

export function statusOf(core: Core): RaftStatus {
  const { id, role, term, leader, progress, tick, options, transfer } = core;
  const { lastIndex, lastTerm, commitIndex, configurations } = core.log;
  const { configuration, index } = configurations.latest;
  const followers: Record<NodeId, RaftStatus["progress"][NodeId]> = {};
  for (const { id: follower, matchIndex, nextIndex, heardAt, answered, mode, lost } of progress.values()) {
    const lately = tick - heardAt < options.electionTicks;
    let heard: "yes" | "not_yet" | "no" = "no";
    if (lately) heard = answered ? "yes" : "not_yet";
    followers[follower] = { matchIndex, nextIndex, heard, mode, lost };
  }
  return {
    id,
    role,
    term,
    leader,
    lastIndex,
    lastTerm,
    commitIndex,
    progress: followers,
    configuration,
    changing: index > commitIndex,
    transferTo: transfer?.to ?? null,
  };
}
