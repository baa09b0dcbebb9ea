/**
 * The consensus core: messages, ticks and proposals go in, one {@link Ready} at a time comes out.
 *
 * Pure and synchronous: no I/O, no clock, no randomness of its own. {@link Ready} lists what the host has to do; the
 * invariants are in README.md. This file is the interface to the host. Source: Ongaro, Consensus: Bridging Theory and
 * Practice, chapters 3, 4, 5, 6.4, 9.6, 10.2.
 */

import { invariant } from "../protocol/frozen/invariant.ts";
import { newCore, newOutbox, send, sendAfterPersist, type Core } from "./core.ts";
import { campaign, countOwnVote, stopped, tickElection, tickQuorumCheck } from "./election.ts";
import { receive } from "./gate.ts";
import { sendHeartbeats } from "./heartbeat.ts";
import { changeMembers } from "./membership.ts";
import { becomeProbe } from "./progress.ts";
import { askRead, expireReads, openRound, startRound } from "./reads.ts";
import { advanceCommitIndex, replicate } from "./replication.ts";
import { onInstallSnapshot, snapshotFailed } from "./snapshot.ts";
import { statusOf } from "./status.ts";
import { tickTransfer, transferTo } from "./transfer.ts";
import type {
  Configuration,
  HardState,
  Index,
  InstallSnapshot,
  MemberChange,
  MemberChanged,
  Message,
  NodeId,
  Proposed,
  RaftOptions,
  RaftStatus,
  Ready,
  Role,
  Term,
  TransferBegun,
} from "./types.ts";

/** Limits the bytes of committed entries in one Ready, but not to less than one entry, so that a turn stays short. */
const committedBytesMax = 4 * 1024 * 1024;

export class Raft {
  readonly #core: Core;
  /** Taken by the host and not confirmed yet. */
  #inFlight: Ready | undefined;
  #writtenCommitIndex: Index;

  /** @throws InvariantError when log, hard state and applied index contradict each other: the node must not start */
  constructor(options: RaftOptions) {
    this.#core = newCore(options);
    this.#writtenCommitIndex = options.hardState.commitIndex;
  }

  get role(): Role {
    return this.#core.role;
  }

  get term(): Term {
    return this.#core.term;
  }

  get leader(): NodeId | null {
    return this.#core.leader;
  }

  get commitIndex(): Index {
    return this.#core.log.commitIndex;
  }

  /** The configuration in force: the last one in the log, committed or not. The same object until it changes. */
  get configuration(): Configuration {
    return this.#core.log.configurations.latest.configuration;
  }

  /** A snapshot is about to be installed: this core does nothing more, and the host has to replace it. */
  get installing(): boolean {
    return this.#core.installing;
  }

  /** Number of messages that were ignored because no correct member sends them. */
  get protocolErrors(): number {
    return this.#core.protocolErrors;
  }

  /** One unit of time has passed. */
  tick(): void {
    const core = this.#core;
    if (core.installing) return;
    core.tick += 1;
    if (core.role !== "leader") {
      expireReads(core);
      tickElection(core);
      return;
    }
    core.heartbeatElapsed += 1;
    if (core.heartbeatElapsed >= core.options.heartbeatTicks) {
      if (core.reads.roundDue) startRound(core);
      else sendHeartbeats(core, openRound(core));
    }
    tickTransfer(core);
    tickQuorumCheck(core);
  }

