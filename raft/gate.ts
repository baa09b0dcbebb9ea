/**
 * Checks each message before any other part sees it: its form, its sender, its term. Then passes it on.
 *
 * Source: dissertation 3.3, 4.2.3 (whose messages to ignore), 9.6.
 */

import { invariant, unreachable } from "../protocol/frozen/invariant.ts";
import { reply, type Core } from "./core.ts";
import { campaign, isSticky, onRequestVote, onRequestVoteResponse } from "./election.ts";
import { onHeartbeat } from "./heartbeat.ts";
import { isWellFormed } from "./message.ts";
import { onAppendEntries, onAppendEntriesResponse, onHeartbeatResponse } from "./replication.ts";
import { onReadIndex, onReadIndexResponse } from "./reads.ts";
import { becomeFollower } from "./roles.ts";
import type { Message, NodeId } from "./types.ts";

/** @throws InvariantError when the message proves that the cluster is broken (two leaders, a committed entry denied) */
export function receive(core: Core, message: Message): void {
  if (!isWellFormed(message, core.id)) {
    core.protocolErrors += 1;
    return;
  }
  if (!isHeard(core, message)) return;
  if (message.term < core.term) {
    answerStale(core, message);
    return;
  }
  if (!enterTermOf(core, message)) return;
  if (isFromLeader(message)) followLeader(core, message.from);
  dispatch(core, message);
}

/**
 * Whether a message from this sender is processed at all.
 *
 * Leaders and candidates always are: they may belong to a configuration that has not arrived here yet, or that does not
 * include this node. Their terms and logs decide. Questions and answers concern members only; from any other node they
 * are late messages of a removed member and must not change the term.
 */
function isHeard(core: Core, message: Message): boolean {
  return (
    isFromLeader(message) ||
    message.type === "RequestVote" ||
    message.from === core.leader ||
    isMember(core, message.from)
  );
}

function isMember({ log }: Core, from: NodeId): boolean {
  return log.configurations.latest.configuration.members.some(({ id }) => id === from);
}

/**
 * Tells a leader or candidate of an earlier term the current one. Without this answer PreVote and the quorum check
 * could keep it in its old term for ever.
 */
function answerStale(core: Core, message: Message): void {
  if (message.type === "RequestVote") {
    onRequestVote(core, message);
    return;
  }
  if (!isFromLeader(message) || !(core.options.preVote || core.options.checkQuorum)) return;
  reply(core, {
    type: "AppendEntriesResponse",
    from: core.id,
    to: message.from,
    term: core.term,
    prevLogIndex: 0,
    success: false,
    matchIndex: 0,
  });
}

/** Adopts a later term. @returns false if the message is to be ignored */
function enterTermOf(core: Core, message: Message): boolean {
  if (message.term === core.term) return true;
  const { type, term } = message;
  if (type === "RequestVote") {
    // A forced vote request may arrive after its sender was removed. It must not depose the leader then.
    if (isSticky(core) && !(message.force && isMember(core, message.from))) return false;
    if (!message.preVote) becomeFollower(core, term, null, "keep");
  } else if (type !== "RequestVoteResponse" || !message.preVote || !message.granted) {
    // A granted PreVote names the term of the next election, which has not begun: it is not adopted.
    becomeFollower(core, term, isFromLeader(message) ? message.from : null);
  }
  return true;
}

/** Whether only the leader of a term sends such messages. */
function isFromLeader(message: Message): boolean {
  return message.type === "AppendEntries" || message.type === "Heartbeat" || message.type === "TimeoutNow";
}

function followLeader(core: Core, leader: NodeId): void {
  invariant(core.leader === null || core.leader === leader, `two leaders in term ${core.term}`);
  if (core.role !== "follower" || core.leader === null) becomeFollower(core, core.term, leader);
  core.electionElapsed = 0;
}

function dispatch(core: Core, message: Message): void {
  switch (message.type) {
    case "RequestVote":
      return onRequestVote(core, message);
    case "RequestVoteResponse":
      return onRequestVoteResponse(core, message);
    case "AppendEntries":
      return onAppendEntries(core, message);
    case "AppendEntriesResponse":
      return onAppendEntriesResponse(core, message);
    case "Heartbeat":
      return onHeartbeat(core, message);
    case "HeartbeatResponse":
      return onHeartbeatResponse(core, message);
    case "ReadIndex":
      return onReadIndex(core, message);
    case "ReadIndexResponse":
      return onReadIndexResponse(core, message);
    case "TimeoutNow":
      return campaign(core, true);
    default:
      return unreachable(message);
  }
}
