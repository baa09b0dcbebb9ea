/**
 * Changes the configuration by one member at a time.
 *
 * Two rules make the majorities before and after a change overlap: the previous change must be committed, and so must
 * an entry of the leader's own term. Without the second rule two leaders could hold different changes of the same
 * configuration (dissertation 4.1 and its erratum of 2015; docs/decisions/007-single-server-changes.md). New members
 * are learners until they have caught up (4.2.1).
 */

import { encodeConfiguration, membersMax, removedMax } from "./configuration.ts";
import type { Core } from "./core.ts";
import { releaseConfirmed } from "./reads.ts";
import { advanceCommitIndex } from "./replication.ts";
import { followMembers } from "./roles.ts";
import type { Configuration, MemberChange, MemberChanged, NodeId, Term } from "./types.ts";

/** How many committed entries a learner may lack when it becomes a voter. */
export const promoteLagMax = 4096;

type Refusal = Extract<MemberChanged, { ok: false }>["reason"];

/** See `Raft.changeMembers`. */
export function changeMembers(core: Core, change: MemberChange, term?: Term): MemberChanged {
  const reason = refusalNow(core, term) ?? refusalOf(core, change);
  if (reason !== undefined) return { ok: false, reason };
  const data = encodeConfiguration(changed(core.log.configurations.latest.configuration, change));
  const index = core.log.lastIndex + 1;
  core.log.append([{ index, term: core.term, kind: "configuration", data }]);
  core.uncommittedBytes += data.length;
  core.replicationDue = true;
  followMembers(core);
  const promoted = change.kind === "promote" ? core.progress.get(change.id) : undefined;
  // Its silence is measured from now on. Otherwise the leader could lose its quorum by this change.
  if (promoted !== undefined) promoted.heardAt = core.tick;
  // With one voter less, a smaller quorum is enough.
  releaseConfirmed(core);
  advanceCommitIndex(core);
  return { ok: true, index, term: core.term };
}

/** Why no change at all is possible now. */
function refusalNow(core: Core, term: Term | undefined): Refusal | undefined {
  if (core.role !== "leader") return "not_leader";
  if (term !== undefined && term !== core.term) return "stale_term";
  if (core.transfer !== undefined) return "transferring";
  if (core.log.commitIndex < core.termStart) return "not_ready";
  return core.log.configurations.latest.index > core.log.commitIndex ? "pending" : undefined;
}

function refusalOf(core: Core, change: MemberChange): Refusal | undefined {
  const { configuration, voters } = core.log.configurations.latest;
  const { members, removed } = configuration;
  const id = "member" in change ? change.member.id : change.id;
  const member = members.find((one) => one.id === id);
  switch (change.kind) {
    case "add":
      if (member !== undefined) return "exists";
      if (removed.includes(id)) return "reused";
      return members.length < membersMax ? undefined : "full";
    case "move":
      return member === undefined ? "unknown" : undefined;
    case "promote":
      if (member === undefined) return "unknown";
      if (member.voter) return "exists";
      return hasCaughtUp(core, id) ? undefined : "behind";
    case "remove":
      if (member === undefined) return "unknown";
      if (member.voter && voters.length === 1) return "last_voter";
      return removed.length < removedMax ? undefined : "full";
  }
}

/** A learner that lags would hold back every commit that needs its vote. */
function hasCaughtUp({ progress, log, tick, options }: Core, id: NodeId): boolean {
  const learner = progress.get(id);
  if (learner?.mode !== "replicate" || tick - learner.heardAt >= options.electionTicks) return false;
  return learner.matchIndex + promoteLagMax >= log.commitIndex;
}

function changed({ members, removed }: Configuration, change: MemberChange): Configuration {
  switch (change.kind) {
    case "add":
      return { members: [...members, { ...change.member, voter: false }], removed };
    case "move":
      return {
        members: members.map((one) => (one.id === change.member.id ? { ...one, ...change.member } : one)),
        removed,
      };
    case "promote":
      return { members: members.map((one) => (one.id === change.id ? { ...one, voter: true } : one)), removed };
    case "remove":
      return { members: members.filter(({ id }) => id !== change.id), removed: [...removed, change.id] };
  }
}
