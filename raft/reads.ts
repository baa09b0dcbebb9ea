/**
 * ReadIndex: linearizable reads without a log entry.
 *
 * A read gets the commit index of the moment at which it is asked. It may be served when a quorum has confirmed that
 * this node was still the leader then, by answering heartbeats that were sent later. These rounds are numbered: a
 * confirmed round confirms all earlier ones too, but no read that was asked after it was sent. Source: dissertation
 * 6.4.
 *
 * The question of a follower confirms the leader as well ({@link isQuorumWith}): in a cluster of three it needs no
 * round.
 */

import { reachedByQuorum, send, votersNow, type Core } from "./core.ts";
import { sendHeartbeats } from "./heartbeat.ts";
import { quorumSize } from "./quorum.ts";
import type { Index, Message, NodeId } from "./types.ts";

/** Asks for a read index. If the same context is asked twice, only the later question is answered. */
export function askRead(core: Core, context: number): void {
  const { reads } = core;
  if (core.leader === null) {
    core.outbox.reads.push({ context, index: 0 });
    return;
  }
  if (context <= reads.lastContext) forget(core, context);
  reads.lastContext = Math.max(reads.lastContext, context);
  reads.number += 1;
  reads.asked.set(reads.number, { context, atTick: core.tick });
  if (core.role === "leader") enqueue(core, core.id, reads.number);
  else send(core, { type: "ReadIndex", from: core.id, to: core.leader, term: core.term, context: reads.number });
}

export function onReadIndex(core: Core, { from, context }: Extract<Message, { type: "ReadIndex" }>): void {
  if (core.role === "leader") enqueue(core, from, context);
  else answer(core, { from, number: context, index: 0 });
}

export function onReadIndexResponse(core: Core, message: Extract<Message, { type: "ReadIndexResponse" }>): void {
  if (message.from === core.leader) answer(core, { from: core.id, number: message.context, index: message.index });
}

/** An entry of this term is committed, so the commit index includes all that earlier leaders committed. */
export function releaseDeferred(core: Core): void {
  const { deferred } = core.reads;
  core.reads.deferred = [];
  for (const { from, number } of deferred) enqueue(core, from, number);
}

/** Starts one round for all reads that were queued since the last one. */
export function startRound(core: Core): void {
  core.reads.roundDue = false;
  core.reads.round += 1;
  sendHeartbeats(core, core.reads.round);
  releaseConfirmed(core);
}

/** The round that a periodic heartbeat repeats, in case its messages were lost; 0 when no read waits. */
export function openRound(core: Core): number {
  return core.reads.waiting.length > 0 ? core.reads.round : 0;
}

/** Serves the reads that a quorum has confirmed. In a cluster of one, this node is the quorum. */
export function releaseConfirmed(core: Core): void {
  const { reads } = core;
  if (reads.waiting.length === 0) return;
  const confirmed = reachedByQuorum(core, reads.round, ({ confirmedRound }) => confirmedRound);
  let released = 0;
  for (const read of reads.waiting) {
    if (read.round > confirmed) break;
    answer(core, read);
    released += 1;
  }
  if (released > 0) reads.waiting = reads.waiting.slice(released);
}

/** The leader has changed: refuses all questions of this host and empties the queues. */
export function abandonReads(core: Core): void {
  const { reads } = core;
  for (const { context } of reads.asked.values()) core.outbox.reads.push({ context, index: 0 });
  reads.asked.clear();
  reads.deferred = [];
  reads.waiting = [];
  reads.roundDue = false;
}

/** Follower: refuses questions whose answer must have been lost. */
export function expireReads(core: Core): void {
  for (const [number, { context, atTick }] of core.reads.asked) {
    if (core.tick - atTick < 2 * core.options.electionTicks) break;
    core.reads.asked.delete(number);
    core.outbox.reads.push({ context, index: 0 });
  }
}

function enqueue(core: Core, from: NodeId, number: number): void {
  const { reads, log } = core;
  if (log.commitIndex < core.termStart) {
    reads.deferred.push({ from, number });
  } else if (isQuorumWith(core, from)) {
    answer(core, { from, number, index: log.commitIndex });
  } else {
    reads.waiting.push({ from, number, index: log.commitIndex, round: reads.round + 1 });
    reads.roundDue = true;
  }
}

/**
 * Whether this node and the sender of the question are a quorum.
 *
 * The sender asked in this term, so it had not voted in a later one when the read began, and neither had this node.
 * Every other quorum contains one of the two. So no other leader had been elected by then.
 */
function isQuorumWith(core: Core, from: NodeId): boolean {
  const voters = votersNow(core);
  const confirming = voters.filter((id) => id === core.id || id === from).length;
  return confirming >= quorumSize(voters.length);
}

function answer(core: Core, { from, number, index }: { from: NodeId; number: number; index: Index }): void {
  if (from !== core.id) {
    send(core, { type: "ReadIndexResponse", from: core.id, to: from, term: core.term, context: number, index });
    return;
  }
  const asked = core.reads.asked.get(number);
  if (asked === undefined) return;
  core.reads.asked.delete(number);
  core.outbox.reads.push({ context: asked.context, index });
}

function forget(core: Core, context: number): void {
  for (const [number, asked] of core.reads.asked) {
    if (asked.context === context) core.reads.asked.delete(number);
  }
}
