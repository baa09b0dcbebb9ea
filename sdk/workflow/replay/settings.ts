/**
 * What a runner needs: the code of a workflow, what is stored of its run, and its surroundings.
 */
import type { Origin } from "../../interpreter/for-code.ts";
import type { SlctError } from "../../values/errors.ts";
import type { ShelvedValues } from "../../values/stored/shelf.ts";
import type { AnyDefinition } from "../definition.ts";
import type { Interceptor } from "../interceptor.ts";
import type { RunLog } from "../log.ts";

export interface Settings extends Origin {
  readonly workflow: AnyDefinition;
  /** False lets the code have the real clock and random numbers, do I/O, and await it. */
  readonly isGuarded: boolean;
  /** A codec writes `Data` and the journal. */
  readonly isEncoded: boolean;
  /** @param key identifies the warning if its text varies */
  readonly warn: (message: string, key?: string) => void;
  readonly log: RunLog;
  /** The clock of the worker. The code sees only what the journal notes of it. */
  readonly nowMs: () => number;
  /** How long unguarded code may await something that is not an operation, ms. */
  readonly foreignMs: number;
  readonly interceptors: readonly Interceptor[];
  /** Called when the run breaks. Code can break its run even while no worker holds it. */
  readonly onBroken?: (error: SlctError) => void;
  /** The namespace of the worker's client. */
  readonly namespace?: string | undefined;
  /** Lets the SDK's own steps ask whether a state exists. It is absent in a replay or a check. */
  readonly hasState?: ((id: string) => Promise<boolean>) | undefined;
  /**
   * Lists the open runs with this prefix that somebody has repaired, for schedules. It is absent in a replay or a
   * check.
   */
  readonly repairedRuns?: ((prefix: string) => Promise<string[]>) | undefined;
  /** Gives one replay the results that `data` lacks because they are shelved. Only a worker shelves results. */
  readonly openShelf?: (() => ShelvedValues | undefined) | undefined;
  /** The replay has passed a use that is refused in new work. */
  readonly onUnchecked?: (refusal: string) => void;
  /** Called within each `p.since`, with its result. */
  readonly onSince?: (version: string, isNew: boolean) => void;
  /** Called when a loop continues from its stored state, with the state that the code would begin it with. */
  readonly onStoredLoop?: (first: unknown, stored: unknown) => void;
  /** The instance keeps every operation that the code asks for, with its line. */
  readonly isTraced?: true;
}
