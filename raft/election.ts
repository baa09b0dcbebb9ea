/**
 * Elections: the timeout, PreVote, RequestVote on both sides, and the check that a leader still has a quorum.
 *
 * Source: dissertation 3.4, 3.6.1, 6.2 (quorum check), 9.6 (PreVote), 4.2.3 (a live leader is not disturbed).
 */

import { reachedByQuorum, reply, send, sendAfterPersist, votersNow, type Core } from "./core.ts";
import { voteResult } from "./quorum.ts";
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from "./roles.ts";
import type { Message, NodeId } from "./types.ts";

type RequestVote = Extract<Message, { type: "RequestVote" }>;
type RequestVoteResponse = Extract<Message, { type: "RequestVoteResponse" }>;

export function tickElection(core: Core): void {
  core.electionElapsed += 1;
  if (core.electionElapsed >= core.electionTimeout) campaign(core);
}

/**
 * A leader that has not heard from a majority for an election timeout steps down, so that its clients look elsewhere.
 */
export function tickQuorumCheck(core: Core): void {
  if (!core.options.checkQuorum) return;
  const heard = reachedByQuorum(core, core.tick, ({ heardAt }) => heardAt);
  if (core.tick - heard >= core.options.electionTicks) becomeFollower(core, core.term, null);
}

/**
 * Begins an election. Does nothing on a leader, and on a node that may not lead.
 *
 * @param force the leader asked for it: there is no PreVote, and voters abandon that leader
 */
export function campaign(core: Core, force = false): void {
  if (core.role === "leader" || !mayLead(core)) return;
  if (core.options.preVote && !force) {
    becomePreCandidate(core);
    hastenNextRound(core);
    requestVotes(core, { preVote: true, force });
    core.votes.set(core.id, true);
    decide(core);
  } else {
    startElection(core, force);
  }
}

/**
 * Voters may lead. So may a node whose removal is in its log and not known to be committed: if no other node has that
 * entry, no other node can win (dissertation 4.2.2, figure 4.6). Its own vote does not count.
 */
function mayLead({ id, log }: Core): boolean {
  const { latest, before } = log.configurations;
  return latest.voters.includes(id) || (before?.voters.includes(id) ?? false);
}

/** The own vote counts when it is on disk: see {@link countOwnVote}. */
function startElection(core: Core, force: boolean): void {
  becomeCandidate(core);
  requestVotes(core, { preVote: false, force });
}

function requestVotes(core: Core, { preVote, force }: { preVote: boolean; force: boolean }): void {
  const { lastIndex, lastTerm } = core.log;
  for (const to of votersNow(core)) {
    if (to === core.id) continue;
    const request: RequestVote = {
      type: "RequestVote",
      from: core.id,
      to,
      term: preVote ? core.term + 1 : core.term,
      preVote,
      force,
      lastLogIndex: lastIndex,
      lastLogTerm: lastTerm,
    };
    if (preVote) send(core, request);
    else sendAfterPersist(core, request);
  }
}

/**
 * Whether to ignore candidates because the leader is alive: a node that was cut off must not depose it when it returns.
 */
export function isSticky(core: Core): boolean {
  if (!core.options.checkQuorum || core.leader === null) return false;
  return core.role === "leader" || core.electionElapsed < core.options.electionTicks;
}

/**
 * A request for a vote has been checked to be of the current term; a PreVote may be of any term. A learner votes too, and
 * so does a node outside its own configuration: the candidate knows whose votes count.
 */
export function onRequestVote(core: Core, message: RequestVote): void {
  const { from, preVote } = message;
  const free =
    core.votedFor === from || (core.votedFor === null && core.leader === null) || (preVote && message.term > core.term);
  const granted = free && message.term >= core.term && core.log.isUpToDate(message.lastLogIndex, message.lastLogTerm);
  const term = granted ? message.term : core.term;
  const response: RequestVoteResponse = {
    type: "RequestVoteResponse",
    from: core.id,
    to: from,
    term,
    preVote,
    granted,
  };
  if (!granted || preVote) {
    reply(core, response);
    const isSplit = core.role === "candidate" && !preVote && message.term === core.term;
    // A PreVote request shows that its sender has lost the leader, and this node will soon. It campaigns early only if
    // its own log is better.
    if (isSplit || (preVote && free && !granted)) hastenNextRound(core);
    return;
  }
  core.electionElapsed = 0;
  core.votedFor = from;
  sendAfterPersist(core, response);
}

/**
 * Shortens the wait for the next election round to about a quarter of a timeout, at a random moment.
 *
 * Used when no leader is known and a whole timeout would only prolong the outage: after a probably split vote, a
 * PreVote to nodes that still followed the old leader, a candidate that lacks entries, or the end of the leader's
 * process.
 */
function hastenNextRound(core: Core): void {
  const { electionTicks, random } = core.options;
  const soon = core.electionElapsed + 2 + Math.floor((random() * electionTicks) / 4);
  core.electionTimeout = Math.min(core.electionTimeout, soon);
}

/** The host knows that the process of node `id` has ended. If it was the leader, an election begins soon. */
export function stopped(core: Core, id: NodeId): void {
  if (core.leader !== id || core.role === "leader") return;
  becomeFollower(core, core.term, null);
  hastenNextRound(core);
}

/** A granted PreVote names the term that was asked for; every other answer names the current term. */
export function onRequestVoteResponse(core: Core, { from, term, preVote, granted }: RequestVoteResponse): void {
  if (core.role !== (preVote ? "preCandidate" : "candidate")) return;
  if (preVote && granted && term !== core.term + 1) return;
  if (!core.votes.has(from)) core.votes.set(from, granted);
  decide(core);
}

/** Called when the term and the vote are on disk. */
export function countOwnVote(core: Core): void {
  if (core.role !== "candidate" || core.durable.term !== core.term || core.durable.votedFor !== core.id) return;
  core.votes.set(core.id, true);
  decide(core);
}

function decide(core: Core): void {
  const result = voteResult(votersNow(core), core.votes);
  if (result === "lost") becomeFollower(core, core.term, null);
  if (result !== "won") return;
  if (core.role === "preCandidate") startElection(core, false);
  else if (core.votes.has(core.id)) becomeLeader(core);
}
