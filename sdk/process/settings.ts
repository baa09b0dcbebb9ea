/**
 * What an execution needs: the code of a process, what is stored of it, and its surroundings.
 */
import type { Json, SelectOut } from "../../protocol/answers.js";
import type { SlctError } from "../values/errors.js";
import type { WrittenError, RunningData } from "../../protocol/run.js";
import type { AnyProcess } from "./definition.js";
import type { Guard } from "./guard.js";
import type { Interceptor } from "./interceptor.js";
import type { ProcessLog } from "./log.js";

export type Vars = { readonly [name: string]: Json };

/** Open selects of the code of an earlier version, by ID. */
export type Left = ReadonlyMap<string, LeftSelect>;

export interface LeftSelect {
  readonly select: SelectOut;
  /** The operation at the same place in the iteration that begins again. */
  readonly next: string;
}

export interface ExecutionOptions {
  readonly id: string;
  readonly process: AnyProcess;
  readonly data: RunningData;
  readonly vars: Vars;
  /**
   * Labels of the selects that the stored state has, by ID. One with a result stays here until the result is delivered.
   */
  readonly registered: ReadonlyMap<string, string>;
  /** The stored selects, if the process moves to this version now. */
  readonly migrating?: readonly SelectOut[] | undefined;
  /** Selects of the earlier version that are withdrawn. */
  readonly left?: Left;
  readonly guard: Guard | undefined;
  /** A codec writes `Data` and the journal. */
  readonly isEncoded: boolean;
  /** @param key identifies the warning if its text varies */
  readonly warn: (message: string, key?: string) => void;
  readonly log: ProcessLog;
  readonly foreignMs: number;
  readonly onBroken: (error: SlctError) => void;
  /** Called for every operation that the code asks for, with the line of the code. */
  readonly onAsked?: (op: string, label: string, place: string) => void;
  readonly onSpawn?: (id: string, op: string) => void;
  /** Called for an entry of the journal that the code does not wait for. Without it, that is a mismatch. */
  readonly onUnasked?: (op: string) => void;
  readonly hasState?: ((id: string) => Promise<boolean>) | undefined;
  readonly interceptors?: readonly Interceptor[];
  /** The code runs again from the top, because an iteration begins again for a new version. */
  readonly onRestart?: () => void;
  /** Effects that the service refused in an earlier run, by operation. */
  readonly refused?: ReadonlyMap<string, WrittenError>;
}
