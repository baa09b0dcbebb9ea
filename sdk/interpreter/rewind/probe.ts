/**
 * The record of a run whose code executes only to show which operations it asks for: see completion.ts.
 */
import type { Operation } from "../../../runs/format/operation.ts";
import type { RunningData } from "../../../runs/format/run.ts";

export interface Probe {
  readonly asked: Map<string, Operation>;
  /** The operations in the journal that the code did not wait for. */
  readonly unasked: Set<string>;
  /** The steps that earlier code has interrupted, and that this code lets run. */
  readonly uninterrupted: Set<string>;
  /** The IDs of the children that the code has started, by operation. */
  readonly spawned: Map<string, string>;
  /** The old branches of `p.since` that the code has taken, each with the size of `asked` at its first call. */
  readonly older: Map<OlderWay, number>;
}

export type OlderWay = NonNullable<RunningData["older"]>[number];

export function newProbe(): Probe {
  return {
    asked: new Map(),
    unasked: new Set(),
    uninterrupted: new Set(),
    spawned: new Map(),
    older: new Map(),
  };
}
