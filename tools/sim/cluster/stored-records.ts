/**
 * The durable data of a simulated store, and of an arriving snapshot that will replace them. Every write is atomic.
 */
import type { Index, Term } from "../../../raft/types.ts";

/** The part of a snapshot that has arrived. It remains when the process ends. */
export interface Arrived {
  readonly id: string;
  readonly records: Map<string, Buffer>;
  /** Set when the whole snapshot has arrived and was checked. */
  whole: { readonly index: Index; readonly term: Term } | undefined;
}

export class StoredRecords {
  /** The flushed records. `mark` is the last entry that they include. */
  readonly records = new Map<string, unknown>();
  mark: { readonly index: Index; readonly term: Term } = { index: 0, term: 0 };
  /** A snapshot that is arriving, and the order to install it. */
  arrived: Arrived | undefined;
  intent: { readonly index: Index; readonly term: Term } | undefined;
}
