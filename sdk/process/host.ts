/**
 * Shared by every `p` of one process.
 */
import type { RunningData } from "../../protocol/run.js";
import type { LoopContext } from "./context.js";
import type { ProcessLog } from "./log.js";
import type { Operations } from "./operations.js";
import type { Program } from "./program.js";

/** `p` as it is made. An object also needs the program, and must answer a message whose handler is still in a loop. */
export type OwnContext = LoopContext & { readonly program: Program; readonly leaveLoop: () => void };

export interface Host {
  /** ID of the process' state. */
  readonly id: string;
  readonly process: { readonly name: string; readonly version: string };
  readonly data: Pick<RunningData, "seed" | "callers" | "retried">;
  readonly onSpawn?: (id: string, op: string) => void;
  readonly startedAt: number;
  readonly operations: Operations;
  readonly program: Program;
  readonly log: ProcessLog;
  /** Called before each operation. @throws SlctError `not_durable` if the code may not ask now */
  readonly ask: (label: string) => void;
  readonly warn: (message: string) => void;
  readonly now: () => number;
}

/** `p` with other members. Its getters stay: their values change, and to read `signal` counts as being told. */
export function extended<P extends object, Own extends object>(p: P, own: Own): P & Own {
  return Object.defineProperties({} as P & Own, {
    ...Object.getOwnPropertyDescriptors(p),
    ...Object.getOwnPropertyDescriptors(own),
  });
}
