/**
 * The records of the naive model: what it keeps of states, selects, channels and deadlines.
 */
import type { Deadline } from "../../../select/timers/timer.ts";
import type { Case, Choice, Closing, Limit, Need, Ref, Take } from "../../../select/types.ts";

export type Value = string | undefined;

export interface ModelResult {
  readonly case: number;
  readonly op: Case["op"];
  readonly ok: boolean;
  readonly data?: Value;
  readonly closed?: true;
  readonly error?: "closed";
  readonly atMs: number;
  readonly index: number;
}

export interface ModelSelect {
  readonly id: string;
  readonly choice: Choice;
  readonly cases: readonly Case[];
  result?: ModelResult;
}

export interface ModelState {
  readonly id: string;
  selects: ModelSelect[];
  journal: readonly string[];
  version: number;
  attempt: number;
  attemptsMax?: number | undefined;
  lock?: { token: string; untilMs: number; leaseMs: number; delivered: Set<string>; details?: Value };
  paused?: string;
  /** The state ends as `failed`. */
  failed?: boolean;
  /** The state has the label `slct=owed`. */
  owes?: boolean;
  isCancelled?: boolean;
  delayedUntilMs?: number;
  callback?: string | undefined;
  data?: Value;
  vars?: Value;
  lastDetails?: Value;
  lastError?: string | undefined;
  lastErrorAtMs?: number | undefined;
  failingSinceMs?: number | undefined;
  readonly createdAtMs: number;
  updatedAtMs: number;
  /** Index of the entry in which it became pending. */
  pendingSince?: number | undefined;
  retainUntilMs?: number | undefined;
  lastPut?: { readonly lock: string; readonly digest: string; readonly answer: string };
  /** The engine chooses the number. */
  life?: number | undefined;
  limit?: Limit | undefined;
  atEnd?: readonly Closing[] | undefined;
  resumeOn?: string | undefined;
  /** The state owns those channels of these earlier states that begin with the prefix. */
  inherits?: { readonly prefix: string; readonly from: readonly ModelState[] } | undefined;
  /** How the last entry has left it: whether it was over, and what its lease had delivered. */
  before?: { readonly isOver: boolean; readonly delivered: ReadonlySet<string> | undefined };
  /** The requests that wait for a plain request, and where its response is remembered. */
  anonymous?: { holders: Ref[]; readonly memory?: string };
}

export interface ModelChan {
  explicit: boolean;
  buffer: number;
  values: Value[];
  closed?: { readonly value: Value };
  /** The channel is deleted with its last owner. An owner that has disowned it counts until this time. */
  owners?: ReadonlyMap<ModelState, number>;
  /** The owners that have spawned the run whose result the channel has, or an earlier run. */
  references?: ReadonlyMap<ModelState, { isUnread: boolean; readonly isEarlier: boolean }>;
}

/** A parked case. */
export interface Parked {
  readonly state: ModelState;
  readonly select: ModelSelect;
  readonly case: number;
  readonly chan: string;
  readonly side: "send" | "recv";
}

/** A take that waits since the entry `index`. */
export interface Taking extends Pick<Parked, "state" | "select" | "case"> {
  readonly take: Take;
  readonly index: number;
  /** The needs for which the state had no place yet. */
  needs: readonly Need[];
}

export interface ModelPlace {
  readonly state: ModelState;
  readonly take: Take;
  readonly need: Need;
  readonly as: string;
  phase: "granted" | "delivered" | undefined;
}

/** A start at a rate, or a rest. */
export interface Passing {
  readonly need: Need;
  readonly untilMs: number;
}

/** A deadline is due at a log time. The deadline of a case names that case. */
export interface ModelDeadline {
  readonly kind: Deadline["kind"];
  readonly dueMs: number;
  readonly state?: ModelState;
  readonly select?: ModelSelect;
  readonly case?: number;
  readonly memory?: string;
}

export interface ModelDemand {
  readonly kind: "poll" | "state" | "caller";
  readonly match: string;
  slots: number;
  readonly leaseMs: number;
  holders: Ref[];
  readonly memory?: string;
  /** The response to the PUT when its wait ends without a result. */
  readonly otherwise?: string;
}