  /** @throws InvariantError when the message proves that the cluster is broken: the node must stop */
  step(message: Message | InstallSnapshot): void {
    if (this.#core.installing) return;
    if (message.type === "InstallSnapshot") onInstallSnapshot(this.#core, message);
    else receive(this.#core, message);
  }

  /**
   * Appends entries to the leader's log. Accepted entries may still be lost: they are decided when they come out as
   * committed.
   *
   * @param term refuses the proposal unless this node leads in exactly this term: for work that was decided under it
   */
  propose(data: readonly Uint8Array[], term?: Term): Proposed {
    const core = this.#core;
    if (core.role !== "leader" || core.options.needsSnapshot === true) return { ok: false, reason: "not_leader" };
    if (term !== undefined && term !== core.term) return { ok: false, reason: "stale_term" };
    if (core.transfer !== undefined) return { ok: false, reason: "transferring" };
    let bytes = 0;
    for (const one of data) bytes += one.length;
    const overloaded = core.uncommittedBytes + bytes > core.options.uncommittedBytesMax;
    if (overloaded && bytes > 0 && core.uncommittedBytes > 0) return { ok: false, reason: "overloaded" };
    const firstIndex = core.log.lastIndex + 1;
    core.uncommittedBytes += bytes;
    core.log.append(data.map((one, at) => ({ index: firstIndex + at, term: core.term, data: one })));
    core.replicationDue = true;
    return { ok: true, firstIndex, term: core.term };
  }

  /**
   * Changes the configuration by one member. It is in force at once, and decided when its entry comes out as committed.
   * A leader that removed itself continues until then, and hands over.
   *
   * @param term see {@link propose}
   */
  changeMembers(change: MemberChange, term?: Term): MemberChanged {
    return changeMembers(this.#core, change, term);
  }

  /**
   * Lets another voter take over: when it has the whole log, it is told to campaign at once. Until then proposals are
   * refused.
   *
   * The transfer is given up after an election timeout. A second call for another voter replaces the first; a call for
   * this node cancels it.
   */
  transferTo(id: NodeId): TransferBegun {
    return transferTo(this.#core, id);
  }

  /**
   * The transfer of a snapshot to a follower of `snapshotsTo` has ended, successfully or not. The follower is asked for
   * its log again.
   */
  snapshotFailed(id: NodeId): void {
    snapshotFailed(this.#core, id);
  }

  /** Recent messages to this member may be lost: sends it everything that it has not acknowledged. */
  unreachable(id: NodeId): void {
    const progress = this.#core.progress.get(id);
    if (progress?.mode === "replicate") becomeProbe(progress, progress.matchIndex + 1);
  }

  /**
   * The process of this member has ended. If it was the leader, an election begins soon instead of after a timeout.
   *
   * This is only a hint: if it is wrong, the nodes that still hear the leader prevent the election.
   */
  stopped(id: NodeId): void {
    if (!this.#core.installing) stopped(this.#core, id);
  }

  /** Asks for a linearizable read. The answer is a {@link ReadState} with this context. Contexts should increase. */
  readIndex(context: number): void {
    askRead(this.#core, context);
  }

  /**
   * Begins an election now instead of at the next timeout. Does nothing on a leader, a learner or a node that is no
   * member.
   */
  campaign(): void {
    if (!this.#core.installing) campaign(this.#core);
  }

  hasReady(): boolean {
    const { log, outbox, replicationDue, reads } = this.#core;
    if (this.#inFlight !== undefined) return false;
    return (
      replicationDue ||
      reads.roundDue ||
      log.hasUnwritten() ||
      log.hasCommitted() ||
      outbox.messages.length > 0 ||
      outbox.afterPersist.length > 0 ||
      outbox.ack !== undefined ||
      outbox.reads.length > 0 ||
      outbox.install !== undefined ||
      this.#voteChanged()
    );
  }

  /**
   * Call {@link persisted} before the next call.
   *
   * @param takesCommitted false while the host still applies entries that it took before: then `committed` is empty
   */
  takeReady(takesCommitted = true): Ready {
    invariant(this.#inFlight === undefined, "the last Ready was not confirmed yet");
    const core = this.#core;
    if (core.reads.roundDue) startRound(core);
    if (core.replicationDue) replicate(core);
    acknowledge(core);
    const { messages, afterPersist, reads, snapshotsTo, install } = core.outbox;
    core.outbox = newOutbox();
    const entries = core.log.takeUnwritten();
    const hardState = this.#takeHardState(entries.length > 0);
    const committed = takesCommitted ? core.log.takeCommitted(committedBytesMax) : [];
    this.#inFlight = {
      entries,
      messages,
      messagesAfterPersist: afterPersist,
      committed,
      reads,
      snapshotsTo,
      ...(hardState && { hardState }),
      ...(install && { install }),
    };
    return this.#inFlight;
  }

  /**
   * Messages that may leave while the last Ready is still being written: heartbeats, answers to them, and questions.
   * They acknowledge nothing of that Ready. The next Ready does not repeat them.
   */
  takeMessages(): readonly Message[] {
    const { outbox } = this.#core;
    const { messages } = outbox;
    outbox.messages = [];
    return messages;
  }

  /** Everything that `ready` asked to write is on disk. */
  persisted(ready: Ready): void {
    invariant(ready === this.#inFlight, "only the Ready that was taken last can be confirmed");
    const core = this.#core;
    this.#inFlight = undefined;
    core.log.written();
    if (ready.hardState !== undefined) {
      core.durable = { term: ready.hardState.currentTerm, votedFor: ready.hardState.votedFor };
      countOwnVote(core);
    }
    advanceCommitIndex(core);
  }

  status(): RaftStatus {
    return statusOf(this.#core);
  }

  #voteChanged(): boolean {
    const { durable, term, votedFor } = this.#core;
    return durable.term !== term || durable.votedFor !== votedFor;
  }

  /** The commit index is only a hint, so it is written along with other changes but never alone. */
  #takeHardState(writing: boolean): HardState | undefined {
    const { term, votedFor, log } = this.#core;
    if (!this.#voteChanged() && !(writing && log.commitIndex > this.#writtenCommitIndex)) return undefined;
    this.#writtenCommitIndex = log.commitIndex;
    return { currentTerm: term, votedFor, commitIndex: log.commitIndex };
  }
}

/** The acknowledgement of this turn leaves at once if all that it acknowledges is on disk. */
function acknowledge(core: Core): void {
  const { ack } = core.outbox;
  if (ack === undefined) return;
  const durable = ack.matchIndex <= core.log.durableIndex && core.durable.term === core.term;
  (durable ? send : sendAfterPersist)(core, {
    type: "AppendEntriesResponse",
    from: core.id,
    term: core.term,
    success: true,
    ...ack,
  });
}
