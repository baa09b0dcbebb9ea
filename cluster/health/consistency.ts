/**
 * Compares the records of all replicas: at the same log index they must have the same hash, else an alarm is raised.
 *
 * All replicas take their hashes at the same indexes: at the first entry of each period of log time, and at the last
 * entry when no more come. Each sends its newest hash with its status. A replica that is behind keeps the hashes of the
 * others for some minutes and compares them when it reaches their index.
 */
import type { Index, NodeId } from "../../raft/types.ts";
import type { Alarms } from "./alarms.ts";
import type { Store } from "../storage.ts";
import type { StateMark } from "../links.ts";

export interface ConsistencyOptions {
  readonly self: NodeId;
  readonly others: () => readonly NodeId[];
  readonly store: Pick<Store, "stateHash" | "appliedIndex">;
  /** Log time of the last applied entry. */
  readonly logTimeMs: number;
  readonly alarms: Alarms;
  readonly onError: (error: unknown) => void;
}

/**
 * The period of the hashes. Before each hash the store writes its changed records, which at this rate costs little
 * compared to the log.
 */
export const periodMs = 2000;
/** Hashes kept per replica: those of some minutes. */
const marksMax = 128;

export class Consistency {
  readonly #options: ConsistencyOptions;
  /** The latest hashes of each replica, this one included. */
  readonly #marks = new Map<NodeId, Map<Index, string>>();
  /** Replicas whose records differ from those here, and the latest index with different hashes. */
  readonly #different = new Map<NodeId, Index>();
  #conflicts: readonly string[] = [];
  #latest: StateMark | undefined;
  #period: number;
  #seenIndex = -1;
  #taking = false;
  #closed = false;

  constructor(options: ConsistencyOptions) {
    this.#options = options;
    this.#period = periodOf(options.logTimeMs);
  }

  /** The newest hash at an index where all replicas take theirs. */
  get latest(): StateMark | undefined {
    return this.#latest;
  }

  /** Takes a hash at the current index. */
  async hash(): Promise<StateMark> {
    const mark = await this.#options.store.stateHash();
    this.onMark(this.#options.self, mark);
    return mark;
  }

  /** Call it when the store has applied this entry and none after it. */
  onApplied(logTimeMs: number): void {
    const period = periodOf(logTimeMs);
    if (period === this.#period) return;
    this.#period = period;
    this.#take();
  }

  /** Call it once a second. If no entry came since the last call, all replicas are at the same index. */
  tick(): void {
    const { appliedIndex } = this.#options.store;
    const isQuiet = appliedIndex === this.#seenIndex;
    this.#seenIndex = appliedIndex;
    if (isQuiet && this.#latest?.index !== appliedIndex) this.#take();
    this.#judge();
  }

  close(): void {
    this.#closed = true;
  }

  #take(): void {
    if (this.#taking) return;
    this.#taking = true;
    const { store, onError } = this.#options;
    const { appliedIndex } = store;
    this.hash()
      .then(
        (mark) => {
          // If the store was writing a batch, the hash belongs to a later index, which the others do not use.
          if (mark.index === appliedIndex) this.#latest = mark;
        },
        (error: unknown) => {
          // The node may close the store in the meantime.
          if (!this.#closed) onError(error);
        },
      )
      .finally(() => (this.#taking = false));
  }

  /** Compares a hash of `node`, which may be this node, with those of the others at the same index. */
  onMark(node: NodeId, { index, hash }: StateMark): void {
    const { self, others } = this.#options;
    const marks = this.#marks.get(node) ?? new Map<Index, string>();
    if (marks.get(index) === hash) return;
    marks.set(index, hash);
    for (const oldest of marks.keys()) {
      if (marks.size <= marksMax) break;
      marks.delete(oldest);
    }
    this.#marks.set(node, marks);
    for (const other of node === self ? others() : [self]) {
      const there = this.#marks.get(other)?.get(index);
      if (there !== undefined) this.#compared(node === self ? other : node, index, there === hash);
    }
    this.#judge();
  }

  /**
   * Notes the members whose data cannot be compared at all, because it is that of another cluster. Each has one
   * message.
   */
  onConflicts(conflicts: readonly string[]): void {
    if (conflicts.length === 0 && this.#conflicts.length === 0) return;
    this.#conflicts = conflicts;
    this.#judge();
  }

  #compared(other: NodeId, index: Index, isEqual: boolean): void {
    if (!isEqual) this.#different.set(other, index);
    else if (index >= (this.#different.get(other) ?? 0)) this.#different.delete(other);
  }

  #judge(): void {
    const { self, others, alarms } = this.#options;
    const members = others();
    for (const id of this.#different.keys()) if (!members.includes(id)) this.#different.delete(id);
    const found = [...this.#different].map(([id, index]) => `those of ${id} at index ${index}`);
    const texts = [...this.#conflicts];
    if (found.length > 0) texts.push(`the records of ${self} are not ${found.join(", nor ")}`);
    if (texts.length === 0) alarms.clear("state_mismatch");
    else alarms.raise("state_mismatch", texts.join("; "));
  }
}

function periodOf(logTimeMs: number): number {
  return Math.floor(logTimeMs / periodMs);
}
