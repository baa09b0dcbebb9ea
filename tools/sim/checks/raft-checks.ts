/**
 * Checks the safety properties of Raft (figure 3.2 of Ongaro's dissertation), and what LogCabin, etcd and openraft also
 * check, after every event of a node. It looks only at what has changed.
 *
 * The simulator uses these checks, and so do the tests of the Raft core (test/raft/invariants.ts).
 */
import { votersOf } from "../../../raft/configuration.ts";
import type { Raft } from "../../../raft/raft.ts";
import type { Entry, HardState, Index, Message, NodeId, Role, Term } from "../../../raft/types.ts";
import { equalBytes } from "./equal.ts";
import { MemberChecks } from "./member-checks.ts";
import { check, Violation } from "./violation.ts";
import { VoteChecks } from "./vote-checks.ts";
import type { Watched, WatchedDisk } from "./watched.ts";

interface Seen {
  role: Role;
  term: Term;
  commitIndex: Index;
  appliedIndex: Index;
  readonly durableTerm: Term;
  readonly wipes: number;
}

interface Batch {
  readonly hardState?: HardState;
  readonly entries: readonly Entry[];
}

export class RaftChecks {
  readonly #nodes: readonly Watched[];
  readonly #onCommitted: (entry: Entry) => void;
  readonly #seen = new Map<NodeId, Seen>();
  readonly #leaders = new Map<Term, NodeId>();
  readonly #votes = new VoteChecks();
  readonly #members = new MemberChecks();
  /** Each entry that ever existed, by index and term, with the term of the entry before. */
  readonly #entries = new Map<number, { readonly before: Term; readonly data: Uint8Array }>();
  /** The committed entries by index. There is no entry 0. */
  readonly committed: (Entry | undefined)[] = [undefined];
  /** The term in which each of them became committed. */
  readonly #committedIn: Term[] = [0];

  /** @param onCommitted called once for each entry, in order, when it is first known to be committed */
  constructor(nodes: readonly Watched[], onCommitted: (entry: Entry) => void = () => undefined) {
    this.#nodes = nodes;
    this.#onCommitted = onCommitted;
  }

  get leaders(): number {
    return this.#leaders.size;
  }

