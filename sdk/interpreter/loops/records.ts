/**
 * The records of a run that uses `p.loop` or `p.map`.
 */
import type { LoopFrame, MapNote, RunningData } from "../../../runs/format/run.ts";
import type { Scope } from "../scope.ts";
import { newLoopVars, type LoopVars } from "../vars/records.ts";

export interface Loops {
  /** The running loops, by operation. Each commit stores them. */
  readonly frames: Map<string, LoopFrame>;
  /** The IDs of the promises, children and replies that running iterations have made, by operation. */
  readonly made: Map<string, string>;
  /** The signals of running iterations by scope, each with the operations that the scope had asked for: see steps/messages.ts. */
  readonly messages: Map<string, { readonly count: number; readonly digest: string }[]>;
  /** The iteration whose body is being called. That code may read the clock of an outer `p`. */
  entering: Scope | undefined;
  readonly vars: LoopVars;
}

export function newLoops(stored: RunningData["loops"] = {}): Loops {
  const frames = new Map(Object.entries(stored));
  return { frames, made: new Map(), messages: new Map(), entering: undefined, vars: newLoopVars() };
}

export function ensureLoops(run: { loops: Loops | undefined }): Loops {
  return (run.loops ??= newLoops());
}

export interface Maps {
  /** The maps that have not ended, by operation. */
  readonly open: Map<string, OpenMap>;
  /** The maps whose counts the timeline shows, by operation. */
  readonly noted: Map<string, OpenMap>;
}

export function ensureMaps(run: { maps: Maps | undefined }): Maps {
  return (run.maps ??= { open: new Map(), noted: new Map() });
}

/** A `p.map` as far as the code has come. */
export interface OpenMap {
  readonly scope: Scope;
  concurrency: number;
  /** The paths of the running items, the oldest first. */
  readonly running: Set<string>;
  /** How many items the journal has shown to have begun, if the window had no room for them: see map-window.ts. */
  begun?: number;
  readonly counts: { -readonly [K in keyof MapNote]: MapNote[K] };
}
