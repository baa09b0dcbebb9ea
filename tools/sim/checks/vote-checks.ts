/**
 * Checks that a node has one vote per term, and does not vote for a candidate whose log is behind its own.
 */
import type { Message, NodeId, Term } from "../../../raft/types.ts";
import type { Watched } from "./watched.ts";
import { check, Violation } from "./violation.ts";

type RequestVote = Extract<Message, { type: "RequestVote" }>;

export class VoteChecks {
  /** `node term` → the node it voted for. */
  readonly #votes = new Map<string, NodeId>();
  /** `node term candidate` → the comparison of the logs at each request. */
  readonly #asked = new Map<string, { readonly isUpToDate: boolean; readonly logs: string }[]>();

  /** Called before the voter processes the request, because its log may be longer when it sends the response. */
  asked(voter: Watched, { from, term, lastLogIndex, lastLogTerm }: RequestVote): void {
    if (voter.raft === undefined) return;
    const { lastIndex, lastTerm } = voter.raft.status();
    const isUpToDate = lastLogTerm > lastTerm || (lastLogTerm === lastTerm && lastLogIndex >= lastIndex);
    const logs = `with ${lastIndex}/${lastTerm} votes for ${from} with ${lastLogIndex}/${lastLogTerm}`;
    const key = `${voter.id} ${term} ${from}`;
    this.#asked.set(key, [...(this.#asked.get(key) ?? []), { isUpToDate, logs }]);
  }

  /** A candidate votes for itself, and the last entry that it names must be on its disk while it can still win. */
  campaigned({ id, disk, raft }: Watched, { term, lastLogIndex, lastLogTerm }: RequestVote): void {
    this.#voted(id, term, id);
    // Another leader of this term may have truncated the log while the vote was being written.
    if (raft?.role !== "candidate" || raft.term !== term) return;
    const onDisk = disk.log.term(lastLogIndex);
    const isTrue = onDisk === undefined ? lastLogIndex < disk.log.firstIndex() : onDisk === lastLogTerm;
    check(isTrue, "sent is durable", `${id} campaigns with ${lastLogIndex}/${lastLogTerm}, on disk: ${onDisk}`);
  }

  /** MoreUpToDate: a voter refuses a candidate whose log is behind its own. */
  granted({ id }: Watched, to: NodeId, term: Term): void {
    const asked = this.#asked.get(`${id} ${term} ${to}`);
    if (asked === undefined) throw new Violation("MoreUpToDate", `${id} was not asked to vote for ${to} in ${term}`);
    const isUpToDate = asked.some((one) => one.isUpToDate);
    check(isUpToDate, "MoreUpToDate", `${id} ${asked[0]?.logs}`);
    this.#voted(id, term, to);
  }

  #voted(id: NodeId, term: Term, candidate: NodeId): void {
    const key = `${id} ${term}`;
    const before = this.#votes.get(key) ?? candidate;
    check(before === candidate, "one vote per term", `${id} votes for ${before} and ${candidate} in ${term}`);
    this.#votes.set(key, candidate);
  }
}
