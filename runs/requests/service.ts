/**
 * What the functions of this folder need from their caller: operations on states and channels, and a few facts.
 */
import type { HoldOut } from "../../protocol/http/holds.ts";
import type { ErrorCode } from "../../protocol/errors.ts";
import type { HistoryOut, TakeLimitsOut, ValuesOut, WhyOut } from "../../protocol/http/inspection.ts";
import type { Reference } from "../../protocol/large-values.ts";
import type { FoundRunsOut } from "../../protocol/http/queries.ts";
import type { CaseBody, MakeBody, PatchBody, PutBody, SpawnBody } from "../../protocol/http/requests.ts";
import type { BufferOut, ChannelOut, ChannelsOut, JournalOut, Json, LeaseOut } from "../../protocol/http/responses.ts";
import type { PutAnswerOut, ResultOut, StateOut, StatesOut } from "../../protocol/http/responses.ts";
import type { RunProblemOut, RunStatusFilter, WorkersOut } from "../../protocol/http/runs.ts";
import type { Holder } from "../format/run.ts";
import type { JournalIndex } from "../views/timeline.ts";

export interface StateRead {
  /** The node reads its own records, without asking the leader. */
  readonly isStale?: boolean;
  /** The state comes with its `Holder`. */
  readonly holder?: boolean;
  /** The read waits at most `waitMs` for a higher version than this. */
  readonly after?: number;
  readonly waitMs?: number;
}

/** The fields mean the same as in the query of `GET /state`. */
export type StateQuery = {
  readonly [Name in "prefix" | "type" | "status" | "chan" | "order"]?: string | undefined;
} & {
  /** Each label has the form `name=value`. */
  readonly label?: readonly string[] | undefined;
  readonly since?: string | number | undefined;
  readonly before?: string | number | undefined;
  readonly counts?: boolean | undefined;
  readonly data?: boolean | undefined;
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
};

/** The fields mean the same as in the query of `GET /run/query`. */
export interface RunSearch extends Omit<StateQuery, "data" | "counts"> {
  readonly status?: RunStatusFilter | undefined;
  readonly codeVersion?: string | undefined;
  readonly where?: string | undefined;
  readonly namespace?: string | undefined;
  readonly id?: string | undefined;
}

/** A part of a journal or of a buffer. */
export interface Slice {
  readonly from: number;
  readonly limit: number;
}

export interface Paging {
  readonly limit?: number;
  readonly cursor?: string | undefined;
}

export interface Conditions {
  readonly ifVersion?: number | undefined;
  /** If this is absent, a client adds an ID of its own, and a node does not. */
  readonly requestId?: string | undefined;
}

export interface Polling {
  readonly prefix: string;
  readonly serves: readonly string[] | undefined;
  readonly max: number;
  readonly leaseMs: number;
  readonly waitMs: number;
}

/** A select without a state. It takes the first case that is ready. */
export interface Offer {
  readonly Cases: readonly CaseBody[];
  /** This channel is made first, unless it has a buffer or a receiver, or its owner is missing. */
  readonly Make?: MakeBody | undefined;
}

export type Delivery = StateOut & LeaseOut;

/** What the routes of inspection tell about a state, a channel or a prefix. */
export interface Inspections {
  readonly why: WhyOut;
  readonly history: HistoryOut;
  readonly values: ValuesOut;
  readonly workers: WorkersOut;
  readonly limits: TakeLimitsOut;
}

/**
 * Each operation has the effect, the checks and the errors of its route in docs/reference/routes.md. A node executes it
 * on its commands and records, and a client sends it.
 */
export interface Operations {
  /** Undefined if there is no such state. */
  getState(id: string, how?: StateRead): Promise<StateOut | undefined>;
  getJournal(id: string, slice: Slice): Promise<JournalOut>;
  listStates(query: StateQuery): Promise<StatesOut>;
  putState(id: string, body: PutBody, given?: Conditions): Promise<PutAnswerOut>;
  patchState(id: string, body: PatchBody, given?: Conditions): Promise<PutAnswerOut>;
  deleteState(id: string, given: Conditions & { readonly lock?: string; readonly force?: true }): Promise<unknown>;
  resume(id: string, given?: Conditions): Promise<unknown>;
  lock(id: string, how: Conditions & { readonly forMs: number; readonly isPaused?: boolean }): Promise<Delivery>;
  unlock(id: string, lock: string, delayMs?: number): Promise<unknown>;
  /** Undefined if there is no such channel. With `value`, a closed channel comes with its value. */
  getChannel(chan: string, how?: { readonly value: boolean }): Promise<ChannelOut | undefined>;
  getBuffer(chan: string, slice: Slice): Promise<BufferOut>;
  listChannels(prefix: string, page: Paging): Promise<ChannelsOut>;
  makeChannel(make: MakeBody): Promise<unknown>;
  deleteChannel(chan: string): Promise<unknown>;
  /** Undefined if no case was ready within the wait. */
  select(
    offer: Offer,
    how?: Pick<Conditions, "requestId"> & { readonly waitMs?: number },
  ): Promise<ResultOut | undefined>;
  inspect<Kind extends keyof Inspections>(kind: Kind, name: string, page?: Paging): Promise<Inspections[Kind]>;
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

/** The cache of reads/journal-index.ts. The least recently used index comes first. */
export type JournalIndexes = Map<string, GrowingIndex>;

export interface StateApi extends Operations {
  /** The error that the caller gets for a refusal. */
  error(code: ErrorCode, message: string, details?: Readonly<Record<string, unknown>>): Error;
  nowMs(): number;
  /** 32 hex digits that nobody can guess. */
  newSeed(): string;
  /** A page of the runs that match a query. A client asks a node, because only nodes evaluate queries. */
  queryRuns(search: RunSearch): Promise<FoundRunsOut>;
  /** This cache lives as long as the node or the client. */
  readonly indexes: JournalIndexes;
  /** Only a client has codecs. */
  readonly codec?:
    | {
        /** False if the client has no codec, and so only reads and writes references. */
        readonly writes: boolean;
        /** Encodes the data or the journal of a run that exists. */
        encode(value: object): Promise<object>;
        /** Encodes a new run, with the message that its first select sends. */
        encodeState(state: SpawnBody): Promise<SpawnBody>;
        /** Encodes the data of a new run, a signal, a request or a result. */
        encodeShared(value: object): Promise<object>;
        decode(value: Json | undefined): Promise<Json | undefined>;
        /** Decodes the single values in the value of a channel. Those that no codec reads stay as they are. */
        decodeValues(value: Json | undefined): Promise<Json | undefined>;
      }
    | undefined;
  /** The widest hold of a run. Only a node knows it. */
  hold?(id: string): HoldOut | undefined;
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
  /**
   * Waits for the next few commits of a busy run, in case one of them closes the channel. This needs no entry in the log,
   * and only a node can do it.
   *
   * @returns undefined if the channel is still open, and `deleted` if the run is gone
   */
  closedSoon?(id: string, chan: string, waitMs: number): Promise<{ readonly Value: Json } | "deleted" | undefined>;
}

/** Only a node serves tasks over HTTP, and cancels a run ahead. */
export interface NodeApi extends StateApi {
  pause(id: string, reason: string): Promise<unknown>;
  poll(polling: Polling): Promise<Delivery[]>;
  extend(id: string, lock: string, how: { readonly forMs?: number; readonly details: unknown }): Promise<LeaseOut>;
  closeChannel(chan: string, value: Json, given?: Conditions): Promise<unknown>;
  apart<T>(work: (service: NodeApi) => Promise<T>): Promise<T>;
}
