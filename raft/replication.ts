/**
 * Replication: AppendEntries on both sides, and the commit index that follows from the answers.
 *
 * A leader decides once per turn what to send ({@link replicate}), so all proposals of a turn travel together. Source:
 * dissertation 3.5, 3.6, 10.2.
 */

import { invariant } from "../protocol/frozen/invariant.ts";
import { reachedByQuorum, reply, send, type Core } from "./core.ts";
import {
  becomeSnapshot,
  isPaused,
  onAccepted,
  onHeartbeatReturned,
  onHeard,
  onRejected,
  onSent,
  type Progress,
} from "./progress.ts";
import { releaseConfirmed, releaseDeferred } from "./reads.ts";
import { becomeFollower } from "./roles.ts";
import { callToCampaign, handOver } from "./transfer.ts";
import type { Entry, Message } from "./types.ts";

// ---------------------------------------------------------------------------------------------------- leader, out

/** Sends each follower what it may get now: entries, the commit index, or a question for the end of its log. */
export function replicate(core: Core): void {
  core.replicationDue = false;
  for (const progress of core.progress.values()) {
    if (progress.mode === "snapshot" || isCutOff(core, progress)) askForSnapshot(core, progress);
    let sent = false;
    while (isServed(progress) && progress.nextIndex <= core.log.lastIndex && !isPaused(progress)) {
      const to = core.log.lastIndex + 1;
      sendAppend(core, progress, core.log.entries(progress.nextIndex, to, core.options.appendBytesMax));
      sent = true;
    }
    if (!sent && wantsMessage(core, progress)) sendAppend(core, progress, []);
    progress.poked = false;
  }
}

/** Whether the follower may get entries. */
function isServed({ lost, mode }: Progress): boolean {
  return !lost && mode !== "snapshot";
}

/** Whether the next entry for the follower is cut off here. */
function isCutOff({ log }: Core, progress: Progress): boolean {
  return !isPaused(progress) && log.term(progress.nextIndex - 1) === undefined;
}

/** Asks the host for a snapshot, once, and only while the follower is there to take it. */
function askForSnapshot(core: Core, progress: Progress): void {
  const { log, tick, options } = core;
  becomeSnapshot(progress, log.firstIndex());
  if (progress.snapshotAsked || tick - progress.heardAt >= options.electionTicks) return;
  progress.snapshotAsked = true;
  core.outbox.snapshotsTo.push(progress.id);
}

/** Whether there is something to tell this follower, and it may be told now. */
function wantsMessage({ log }: Core, progress: Progress): boolean {
  if (isPaused(progress)) return false;
  if (progress.poked) return true;
  return isServed(progress) && (progress.nextIndex <= log.lastIndex || progress.commitSent < log.commitIndex);
}

function sendAppend(core: Core, progress: Progress, entries: readonly Entry[]): void {
  const prevLogIndex = progress.nextIndex - 1;
  const prevLogTerm = core.log.term(prevLogIndex);
  invariant(prevLogTerm !== undefined, `${progress.id} is asked for ${prevLogIndex}, which is not in the log`);
  send(core, {
    type: "AppendEntries",
    from: core.id,
    to: progress.id,
    term: core.term,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit: core.log.commitIndex,
  });
  onSent(progress, entries, core.log.commitIndex);
}

// ----------------------------------------------------------------------------------------------------- leader, in

export function onAppendEntriesResponse(
  core: Core,
  message: Extract<Message, { type: "AppendEntriesResponse" }>,
): void {
  const progress = core.progress.get(message.from);
  if (core.role !== "leader" || progress === undefined) return;
  onHeard(progress, core.tick);
  if (message.success) {
    if (message.matchIndex > core.log.lastIndex) {
      core.protocolErrors += 1;
      return;
    }
    const changed = onAccepted(progress, message.matchIndex, core.log.firstIndex() - 1);
    core.replicationDue ||= wantsMessage(core, progress);
    handOver(core, message.from);
    if (changed) advanceCommitIndex(core);
    return;
  }
  const { hint, prevLogIndex } = message;
  if (hint === undefined) return;
  // Both sides skip: the follower has skipped its entries of later terms, and the leader skips those of later terms
  // than the hint.
  const hintIndex = hint.term > 0 ? core.log.findConflictByTerm(hint.index, hint.term).index : hint.index;
  if (onRejected(progress, { prevLogIndex, hintIndex })) core.replicationDue = true;
}

