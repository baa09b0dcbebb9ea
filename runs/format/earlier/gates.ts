/**
 * What workers of 0.2.0 and 0.3.0 store in a run that waits for a limit. They enforce each limit with a gate, which is
 * a state that lets runs pass one by one. protocol/earlier/gates.ts has the formats of gates.
 */
import type { Json } from "../../../protocol/responses.js";

/** How far a run has come through its gates. */
export interface Admission {
  /** The gates that the run has passed, in their order. */
  readonly passes: readonly Pass[];
  /** The gate at which the run waits. This is absent once it has started. */
  readonly at?: Pass;
  /** The run has started before, and waits for another attempt. */
  readonly isAttempt?: true;
  /** How often the run could not start in time after it had passed a rate. */
  readonly late?: number;
  /** The attempts whose workers died before the run had to wait again. `details` are the details of their lease. */
  readonly lost?: number;
  readonly details?: Json | undefined;
}

export interface Pass {
  readonly gate: string;
  /** The same value as in the ticket that the run has sent to the gate. */
  readonly pass: string;
  /** The key and the name of the limit, if `gate` has only their fingerprints. Workers up to 0.3.0 do not write them. */
  readonly names?: readonly string[];
  readonly passedAt?: number;
  /** At a rate, the run must start within this time after `passedAt`. */
  readonly withinMs?: number;
}
