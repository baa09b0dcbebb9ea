/**
 * What the functions of this folder need from their caller: the routes for states and channels, and a few facts.
 */
import type { Json } from "../../protocol/responses.js";
import type { ErrorCode } from "../../protocol/errors.js";
import type { Reference } from "../../protocol/large-values.js";
import type { Query } from "../../protocol/paths.js";
import type { Holder } from "../format/run.js";
import type { RunProblemOut, WorkersOut } from "../../protocol/runs.js";
import type { JournalIndex } from "../views/timeline.js";

export interface Request {
  readonly method: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  /** The names in the path are percent-encoded: `/state/order%2F17/lock`. */
  readonly path: string;
  readonly query?: Query;
  readonly body?: object;
  /** The header `Slct-Lock`. A DELETE needs it, because proxies may drop the body of a DELETE. */
  readonly lock?: string;
  /** The header `If-Match`. */
  readonly ifVersion?: number | undefined;
  /** The header `Request-Id`. If this is absent, a client adds an ID of its own, and a node does not. */
  readonly requestId?: string | undefined;
}

/** A range of positions in a journal. `to` is exclusive. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

export interface GrowingIndex extends JournalIndex {
  /** The parts of the journal that have only items of maps, so that a timeline need not read them again. */
  readonly folded: Range[];
  readonly repeated: Set<string>;
  /** How many entries the index has read. */
  length: number;
}

/** The cache of journal-index.ts. The least recently used index comes first. */
export type JournalIndexes = Map<string, GrowingIndex>;

export interface StateApi {
  /**
   * @returns the body of the response
   * @throws an error with the `code` and the `details` of the problem document
   */
  request<T>(request: Request): Promise<T>;
  /** The error that the caller gets for a refusal. */
  error(code: ErrorCode, message: string, details?: Readonly<Record<string, unknown>>): Error;
  nowMs(): number;
  /** 32 hex digits that nobody can guess. */
  newSeed(): string;
  /** This cache lives as long as the node or the client. */
  readonly indexes: JournalIndexes;
  /** Only a client has codecs. */
  readonly codec?:
    | {
        readonly coversAll: boolean;
        /** Encodes the data or the journal of a run that exists. */
        encode(value: object): Promise<object>;
        /** Encodes the data of a new run, a signal, a request or a result. */
        encodeShared(value: object): Promise<object>;
        decode(value: Json | undefined): Promise<Json | undefined>;
      }
    | undefined;
  /** Lists the workers that poll for types with this prefix. Only a node knows them. */
  workers?(prefix: string): Promise<WorkersOut | undefined>;
  /**
   * Reads fields of a large value with protocol/field-reader.ts, or returns undefined if that fails. Only a node can do
   * this.
   */
  fields?(reference: Reference, names: readonly string[]): Promise<Json | undefined>;
  /**
   * Follows the waits of a run to other runs, and returns undefined if the run is not stuck. Only a node can do this.
   */
  stuck?(id: string): Promise<RunProblemOut | undefined>;
  /** The lease on a state, or undefined if nobody holds it. Only a node knows this. */
  holder?(id: string): Promise<Holder | undefined>;
  /**
   * Declares that the caller now keeps this many bytes for the run, in place of the number that it has named before.
   * The call waits until the node has that memory. Only a node limits its memory.
   *
   * @throws `too_large`
   */
  reserve?(id: string, bytes: number): Promise<void>;
  /** Runs `work` with memory of its own, which is free again afterwards. The caller keeps no run meanwhile. */
  apart?<T>(work: (service: StateApi) => Promise<T>): Promise<T>;
  /** The offset of the next value of a stream that has at least `known` values. */
  streamLength?(id: string, name: string, known: number): Promise<number>;
}