export function onHeartbeatResponse(core: Core, message: Extract<Message, { type: "HeartbeatResponse" }>): void {
  const progress = core.progress.get(message.from);
  if (core.role !== "leader" || progress === undefined) return;
  if (message.context > core.reads.round) {
    core.protocolErrors += 1;
    return;
  }
  onHeard(progress, core.tick);
  onHeartbeatReturned(progress, core.log.lastIndex);
  core.replicationDue ||= wantsMessage(core, progress);
  handOver(core, message.from);
  if (message.context > progress.confirmedRound) {
    progress.confirmedRound = message.context;
    releaseConfirmed(core);
  }
}

/**
 * Leader: commits what a majority has on disk; this node counts like any other voter.
 *
 * A majority of followers may commit entries that are not durable here yet. Only entries of the current term are counted;
 * earlier ones are committed along with them (dissertation 3.6.2, figure 3.7).
 */
export function advanceCommitIndex(core: Core): void {
  const { log } = core;
  if (core.role !== "leader") return;
  const before = log.commitIndex;
  const index = reachedByQuorum(core, log.durableIndex, ({ lost, matchIndex }) => (lost ? 0 : matchIndex));
  if (index < core.termStart || !log.commitTo(index)) return;
  core.replicationDue = true;
  const counted = Math.max(before, core.termStart - 1);
  core.uncommittedBytes -= log.bytesBetween(counted, index);
  if (before < core.termStart) releaseDeferred(core);
  const { latest } = log.configurations;
  const removed = latest.index <= index && !latest.voters.includes(core.id);
  if (removed || core.options.needsSnapshot === true) resign(core);
}

/**
 * Ends this leadership: the removal of this node is committed (dissertation 4.2.2), or its applied records are lost, so
 * that it could not apply what it commits.
 */
function resign(core: Core): void {
  const { voters } = core.log.configurations.latest;
  const best = [...core.progress.values()]
    .filter(({ id, lost }) => voters.includes(id) && !lost)
    .sort((a, b) => b.matchIndex - a.matchIndex || b.heardAt - a.heardAt)[0];
  // Without this call the other voters would wait for their election timeouts.
  if (best !== undefined) callToCampaign(core, best.id);
  becomeFollower(core, core.term, null);
}

// ------------------------------------------------------------------------------------------------------- follower

/** The sender has been checked to be the leader of this term. */
export function onAppendEntries(core: Core, message: Extract<Message, { type: "AppendEntries" }>): void {
  const { log } = core;
  const { prevLogIndex, prevLogTerm, entries } = message;
  // Entries below the cut are committed, so they agree.
  const agrees = prevLogIndex < log.firstIndex() - 1 || log.term(prevLogIndex) === prevLogTerm;
  if (!agrees) {
    invariant(prevLogIndex > log.commitIndex, `the leader denies the committed entry ${prevLogIndex}`);
    const index = Math.min(prevLogIndex, log.lastIndex);
    reply(core, {
      type: "AppendEntriesResponse",
      from: core.id,
      to: message.from,
      term: core.term,
      prevLogIndex,
      success: false,
      matchIndex: 0,
      hint: log.findConflictByTerm(index, prevLogTerm),
    });
    return;
  }
  log.merge(entries);
  const matchIndex = prevLogIndex + entries.length;
  log.commitTo(Math.min(message.leaderCommit, matchIndex));
  acknowledge(core, { to: message.from, prevLogIndex, matchIndex });
}

/** Acknowledges entries to the leader of the term. Committed entries agree with its log too. */
export function acknowledge(core: Core, answer: NonNullable<Core["outbox"]["ack"]>): void {
  const matchIndex = Math.max(answer.matchIndex, core.log.commitIndex, core.outbox.ack?.matchIndex ?? 0);
  core.outbox.ack = { ...answer, matchIndex };
}
