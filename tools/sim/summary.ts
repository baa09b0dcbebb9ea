/**
 * The part of a result that is needed for the figures of many runs.
 */
import type { DiskFigures } from "./cluster/real-records.ts";
import type { StoreKind } from "./config.ts";
import type { Result } from "./simulation.ts";

export interface Summary {
  readonly seed: number;
  readonly store: StoreKind;
  readonly violation?: { readonly invariant: string; readonly message: string };
  readonly faults: Readonly<Record<string, number>>;
  readonly events: number;
  readonly simulatedMs: number;
  readonly committed: number;
  readonly responded: number;
  readonly unknown: number;
  readonly leaders: number;
  readonly installed: number;
  readonly changed: number;
  readonly disks?: DiskFigures;
  readonly trace: string;
  /** Processor time of the run. */
  readonly cpuSeconds: number;
}

export function summarise(result: Result, cpuSeconds: number): Summary {
  const faults: Record<string, number> = {};
  for (const { kind } of result.faults) faults[kind] = (faults[kind] ?? 0) + 1;
  const { config, violation, events, simulatedMs, committed, responded, unknown, leaders, installed, changed } = result;
  const { disks, trace } = result;
  const { seed, store } = config;
  return {
    seed,
    store,
    faults,
    events,
    simulatedMs,
    committed,
    responded,
    unknown,
    leaders,
    installed,
    changed,
    trace,
    cpuSeconds,
    ...(disks && { disks }),
    ...(violation && { violation }),
  };
}
