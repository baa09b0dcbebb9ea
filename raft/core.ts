/**
 * The state that the parts of the core share, and the outbox that every message leaves through.
 *
 * No decisions here. Roles change in roles.ts, votes are cast in election.ts, entries move in replication.ts.
 */

import { invariant } from "../protocol/frozen/invariant.ts";
import { RaftLog } from "./log.ts";
import type { Progress } from "./progress.ts";
import { quorumReached } from "./quorum.ts";
import type { Entry, Index, Message, NodeId, RaftOptions, ReadState, Ready, Role, Term } from "./types.ts";

export interface Core {
  readonly options: RaftOptions;
  readonly id: NodeId;
  readonly log: RaftLog;

  role: Role;
  term: Term;
  votedFor: NodeId | null;
  leader: NodeId | null;
  /** The term and vote on disk, as far as the host has confirmed it. */
  durable: { readonly term: Term; readonly votedFor: NodeId | null };

  /** Ticks since the start. */
  tick: number;
  /** Ticks since this node last heard a leader, granted a vote or began a campaign. */
  electionElapsed: number;
  electionTimeout: number;
  heartbeatElapsed: number;

  /** Candidate: the votes of this campaign. The own one is added when it is on disk. */
  readonly votes: Map<NodeId, boolean>;

  /** Leader: one record for each other member, learners included. */
  readonly progress: Map<NodeId, Progress>;
  /** Leader: index of the entry that opened the term. All entries from here on are of the current term. */
  termStart: Index;
  uncommittedBytes: number;
  /** Leader: there may be something to send to a follower: entries, a commit index or a question. */
  replicationDue: boolean;

  /** Leader: the voter that is to take over. No proposals are accepted until then. See transfer.ts. */
  transfer: { readonly to: NodeId; readonly atTick: number } | undefined;
  /** A snapshot is to be installed: this core does nothing more. */
  installing: boolean;

  readonly reads: Reads;
  outbox: Outbox;
  protocolErrors: number;
}

/** See reads.ts. */
export interface Reads {
  /**
   * Number of the last question of this node. It starts at a random number, so that an answer to an earlier run of the
   * node matches no question.
   */
  number: number;
  /** Unanswered questions of this host by number, oldest first. */
  readonly asked: Map<number, { readonly context: number; readonly atTick: number }>;
  lastContext: number;
  /** Leader: reads that arrived before an entry of this term was committed. */
  deferred: { readonly from: NodeId; readonly number: number }[];
  /** Leader: reads that wait until a quorum confirms `round`, in the order of the rounds. */
  waiting: { readonly from: NodeId; readonly number: number; readonly index: Index; readonly round: number }[];
  /** The last round that was sent. */
  round: number;
  roundDue: boolean;
}

export interface Outbox {
  messages: Message[];
  afterPersist: Message[];
  /** The answer to all AppendEntries of this turn. One is enough, since it acknowledges everything up to an index. */
  ack: { readonly to: NodeId; readonly prevLogIndex: Index; readonly matchIndex: Index } | undefined;
  reads: ReadState[];
  snapshotsTo: NodeId[];
  install: Ready["install"];
}

export const noData = new Uint8Array(0);

export function newCore(options: RaftOptions): Core {
  const { id, configuration, hardState, log, needsSnapshot = false } = options;
  const appliedIndex = needsSnapshot ? undefined : options.appliedIndex;
  const raftLog = new RaftLog(log, { commitIndex: hardState.commitIndex, appliedIndex, configuration });
  invariant(hardState.currentTerm >= raftLog.lastTerm, "the log is of a later term than the recorded one");
  return {
    options,
    id,
    log: raftLog,
    role: "follower",
    term: hardState.currentTerm,
    votedFor: hardState.votedFor,
    leader: null,
    durable: { term: hardState.currentTerm, votedFor: hardState.votedFor },
    tick: 0,
    electionElapsed: 0,
    electionTimeout: drawTimeout(options),
    heartbeatElapsed: 0,
    votes: new Map(),
    progress: new Map(),
    termStart: 0,
    uncommittedBytes: 0,
    replicationDue: false,
    transfer: undefined,
    installing: false,
    reads: {
      number: Math.floor(options.random() * 2 ** 32) * 2 ** 20,
      asked: new Map(),
      lastContext: 0,
      deferred: [],
      waiting: [],
      round: 0,
      roundDue: false,
    },
    outbox: newOutbox(),
    protocolErrors: 0,
  };
}

export function newOutbox(): Outbox {
  return { messages: [], afterPersist: [], ack: undefined, reads: [], snapshotsTo: [], install: undefined };
}

/** Uniform in [electionTicks, 2·electionTicks). */
export function drawTimeout({ electionTicks, random }: RaftOptions): number {
  return electionTicks + Math.floor(random() * electionTicks);
}

/** The members whose votes and copies count. */
export function votersNow(core: Core): readonly NodeId[] {
  return core.log.configurations.latest.voters;
}

/**
 * Leader: the largest value that a quorum of the configuration in force has reached.
 *
 * @param own the value of this node, which counts only if it is a voter
 */
export function reachedByQuorum(core: Core, own: number, of: (follower: Progress) => number): number {
  const reached = votersNow(core).map((id) => {
    if (id === core.id) return own;
    const follower = core.progress.get(id);
    return follower === undefined ? 0 : of(follower);
  });
  return quorumReached(reached);
}

/** The message may leave in parallel with the next write. */
export function send(core: Core, message: Message): void {
  core.outbox.messages.push(message);
}

/** The message leaves when everything decided so far is on disk. */
export function sendAfterPersist(core: Core, message: Message): void {
  core.outbox.afterPersist.push(message);
}

/** An answer names the current term, so it waits until that term is on disk. */
export function reply(core: Core, message: Message): void {
  if (core.durable.term === core.term) send(core, message);
  else sendAfterPersist(core, message);
}

export function opening(index: Index, term: Term): Entry {
  return { index, term, data: noData };
}
