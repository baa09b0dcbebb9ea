/**
 * Access to a state that this program holds. A polling worker and a callback have different ones.
 */
import type { PatchBody } from "../../protocol/requests.js";
import type { Json, ResultOut, StateOut } from "../../protocol/answers.js";
import type { Client } from "../client.js";
import type { Subject } from "./logger.js";
import type { JournalAccess } from "./journals.js";

/** A change of a state: the body of a PATCH without the lock. */
export type Patch = Omit<PatchBody, "Lock" | "Hold">;

/** Access to a state that this program has locked. Only workers that poll have the optional members: they send requests. */
export interface Holder {
  /** For lines about the process. The version is known when its data is read. */
  subject: Subject;
  /** Stores a change and keeps the lock. */
  checkpoint(patch: Patch): Promise<void>;
  /**
   * Stores what steps have done, before the state is given back. Without a patch, or if it fails, the state is not given
   * back: its lease runs out, and the next worker counts the attempts as lost. Never rejects.
   */
  rescue?(patch: Patch | undefined): Promise<void>;
  /** Makes the lock last for its whole time. To be called before something that must not happen twice. */
  secure?(): Promise<void>;
  /** Stores a change and gives up the lock. Returns the state if it already has the next result and is locked again. */
  putBack(patch: Patch): Promise<StateOut | undefined>;
  readonly client?: Client;
  readonly journal?: JournalAccess;
  /** Aborts when the lock is lost, or the worker stops. */
  readonly signal: AbortSignal;
  /** Sends heartbeat details, which the next holder of the state gets. */
  report?(details: Json): void;
  /**
   * Waits for results that arrive while steps run. Rejects when `signal` aborts.
   * @param oldest when the longest running step began, by the clock of the worker. Undefined: no step runs
   */
  news?(signal: AbortSignal, oldest: () => number | undefined): Promise<readonly ResultOut[]>;
  /** To be called when the code has got these results of {@link news}. */
  delivered?(results: readonly ResultOut[]): void;
}
