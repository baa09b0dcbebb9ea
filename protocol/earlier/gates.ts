/**
 * The formats of gates. Workers of 0.2.0 and 0.3.0 enforce each limit with a gate, up to cluster version 2. A gate is a
 * state that gets a ticket from each run, and lets the runs pass one by one.
 */
import { gateChannel, isOfLimit, readQueueChannel, type Bound } from "../frozen/limits.js";

/** What a run sends to a gate. Release 0.2.0 writes and reads only the bound, `id` and `permit`. */
export interface Ticket extends Bound {
  readonly id: string;
  /** A channel that is closed as long as the run exists. */
  readonly permit: string;
  /** A channel that the run closes: with `true` when it has started, and without a value to release the permit. */
  readonly pass?: string;
  readonly priority?: number;
  /** Default 1. */
  readonly weight?: number;
  readonly full?: "drop" | "replace";
  /** At a rate: how long after it has passed the run may start. */
  readonly withinMs?: number;
}

/**
 * The reply to a run that the gate has taken from its queue without letting it pass at once. A number is the time at
 * which the run has passed.
 */
export type GateReply = number | "dropped" | "replaced";

export type Notice =
  /** A permit has ended. With `startedAt`, its run counts for a rate. */
  | { readonly freed: number; readonly startedAt?: number }
  /** No run may pass for this long. */
  | { readonly holdMs: number };

/** `Data` of a gate, as far as this release reads it. In release 0.2.0 a gate was a run, with `slct` in place of `gate`. */
export interface Gate {
  readonly gate: 2;
  readonly bound: Bound;
  /** The weight of the gate's permits. At a rate these are the runs that have passed and not started. */
  readonly used: number;
  /** At a rate: the weights that have started, by time, the oldest first. */
  readonly starts?: readonly (readonly [atMs: number, weight: number])[] | undefined;
  /** Runs that have left the queue and wait for a reply, in their order. */
  readonly heads?: readonly Ticket[] | undefined;
  readonly heldUntil?: number | undefined;
  /** The gate has seen a ticket with a weight. */
  readonly isWeighed?: true | undefined;
}

export function isGate(data: unknown): data is Gate {
  return (data as Partial<Gate> | null | undefined)?.gate === 2;
}

/** The channel that is closed with the rule when it changes for the `number`th time. */
export function ruleChannel(rule: string, number: number): string {
  return `${rule}/~${number}`;
}

/**
 * The gate for which a run waits at this channel. The channel is one of the gate's queues, or the run's reply channel.
 */
export function gateAt(chan: unknown): string | undefined {
  if (typeof chan !== "string" || !isOfLimit(chan)) return undefined;
  const reply = gateChannel("", "answer");
  return chan.endsWith(reply) ? chan.slice(0, -reply.length) : readQueueChannel(chan)?.gate;
}
