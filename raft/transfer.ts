/**
 * Leadership transfer: waits until the target has the whole log, accepting no proposals, then tells it to campaign at
 * once.
 *
 * That campaign skips PreVote, and voters abandon the leader for it (`force`). The transfer is given up after an
 * election timeout: the target may be cut off, and then no other node could accept proposals. Source: dissertation
 * 3.10.
 */

import { send, type Core } from "./core.ts";
import type { NodeId, TransferBegun } from "./types.ts";

/** See `Raft.transferTo`. */
export function transferTo(core: Core, to: NodeId): TransferBegun {
  if (core.role !== "leader") return { ok: false, reason: "not_leader" };
  if (to === core.id) {
    core.transfer = undefined;
    return { ok: false, reason: "self" };
  }
  const member = core.log.configurations.latest.configuration.members.find(({ id }) => id === to);
  if (member === undefined) return { ok: false, reason: "unknown" };
  if (!member.voter) return { ok: false, reason: "learner" };
  if (core.transfer?.to !== to) core.transfer = { to, atTick: core.tick };
  handOver(core, to);
  return { ok: true };
}

export function tickTransfer(core: Core): void {
  const { transfer, tick, options } = core;
  if (transfer !== undefined && tick - transfer.atTick >= options.electionTicks) core.transfer = undefined;
}

/** Called with each answer of `id`: the earlier call to campaign may have been lost. */
export function handOver(core: Core, id: NodeId): void {
  const progress = core.progress.get(id);
  if (core.transfer?.to !== id || progress === undefined || progress.lost) return;
  if (progress.matchIndex === core.log.lastIndex) callToCampaign(core, id);
}

export function callToCampaign(core: Core, to: NodeId): void {
  send(core, { type: "TimeoutNow", from: core.id, to, term: core.term });
}
