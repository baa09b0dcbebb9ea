/**
 * What the functions of this folder need from their caller: the routes for states and channels, and a few facts.
 */
import type { Json } from "../../protocol/responses.js";
import type { ErrorCode } from "../../protocol/errors.js";
import type { Feature } from "../../protocol/frozen/features.js";
import type { Reference } from "../../protocol/large-values.js";
import type { Query } from "../../protocol/paths.js";
import type { Holder } from "../format/run.js";
import type { RunProblemOut, WorkersOut } from "../../protocol/runs.js";
import type { JournalIndex } from "../views/timeline.js";

export interface Request {
  readonly method: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  /** With its names percent-encoded: `/state/order%2F17/lock`. */
  readonly path: string;
  readonly query?: Query;
  readonly body?: object;
  /** `Slct-Lock`, for a DELETE: proxies may drop its body. */
  readonly lock?: string;
  /** `If-Match`. */
  readonly ifVersion?: number | undefined;
  /** `Request-Id`. Only a client adds one of its own where this is absent. */
  readonly requestId?: string | undefined;
}

/** Positions in a journal, without `to`. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

export interface GrowingIndex extends JournalIndex {
  /** Parts that have only items of maps, so that a timeline need not read them again. */
  readonly folded: Range[];
  readonly repeated: Set<string>;
  /** Entries that it has read. */
  length: number;
}

/** The least recently used first: journal-index.ts. */
export type JournalIndexes = Map<string, GrowingIndex>;

export interface StateApi {
  /** @returns the body of the answer. @throws an error with the `code` and the `details` of the problem document */
  request<T>(request: Request): Promise<T>;
  /** Whether the cluster has a feature. Just after its version has risen, the answer can still be false. */
  has(feature: Feature): Promise<boolean>;
  /** The error that the caller gets for a refusal. */
  error(code: ErrorCode, message: string, details?: Readonly<Record<string, unknown>>): Error;
  nowMs(): number;
  /** 32 hex digits that nobody can guess. */
  newSeed(): string;
  /** It lives as long as the node or the client. */
  readonly indexes: JournalIndexes;
  /** Only a client has codecs. */
  readonly codec?:
    | {
        readonly coversAll: boolean;
        /** For the data or the journal of a run that exists. */
        encode(value: object): Promise<object>;
        /** For the data of a new run, a signal, a request or a result. */
        encodeShared(value: object): Promise<object>;
        decode(value: Json | undefined): Promise<Json | undefined>;
      }
    | undefined;
  /** Only a node knows them. The list has those that poll for types with this prefix. */
  workers?(prefix: string): Promise<WorkersOut | undefined>;
  /** Only a node has it. Reads a large value as protocol/field-reader.ts does. Undefined if it cannot. */
  fields?(reference: Reference, names: readonly string[]): Promise<Json | undefined>;
  /** Only a node follows the waits of a run to other runs. Undefined: it is not stuck. */
  stuck?(id: string): Promise<RunProblemOut | undefined>;
  /** Only a node knows who holds a state. Undefined: nobody does. */
  holder?(id: string): Promise<Holder | undefined>;
  /**
   * Only a node limits its memory. The caller now keeps so many bytes for this run, in place of those that it has named
   * before. Waits until the node has them. @throws `too_large`
   */
  reserve?(id: string, bytes: number): Promise<void>;
  /** Runs `work` with memory of its own, which is free again afterwards. The caller keeps no run meanwhile. */
  apart?<T>(work: (service: StateApi) => Promise<T>): Promise<T>;
  /** The offset of the next value of a stream that has at least `known` values. */
  streamLength?(id: string, name: string, known: number): Promise<number>;
}
