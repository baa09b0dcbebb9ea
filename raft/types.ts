/**
 * The types of the consensus core: what goes in (messages, proposals, ticks) and what comes out ({@link Ready}).
 *
 * Names are those of the Raft paper and dissertation. Time is counted in ticks. The core does not read the data of
 * entries.
 */

export type NodeId = string;
/** Starts at 1; 0 means "before everything". */
export type Term = number;
/** Starts at 1; 0 means "before everything". */
export type Index = number;

export interface Entry {
  readonly index: Index;
  readonly term: Term;
  /**
   * `configuration`: `data` is an encoded {@link Configuration}. Absent: the entry belongs to the host, or opens a
   * term.
   */
  readonly kind?: "configuration";
  /** Empty in the entry that opens a term. */
  readonly data: Uint8Array;
}

export interface Member {
  readonly id: NodeId;
  /** The votes and copies of a voter count. Another member is a learner: it gets all entries, but does not count. */
  readonly voter: boolean;
  /** Addresses, which the core does not read. */
  readonly peer: string;
  readonly api: string;
}

/**
 * The members of the cluster. In force from the moment its entry is in the log, committed or not, until it is
 * truncated.
 */
export interface Configuration {
  /** Empty: this node has not been told of any member yet. Otherwise there is at least one voter. */
  readonly members: readonly Member[];
  /** IDs of removed members, which can never be used again. */
  readonly removed: readonly NodeId[];
}

/** Must be on disk before any message that depends on it leaves. */
export interface HardState {
  readonly currentTerm: Term;
  readonly votedFor: NodeId | null;
  /** A hint: after a restart the node learns the commit index again. */
  readonly commitIndex: Index;
}

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** Tells a leader where the last common entry may be, so that it skips whole terms at once. */
export interface ConflictHint {
  readonly index: Index;
  readonly term: Term;
}

export type Message =
  /**
   * `preVote`: `term` is the one of the possible campaign. `force`: a leadership transfer, for which voters abandon the
   * leader.
   */
  | (Envelope & {
      readonly type: "RequestVote";
      readonly preVote: boolean;
      readonly force: boolean;
      readonly lastLogIndex: Index;
      readonly lastLogTerm: Term;
    })
  | (Envelope & { readonly type: "RequestVoteResponse"; readonly preVote: boolean; readonly granted: boolean })
  | (Envelope & {
      readonly type: "AppendEntries";
      readonly prevLogIndex: Index;
      readonly prevLogTerm: Term;
      readonly entries: readonly Entry[];
      readonly leaderCommit: Index;
    })
  | (Envelope & {
      readonly type: "AppendEntriesResponse";
      /** That of the request, to recognise late answers. */
      readonly prevLogIndex: Index;
      readonly success: boolean;
      /** On success: the last index that is known to match and is durable here. On rejection: 0. */
      readonly matchIndex: Index;
      readonly hint?: ConflictHint;
    })
  /** Has no entries, so it never waits behind large messages. `context` > 0 is the read round to confirm. */
  | (Envelope & {
      readonly type: "Heartbeat";
      readonly leaderCommit: Index;
      readonly context: number;
    })
  | (Envelope & { readonly type: "HeartbeatResponse"; readonly context: number })
  /** A follower asks the leader for a read index. `context` is the follower's own number. */
  | (Envelope & { readonly type: "ReadIndex"; readonly context: number })
  /** `index: 0`: refused, since this node does not lead. Ask again. */
  | (Envelope & { readonly type: "ReadIndexResponse"; readonly context: number; readonly index: Index })
  | (Envelope & { readonly type: "TimeoutNow" });

/**
 * A complete and verified snapshot of a leader is ready at this node. This message comes from the own host and never
 * over the network: `from` and `term` are those of the leader that offered the snapshot.
 */
export interface InstallSnapshot extends Envelope {
  readonly type: "InstallSnapshot";
  /** The last entry that the snapshot reflects. */
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** The configuration as of `lastIndex`. */
  readonly configuration: Configuration;
}

/** The read side of the durable log. Implemented by cluster/log/segment-log.ts, and by MemoryLog for tests. */
export interface LogReader {
  /** The first stored index; `lastIndex + 1` if the log is empty. */
  firstIndex(): Index;
  /** The last stored index; `firstIndex - 1` if the log is empty. */
  lastIndex(): Index;
  /** The term of an index in `[firstIndex - 1, lastIndex]`; otherwise undefined. Index 0 has term 0. */
  term(index: Index): Term | undefined;
  /**
   * Entries of `[from, to)` with at most `bytesMax` of data, but at least one. Throws if reading fails, which is fatal.
   */
  entries(from: Index, to: Index, bytesMax: number): Entry[];
}

/** The answer to `readIndex(context)`. */
export interface ReadState {
  readonly context: number;
  /** Serve the read when this index is applied. 0: refused, ask again. */
  readonly index: Index;
}

/**
 * What the host has to do, in this order: write `hardState` and `entries` in one synced batch; send `messages`, which
 * may leave in parallel with that write; send `messagesAfterPersist` when it is durable; then call `persisted(ready)`.
 * Apply `committed` in order, each entry exactly once.
 */
