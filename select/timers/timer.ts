/**
 * Deadlines. An armed deadline is a record; the leader proposes an `expire` entry when its time has come. Deleting the
 * record disarms it.
 */

import { keys } from "../keys.ts";
import type { Case, CaseSpec, ChanId, Owner, SelectId, State, StateId } from "../types.ts";
import type { Effect } from "../outcome.ts";

/** What to do when a deadline is due. The `expire` entry checks again whether it still applies. */
export type Deadline =
  | {
      readonly kind: "time" | "notBefore";
      readonly state: StateId;
      readonly select: SelectId;
      readonly seq: number;
      readonly case: number;
    }
  | { readonly kind: "lease"; readonly state: StateId; readonly token: string }
  | { readonly kind: "delay"; readonly state: StateId }
  | { readonly kind: "retain"; readonly state: StateId; readonly removal?: Removal }
  /**
   * The channel was closed or got a buffer, and has more waiters to wake. It is due at once.
   */
  | { readonly kind: "wake"; readonly chan: ChanId }
  | { readonly kind: "request"; readonly key: string }
  /** The channel checks whether one of its owners still exists. */
  | { readonly kind: "owned"; readonly chan: ChanId; readonly afterMs: number }
  /** The channel was closed for a time, which is over. */
  | { readonly kind: "closed"; readonly chan: ChanId }
  /** A deleted channel has more values to remove. It is due at once. */
  | { readonly kind: "values"; readonly chan: ChanId; readonly first: number; readonly count: number }
  /** A journal has more dropped entries to remove. It is due at once. */
  | { readonly kind: "journal"; readonly owner: Owner; readonly from: number; readonly to: number }
  /** A take may be able to pass, or the pool may have nothing left to count. */
  | { readonly kind: "pool"; readonly pool: string }
  /** The state spends the places with this name. */
  | { readonly kind: "spend"; readonly holder: StateId; readonly as: string }
  /**
   * The limit has a new value, and its pools behind `after` must still be served. It is due at once.
   */
  | { readonly kind: "limit"; readonly limit: StateId; readonly after: string };

/** What the removal of a packed state needs to know, so that it need not read the state. Each packing writes it again. */
export interface Removal extends Pick<State, "status" | "createdAtMs" | "updatedAtMs" | "labels" | "generation"> {
  /** The state's channels, which are all removed with it, and how many of them have a time of closing. */
  readonly listed: readonly string[];
  readonly closed: number;
  readonly journal?: { readonly life: number; readonly length: number };
}

/** The part of a transaction (txn.ts) that deadlines use. */
export interface TimerTxn {
  readonly nowMs: number;
  readonly effects: Effect[];
  nextSeq(count?: number): number;
  put(key: string, value: object): void;
  create(key: string, value: object): void;
  del(key: string): void;
}

/** The largest time that fits into the sixteen digits of a key: effectively never. */
const dueMsMax = Number.MAX_SAFE_INTEGER;

/** Rounds up to whole milliseconds: a deadline may be late, but never early. */
export function wholeMs(ms: number): number {
  return Math.min(Math.ceil(ms), dueMsMax);
}

/** Turns `after` into a time, and rounds all times to whole milliseconds. */
export function settleCase(spec: CaseSpec, nowMs: number): Case {
  switch (spec.op) {
    case "time": {
      const dueMs = "deadlineMs" in spec ? spec.deadlineMs : nowMs + spec.form.afterMs;
      return { op: "time", deadlineMs: wholeMs(dueMs), form: spec.form };
    }
    case "recv":
    case "send":
    case "take":
      if ("ofRun" in spec) return { op: "recv", chan: spec.chan };
      return spec.notBeforeMs === undefined ? spec : { ...spec, notBeforeMs: wholeMs(spec.notBeforeMs) };
    case "default":
      return spec;
  }
}

/**
 * @param seq a sequence number that the caller has reserved for this deadline
 * @returns the key, to disarm it
 */
export function arm(txn: TimerTxn, dueMs: number, deadline: Deadline, seq?: number): string {
  const keyOf = isNumerous(deadline) ? keys.removal : keys.deadline;
  const key = keyOf(dueMs, seq ?? txn.nextSeq());
  // A reserved number may be used again, so its key need not be new.
  if (seq === undefined) txn.create(key, deadline);
  else txn.put(key, deadline);
  txn.effects.push({ kind: "armed", key });
  return key;
}

/** Every finished run leaves such deadlines behind, so they get a range of keys of their own. */
function isNumerous({ kind }: Deadline): boolean {
  return kind === "retain" || kind === "request" || kind === "owned";
}

export function disarm(txn: TimerTxn, key: string): void {
  txn.del(key);
}
