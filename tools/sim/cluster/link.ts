/**
 * One connection of the simulated network: one lane from one node to another.
 */
import type { ConnectionRule } from "../../../cluster/peers/connection-rule.ts";
import type { NodeId } from "../../../raft/types.ts";
import type { Frame, PeersHandler } from "../../../cluster/links.ts";

/** The view of a node that the network needs. */
export interface Host {
  readonly id: NodeId;
  /** Position in the list of all nodes. */
  readonly number: number;
  /** Number of the running process; undefined while the node is down. */
  readonly life: number | undefined;
  readonly handler: PeersHandler | undefined;
  /** Decides who may connect; undefined while the node is down. */
  readonly rule: ConnectionRule | undefined;
  /** ID of its data directory. */
  readonly instance: string;
  /** Calls `run` in the process as soon as that is not paused, or never if it has ended. */
  enter(life: number, run: () => void): void;
}

export type Lane = "control" | "bulk";

export interface Link {
  readonly number: number;
  readonly from: Host;
  readonly to: Host;
  readonly lane: Lane;
  up: boolean;
  /** Grows each time the connection breaks. Frames of an earlier generation are lost. */
  generation: number;
  /** The process that accepted the connection. */
  toLife: number | undefined;
  dialing: boolean;
  dials: number;
  sent: number;
  underWay: number;
  /** Arrival time of the last frame. The next one must not arrive earlier. */
  lastAtMs: number;
  cloggedUntilMs: number;
  /** Frames that wait for a cut to heal. */
  held: { readonly frame: Frame; readonly generation: number }[];
}

export function newLink(number: number, from: Host, to: Host, lane: Lane): Link {
  return {
    number,
    from,
    to,
    lane,
    up: false,
    generation: 0,
    toLife: undefined,
    dialing: false,
    dials: 0,
    sent: 0,
    underWay: 0,
    lastAtMs: 0,
    cloggedUntilMs: 0,
    held: [],
  };
}

/** The same rule as in cluster/peers/mesh.ts. */
export function laneOf(frame: Frame): Lane {
  if (frame.kind === "forward") return "bulk";
  return frame.kind === "raft" && frame.message.type === "AppendEntries" && frame.message.entries.length > 0
    ? "bulk"
    : "control";
}

/** Copies bytes that a node may still change, so that nodes do not share them. */
export function copyOf(frame: Frame): Frame {
  if (frame.kind === "forward") {
    return { ...frame, proposals: frame.proposals.map(({ seq, data }) => ({ seq, data: new Uint8Array(data) })) };
  }
  if (frame.kind !== "raft" || frame.message.type !== "AppendEntries" || frame.message.entries.length === 0)
    return frame;
  const entries = frame.message.entries.map((entry) => ({ ...entry, data: new Uint8Array(entry.data) }));
  return { kind: "raft", message: { ...frame.message, entries } };
}
