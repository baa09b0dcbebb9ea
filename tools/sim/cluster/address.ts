/**
 * Names and addresses in the simulated cluster.
 */
import type { NodeId, Address } from "../../../raft/types.ts";

export const clusterId = "sim";
/** There is one cluster only. */
export const noMark = { founders: "", seed: "" };

export function idOf(at: number): NodeId {
  return `n${at + 1}`;
}

/** No process listens at this address: the simulated network goes by the ID. */
export function addressOf(id: NodeId): Address {
  return { id, peer: `${id}:1`, api: `http://${id}` };
}