export interface Ready {
  readonly hardState?: HardState;
  readonly entries: readonly Entry[];
  readonly messages: readonly Message[];
  readonly messagesAfterPersist: readonly Message[];
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadState[];
  /**
   * Leader: followers that need entries which are cut off here. Each is named once, until `snapshotFailed` or its
   * recovery.
   */
  readonly snapshotsTo: readonly NodeId[];
  /**
   * Replaces the applied records by this snapshot. After writing this Ready, the host ends this core and starts a new
   * one on the snapshot. The log is kept if it holds entry `index` with `term`; otherwise it is reset to end there.
   */
  readonly install?: { readonly index: Index; readonly term: Term; readonly configuration: Configuration };
}

export interface RaftOptions {
  readonly id: NodeId;
  /**
   * The configuration as of `appliedIndex`, from the applied records, or the first one of a new cluster. Later ones are
   * read from the log.
   */
  readonly configuration: Configuration;
  /** Ticks without a leader before a campaign: drawn from [electionTicks, 2·electionTicks) each time. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  readonly log: LogReader;
  readonly hardState: HardState;
  /** Entries up to here were applied before the start and are not delivered again. */
  readonly appliedIndex: Index;
  /**
   * The applied records are lost, but the log is not. This node votes and appends, delivers no committed entries, and
   * takes the next snapshot that its log continues. It leads only if no other node can win, and hands over at once.
   *
   * `appliedIndex` is 0 then. `configuration` must be that of the start of the log or a later one: an older one could
   * elect the wrong leader. If it is not known, it has to be empty, and this node does not campaign.
   */
  readonly needsSnapshot?: boolean;
  /** Limits the entry bytes of one AppendEntries, which has at least one entry. */
  readonly appendBytesMax: number;
  /** AppendEntries in flight per follower in replicate mode. */
  readonly inflightMax: number;
  /** With this many entry bytes in flight to a follower, no more are sent. Absent: `inflightMax` full messages. */
  readonly inflightBytesMax?: number;
  /** Proposals are refused when this many entry bytes are proposed and not committed. */
  readonly uncommittedBytesMax: number;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
}

export type Proposed =
  | { readonly ok: true; readonly firstIndex: Index; readonly term: Term }
  | { readonly ok: false; readonly reason: "not_leader" | "stale_term" | "overloaded" | "transferring" };

/** Changes by one member at a time, so that the majorities before and after overlap (dissertation 4.1). */
export type MemberChange =
  /** Adds a learner. */
  | { readonly kind: "add"; readonly member: Omit<Member, "voter"> }
  /** Makes a learner a voter. It must have caught up. */
  | { readonly kind: "promote"; readonly id: NodeId }
  /** Changes the addresses of a member. */
  | { readonly kind: "move"; readonly member: Omit<Member, "voter"> }
  /** For good: the ID cannot be used again. */
  | { readonly kind: "remove"; readonly id: NodeId };

export type MemberChanged =
  | { readonly ok: true; readonly index: Index; readonly term: Term }
  | {
      readonly ok: false;
      /**
       * - `not_ready`: no entry of the leader's term is committed yet.
       * - `pending`: the previous change is not committed yet.
       * - `exists`: the member is there already, or is a voter already.
       * - `reused`: the ID belonged to a removed member.
       * - `behind`: the learner has not caught up or is silent.
       * - `full`: there is no room for another member or removed ID.
       */
      readonly reason:
        | "not_leader"
        | "stale_term"
        | "transferring"
        | "not_ready"
        | "pending"
        | "exists"
        | "unknown"
        | "reused"
        | "behind"
        | "last_voter"
        | "full";
    };

export type TransferBegun =
  { readonly ok: true } | { readonly ok: false; readonly reason: "not_leader" | "unknown" | "learner" | "self" };

/** A copy of the state for status pages, metrics and tests. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  readonly commitIndex: Index;
  /** Leader: its followers. Empty on other nodes. */
  readonly progress: Readonly<
    Record<
      NodeId,
      {
        readonly matchIndex: Index;
        readonly nextIndex: Index;
        /**
         * Whether it was heard within the last election timeout. `not_yet`: it has not answered this leader, whose term
         * is younger than that.
         */
        readonly heard: "yes" | "no" | "not_yet";
        /** `snapshot`: it needs entries that are cut off here. */
        readonly mode: "probe" | "replicate" | "snapshot";
        /**
         * It denied entries that it had acknowledged: raise an alarm. It gets no entries and does not count until it
         * has them again.
         */
        readonly lost: boolean;
      }
    >
  >;
  /** The configuration in force, committed or not. */
  readonly configuration: Configuration;
  /** Whether the configuration in force may not be committed yet. */
  readonly changing: boolean;
  /** Leader: the voter that is to take over. */
  readonly transferTo: NodeId | null;
}

export interface Address {
  readonly id: NodeId;
  /** `host:port` of the peer listener. */
  readonly peer: string;
  /** Base URL of the API, for status pages. */
  readonly api: string;
}
