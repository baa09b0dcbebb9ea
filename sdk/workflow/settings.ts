/**
 * What a runner needs: the code of a process, what is stored of its run, and its surroundings.
 */
import type { Origin } from "../interpreter/for-code.js";
import type { SlctError } from "../values/errors.js";
import type { AnyProcess } from "./definition.js";
import type { Guard } from "./guard.js";
import type { Interceptor } from "./interceptor.js";
import type { RunLog } from "./log.js";

export interface Settings extends Origin {
  readonly workflow: AnyProcess;
  readonly guard: Guard | undefined;
  /** A codec covers all values, so the library shows none in variables. */
  readonly coversAll?: boolean;
  /** A codec writes `Data` and the journal. */
  readonly isEncoded: boolean;
  /** @param key identifies the warning if its text varies */
  readonly warn: (message: string, key?: string) => void;
  readonly log: RunLog;
  /** The clock of the worker. The code sees only what the journal notes of it. */
  readonly nowMs: () => number;
  /** How long code may await something that is not an operation, ms. */
  readonly foreignMs: number;
  readonly interceptors: readonly Interceptor[];
  /** Code may break its run while no worker looks at it. */
  readonly onBroken?: (error: SlctError) => void;
  /** That of the client of the worker. */
  readonly namespace?: string | undefined;
  /** For steps of the SDK. A program without endpoints cannot ask. */
  readonly hasState?: ((id: string) => Promise<boolean>) | undefined;
  /** For schedules, and absent in the same programs: the open runs with this prefix that somebody has repaired. */
  readonly repairedRuns?: ((prefix: string) => Promise<string[]>) | undefined;
  /** Called within each `p.since`, with its result. */
  readonly onSince?: (version: string, isNew: boolean) => void;
  /** Called when a loop continues from its stored state, with the state that the code would begin it with. */
  readonly onStoredLoop?: (first: unknown, stored: unknown) => void;
  /** Keeps every operation that the code asks for, with its line. */
  readonly isTraced?: true;
}