  started(node: Watched): void {
    const { raft, disk } = node;
    if (raft === undefined) return;
    const { log, mark } = disk;
    const last = this.#seen.get(node.id);
    // A node whose disk was emptied has lost its term and votes.
    const before = last?.wipes === disk.wipes ? last : undefined;
    const { role, term, commitIndex } = raft;
    check(term >= (before?.durableTerm ?? 0), "monotone term", `${node.id} restarts in ${term}`);
    const isCovered = !disk.lacksRecords || disk.isSpoiled;
    check(isCovered, "purged <= snapshot", `${node.id} ${log.firstIndex() - 1} > ${mark.index}`);
    check(mark.index <= commitIndex, "applied <= commit", `${node.id} ${mark.index} > ${commitIndex}`);
    if (last === undefined)
      this.#register(log.entries(log.firstIndex(), Infinity, Infinity), log.term(log.firstIndex() - 1) ?? 0);
    this.#members.started(node, raft);
    this.#seen.set(node.id, {
      role,
      term,
      commitIndex,
      appliedIndex: mark.index,
      durableTerm: disk.hardState.currentTerm,
      wipes: disk.wipes,
    });
  }

  /** No voter may connect to a node whose disk was emptied, because that has lost its votes and acknowledgements. */
  connected(a: Watched, b: Watched): void {
    const [wiped, other] = a.disk.wipes > 0 ? [a, b] : [b, a];
    if (wiped.disk.wipes === 0 || other.disk.wipes > 0 || other.raft === undefined) return;
    if (votersOf(other.raft.configuration).includes(other.id))
      throw new Violation("emptied nodes are refused", `${other.id} accepts ${wiped.id}`);
  }

  /** Called after each event that may have changed the node. */
  stepped(node: Watched): void {
    const { raft } = node;
    const seen = this.#seen.get(node.id);
    if (raft === undefined || seen === undefined) return;
    const { role, term, commitIndex } = raft;
    if (term !== seen.term) check(term > seen.term, "monotone term", `${node.id} goes from ${seen.term} to ${term}`);
    if (role !== seen.role && role !== "follower") this.#members.campaigns(node);
    if (role === "leader" && (seen.role !== "leader" || seen.term !== term)) this.#elected(node, raft);
    if (commitIndex !== seen.commitIndex) {
      check(commitIndex > seen.commitIndex, "monotone commit", `${node.id}: ${seen.commitIndex} to ${commitIndex}`);
      this.commitTo(node, commitIndex);
      if (role === "leader") this.#members.leads(node, raft);
      const ownTerm = this.committed[commitIndex]?.term;
      if (role === "leader" && seen.role === "leader" && term === seen.term)
        check(ownTerm === term, "own-term commit", `${node.id} in ${term} counts for ${commitIndex} of ${ownTerm}`);
    }
    seen.role = role;
    seen.term = term;
    seen.commitIndex = commitIndex;
  }

  /** Called before a batch is written. Checks LeaderAppendOnly, LogMatching, and that no committed entry is overwritten. */
  appending(node: Watched, { entries, hardState }: Batch): void {
    const { disk, raft } = node;
    const { log } = disk;
    if (hardState !== undefined) {
      const { currentTerm, votedFor } = hardState;
      const before = disk.hardState;
      check(currentTerm >= before.currentTerm, "monotone term", `${node.id} writes term ${currentTerm}`);
      if (currentTerm === before.currentTerm && before.votedFor !== null && votedFor !== before.votedFor)
        throw new Violation("one vote per term", `${node.id} takes back its vote of term ${currentTerm}`);
    }
    const first = entries[0];
    if (first === undefined) return;
    const last = log.lastIndex();
    if (raft?.role === "leader" && first.index <= last && log.term(first.index) !== first.term)
      throw new Violation("LeaderAppendOnly", `${node.id} replaces ${first.index} of ${last}`);
    this.#register(entries, log.term(first.index - 1) ?? -1);
    const known = raft?.commitIndex ?? 0;
    const knownTerm = entries[known - first.index]?.term ?? log.term(known);
    this.#members.appending(node, entries, {
      committed: this.committed.length - 1,
      isOwnTerm: knownTerm === raft?.term,
    });
    const by = entries.find(({ index, term }) => log.term(index) !== term)?.term ?? 0;
    for (let index = first.index; index <= Math.min(last, this.committed.length - 1); index += 1) {
      const kept = this.committed[index]?.term;
      if (log.term(index) !== kept || entries[index - first.index]?.term === kept) continue;
      // The leader of an earlier term may not have this entry. Then the entry was committed without this copy.
      if (by < (this.#committedIn[index] ?? 0)) continue;
      throw new Violation("committed entries stay", `${node.id} overwrites ${index}`);
    }
  }

  /** A vote or acknowledgement may be sent only when it is on the disk of the sender. */
  sent(node: Watched, message: Message): void {
    const { id, disk } = node;
    if (disk.wipes > 0) return;
    const { currentTerm, votedFor } = disk.hardState;
    const { term, to } = message;
    if (message.type === "AppendEntries") {
      if (message.entries.length > 0) this.#register(message.entries, message.prevLogTerm);
    } else if (message.type === "RequestVoteResponse" && message.granted && !message.preVote) {
      const kept = currentTerm === term && votedFor === to;
      check(kept, "sent is durable", `${id} votes for ${to} in ${term}, on disk: ${votedFor}`);
      this.#votes.granted(node, to, term);
    } else if (message.type === "RequestVote" && !message.preVote) {
      const kept = currentTerm === term && votedFor === id;
      check(kept, "sent is durable", `${id} campaigns in ${term}, on disk: ${currentTerm}`);
      this.#votes.campaigned(node, message);
    } else if (message.type === "AppendEntriesResponse" && message.success) {
      check(currentTerm >= term, "sent is durable", `${id} responds in ${term}, on disk: ${currentTerm}`);
      this.#acknowledged(node, message);
    } else if (message.type === "TimeoutNow") {
      check(this.#leaders.get(term) === id, "only leaders hand over", `${id} tells ${to} to campaign in ${term}`);
    }
  }

  #acknowledged({ id, disk }: Watched, message: Extract<Message, { type: "AppendEntriesResponse" }>): void {
    const { matchIndex, term, to } = message;
    const last = disk.log.lastIndex();
    check(last >= matchIndex, "sent is durable", `${id} has ${last}, tells ${matchIndex}`);
    const leader = this.#nodes.find((node) => node.id === to);
    if (leader?.raft?.role !== "leader" || leader.raft.term !== term) return;
    const own = disk.log.term(matchIndex);
    const theirs = leader.disk.log.term(matchIndex);
    const isSame = own === undefined || theirs === undefined || own === theirs;
    check(isSame, "acknowledged is the same", `${id} has ${matchIndex} of ${own}, its leader of ${theirs}`);
  }

  /** Called before the node processes the message. */
  delivered(node: Watched, message: Message): void {
    if (message.type === "RequestVote" && !message.preVote) this.#votes.asked(node, message);
  }

  /** Called before an entry is applied: StateMachineSafety. */
  applying(node: Watched, index: Index, term: Term): void {
    const seen = this.#seen.get(node.id);
    const { raft, disk } = node;
    if (seen === undefined || raft === undefined) return;
    if (index >= this.committed.length) this.commitTo(node, raft.commitIndex);
    const kept = this.committed[index];
    check(kept?.term === term, "StateMachineSafety", `${node.id} applies ${index} of ${term}, not of ${kept?.term}`);
    check(index === seen.appliedIndex + 1, "applied in order", `${node.id}: ${index} after ${seen.appliedIndex}`);
    const isDurable = disk.log.term(index) === term || index < disk.log.firstIndex();
    check(isDurable, "applied is durable here", `${node.id}: ${index}`);
    seen.appliedIndex = index;
  }

  /** The node knows that all entries up to `index` are committed. */
  commitTo(node: Watched, index: Index): void {
    while (this.committed.length <= index) {
      const next = this.committed.length;
      const term = this.#quorumTerm(node, next);
      const entry = this.#nodes.map(({ disk }) => disk.log.entry(next)).find((one) => one?.term === term);
      if (entry === undefined) throw new Violation("committed is on a durable quorum", `${node.id}: ${next}`);
      this.committed.push(entry);
      this.#committedIn.push(node.raft?.term ?? 0);
      this.#onCommitted(entry);
    }
  }

  /** The term that entry `index` has on a quorum of disks. */
  #quorumTerm({ raft }: Watched, index: Index): Term | undefined {
    if (raft === undefined) return undefined;
    const voters = votersOf(raft.configuration);
    const copies = new Map<Term, number>();
    for (const { id, disk } of this.#nodes) {
      const term = voters.includes(id) ? copyOn(disk, index)?.term : undefined;
      if (term !== undefined) copies.set(term, (copies.get(term) ?? 0) + 1);
    }
    for (const [term, count] of copies) if (2 * count > voters.length) return term;
    return undefined;
  }

  #elected({ id, disk }: Watched, raft: Raft): void {
    const { term, configuration } = raft;
    const known = this.#leaders.get(term) ?? id;
    check(known === id, "ElectionSafety", `${known} and ${id} lead in ${term}`);
    this.#leaders.set(term, id);
    check(disk.hardState.votedFor === id, "a leader voted for itself", `${id} in ${term}`);
    const followers = Object.keys(raft.status().progress).sort().join();
    const others = configuration.members.flatMap((member) => (member.id === id ? [] : [member.id])).sort();
    check(followers === others.join(), "a leader follows all members", `${id} follows ${followers}`);
    for (let index = disk.log.firstIndex(); index < this.committed.length; index += 1) {
      // This leader may have got its votes before the entry was committed.
      if ((this.#committedIn[index] ?? 0) >= term) continue;
      const own = disk.log.term(index);
      const kept = this.committed[index]?.term;
      check(own === kept, "LeaderCompleteness", `${id} leads in ${term} without ${index} of ${kept}`);
    }
  }

  #register(entries: readonly Entry[], before: Term): void {
    let previous = before;
    for (const { index, term, data } of entries) {
      const key = index * 2 ** 20 + term;
      const known = this.#entries.get(key);
      if (known === undefined) this.#entries.set(key, { before: previous, data });
      else if (known.before !== previous || !equalBytes(known.data, data))
        throw new Violation("LogMatching", `entry ${index} of term ${term} is not the same everywhere`);
      previous = term;
    }
  }
}

/** A copy on a disk that was emptied later counts too, because the node had acknowledged it. */
function copyOn({ log, wiped }: WatchedDisk, index: Index): Entry | undefined {
  return log.entry(index) ?? wiped.entry(index);
}
