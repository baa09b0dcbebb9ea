/**
 * Calls of `/state`: create, put back, read, poll, lock, pause, delete.
 *
 * Bodies and answers are those of the API (docs/api/reference.md). Options have the SDK's durations instead of seconds.
 */
import { journalPages, type JournalService } from "../../runs/states.js";
import type { CallbackBody, PatchBody, PutBody } from "../../protocol/requests.js";
import type { LeaseOut, PutAnswerOut, ResumedOut, StateAnswerOut } from "../../protocol/answers.js";
import type { CountsOut, Json, StateOut, StatesOut, Status } from "../../protocol/answers.js";
import { writeServes } from "../../protocol/serves.js";
import type { Duration } from "../values/duration.js";
import { unless, SlctError } from "../values/errors.js";
import { inspectionCalls } from "./inspection.js";
import { inLegs, legOf, pages, seconds } from "./request.js";
import { pageMax, statePath } from "../../protocol/paths.js";
import type { CallOptions, MutationOptions, Page, ReadOptions, Requester } from "./request.js";

/** A state as one call reads it. */
export interface WholeState extends StateOut {
  /** The entries of its journal, if it has one. */
  readonly Journal?: readonly Json[];
}

/** What a state says of its journal. */
export type JournalHead = Pick<StateOut, "ID" | "JournalLength" | "JournalID">;

/** Options of calls that change a state. */
export interface StateOptions extends MutationOptions {
  /** The version that the state must have. If it has another, the call throws `version_mismatch`. */
  readonly ifVersion?: number;
  /** True: a repetition does no harm, as with `ifVersion`. The call gets no request ID, so the service stores no answer. */
  readonly idempotent?: boolean;
}

/** Options of put and patch. */
export interface PutOptions extends StateOptions {
  /** Waits for the state to be pending and takes it, like a poll: the answer is then a `StateOut`. At most 40 s. */
  readonly wait?: Duration;
  /** How long the lock of a state taken in this way lasts. Default 30 s. */
  readonly lease?: Duration;
}

/** Options of a read, which can wait for `until` or `after`. */
export interface GetOptions extends ReadOptions {
  /** How long to wait for `until` or `after`. Any length is possible, also Infinity. Default 0. */
  readonly wait?: Duration;
  /** `ended`: done or failed. With `done`, a state that has failed counts as done, and is shown so. */
  readonly until?: Status | "ended";
  /** Waits until the version is higher than this. */
  readonly after?: number;
  /** False: without the entries of its journal, which take requests of their own. */
  readonly journal?: boolean;
}

/** Options of a poll for pending states. */
export interface PollOptions extends CallOptions {
  readonly prefix?: string;
  /** How long to wait for a state. Any length is possible, also Infinity. Default 0. */
  readonly wait?: Duration;
  /** The most states to take: 1–100, default 1. */
  readonly max?: number;
  /** How long their locks last: 1 s – 1 h, default 30 s. */
  readonly lease?: Duration;
  /** The versions or activities that the caller can run, for the list of workers. It does not choose the states. */
  readonly serves?: readonly string[] | undefined;
}

/** Which states to list or count. */
export interface StateFilter {
  readonly prefix?: string;
  /** The name of a process: the part of an ID before its first `/`. */
  readonly type?: string;
  /** A state must have all of them. */
  readonly labels?: Readonly<Record<string, string>>;
  /** Limits for the last change of a state: a date, unix ms, or a time ago such as `"1h"`. */
  readonly since?: Date | number | string;
  readonly before?: Date | number | string;
}

/** Options of a list of states. */
export interface ListStatesOptions extends StateFilter, ReadOptions {
  /** By ID, or by the last change. Default `id`; with `since` or `before`, `oldest`. */
  readonly order?: "id" | "oldest" | "newest";
  /** The answer also has the numbers of `countStates`. */
  readonly counts?: boolean;
  /** False: without the `Data` of the states. */
  readonly data?: boolean;
  /** `open`: neither done nor failed. */
  readonly status?: Status | "open";
  /** Only states that wait on this channel. */
  readonly chan?: string;
  readonly cursor?: string;
  /** 1–1000, default 100. */
  readonly limit?: number;
}

/** Which paused states to resume. */
export interface ResumeFilter {
  readonly prefix?: string;
  /** The beginning of their callback's URL. */
  readonly uri?: string;
  /** A part of their `LastError`. */
  readonly error?: string;
  /** Their `PausedReason`. */
  readonly reason?: string;
  /** Their new callback. */
  readonly callback?: CallbackBody | null;
}

export type StateCalls = ReturnType<typeof stateWrites> &
  ReturnType<typeof pauses> &
  ReturnType<typeof stateReads> &
  ReturnType<typeof leases> &
  ReturnType<typeof inspectionCalls>;

export function stateCalls(requester: Requester): StateCalls {
  return {
    ...stateWrites(requester),
    ...pauses(requester),
    ...stateReads(requester),
    ...leases(requester),
    ...inspectionCalls(requester),
  };
}

function stateWrites(requester: Requester) {
  async function write(method: "PUT" | "PATCH", id: string, body: object, options: PutOptions) {
    const content = { query: { lease: seconds(options.lease) }, waitMs: legOf(options.wait), body };
    return requester.call<PutAnswerOut | StateOut>(method, statePath(id), options, content);
  }

  return {
    /**
     * Creates a state, or puts it back if the body has its `Lock`.
     * @throws SlctError `lock_error` if it exists and the lock is not right
     */
    putState: (id: string, body: PutBody, options: PutOptions = {}) => write("PUT", id, body, options),

    /** Puts a state back. The body has its `Lock` and only what changes. @throws SlctError `lock_error` */
    patchState: (id: string, body: PatchBody, options: PutOptions = {}) => write("PATCH", id, body, options),

    /** Deletes a state. Needs its `lock`, or `force`. @throws SlctError `lock_error`, `not_found` */
    async deleteState(
      id: string,
      options: StateOptions & { readonly lock?: string; readonly force?: boolean } = {},
    ): Promise<void> {
      await requester.send("DELETE", statePath(id), options, { query: { force: options.force } });
    },
  };
}

function pauses(requester: Requester) {
  return {
    /**
     * Pauses a state: nobody can take it until it is resumed. `reason` is shown as `PausedReason`.
     * @throws SlctError `not_found`
     */
    async pauseState(id: string, reason?: string, options: StateOptions = {}): Promise<StateAnswerOut> {
      const body = reason === undefined ? {} : { Reason: reason };
      return requester.call("PUT", `${statePath(id)}/pause`, options, { body });
    },

    /**
     * Resumes a paused state and counts its attempts from 1 again. No effect if it is not paused.
     * @throws SlctError `not_found`
     */
    async resumeState(id: string, options: StateOptions = {}): Promise<StateAnswerOut> {
      return requester.call("PUT", `${statePath(id)}/resume`, options);
    },

    /**
     * Resumes all paused states that match, page by page. By default those that ran out of attempts, or whose callback failed for too long.
     * Returns how many.
     * @throws SlctError `bad_request` if a member of the filter is unknown, undefined or empty
     */
    async resumeStates(filter: ResumeFilter = {}, options: CallOptions = {}): Promise<number> {
      const { prefix: Prefix, uri: URI, error: Error, reason: Reason, callback: Callback } = filter;
      const resume = ({ cursor: Cursor }: Page) => {
        const body = { Prefix, URI, Error, Reason, Callback, Cursor, Limit: pageMax };
        return requester.call<ResumedOut>("POST", "/state/resume", options, { body });
      };
      let resumed = 0;
      for await (const { Resumed } of pages(resume, {})) resumed += Resumed;
      return resumed;
    },
  };
}

function isReached({ Status, Version }: StateOut, { until = Status, after = -1 }: GetOptions): boolean {
  const isWanted = until === "ended" ? Status === "done" || Status === "failed" : Status === until;
  return isWanted && Version > after;
}

/** The entries as they are stored. Undefined if some were dropped since the state was read. */
export async function readJournal(
  requester: Requester,
  state: JournalHead,
  options: CallOptions,
): Promise<readonly Json[] | undefined> {
  const service: JournalService = {
    request: ({ method, path, query = {} }) => requester.call(method, path, options, { query }),
    error: (code, message) => new SlctError(code, message),
  };
  const entries: unknown[] = [];
  try {
    for await (const page of journalPages(service, state)) entries.push(...page);
  } catch (error) {
    return unless("version_mismatch")(error);
  }
  return entries as readonly Json[];
}

/** The query of a list of states or runs. */
export function listQuery(
  requester: Requester,
  options: Omit<ListStatesOptions, "status"> & { readonly status?: string },
) {
  const { prefix, type, status, chan, order, counts, data, cursor, limit } = options;
  const label = Object.entries(options.labels ?? {}).map(([name, value]) => `${name}=${value}`);
  const [since, before] = [options.since, options.before].map((time) => requester.instant(time));
  return { prefix, type, status, label, since, before, chan, order, counts, data, cursor, limit };
}

function stateReads(requester: Requester) {
  async function listStates(options: ListStatesOptions = {}): Promise<StatesOut> {
    return requester.call("GET", "/state", options, { query: listQuery(requester, options) });
  }

  const getJournal = (state: JournalHead, options: CallOptions = {}) => readJournal(requester, state, options);

  async function getState(id: string, options: GetOptions = {}): Promise<WholeState> {
    const { until, after, journal = true } = options;
    let state: StateOut | undefined;
    await inLegs(requester, options.wait ?? 0, async ({ waitMs }) => {
      state = await requester.call<StateOut>("GET", statePath(id), options, { query: { until, after }, waitMs });
      return isReached(state, options) ? state : undefined;
    });
    if (!journal || !state?.JournalLength) return state as StateOut;
    const Journal = await getJournal(state, options);
    return Journal === undefined ? getState(id, options) : { ...state, Journal };
  }

  return {
    /**
     * Reads a state with its journal. With `wait`, waits until `until` or `after` is met; when the wait is over, gives
     * the state as it is.
     * @throws SlctError `not_found`
     */
    getState,

    /** Reads the journal that `state` has. Gives undefined if entries of it were dropped since `state` was read. */
    getJournal,

    /** Whether a state exists. */
    async hasState(id: string, options: ReadOptions = {}): Promise<boolean> {
      return (await requester.send("GET", statePath(id), options).catch(unless("not_found"))) !== undefined;
    },

    /** Lists one page of states. `Cursor` in the answer leads to the next. */
    listStates,

    /** Counts states by status. */
    async countStates(options: StateFilter & ReadOptions = {}): Promise<CountsOut> {
      const page = await listStates({ ...options, counts: true, data: false, limit: 1 });
      const { Counts, Complete, Minutes } = page as CountsOut;
      return { Counts, Complete, ...(Minutes && { Minutes }) };
    },

    /** Lists all states, page by page. */
    async *states(options: ListStatesOptions = {}): AsyncGenerator<StateOut> {
      for await (const { States } of pages(listStates, options)) yield* States;
    },
  };
}

function leases(requester: Requester) {
  return {
    /** Takes pending states without a callback, by priority and age, and locks them. Empty when `wait` is over. */
    async poll(options: PollOptions = {}): Promise<readonly StateOut[]> {
      const { prefix, max, lease, serves = [] } = options;
      const query = { prefix, max, lease: seconds(lease), serves: writeServes(serves) };
      const states = await inLegs(requester, options.wait ?? 0, async ({ waitMs }) => {
        const answer = await requester.call<readonly StateOut[]>("GET", "/state/poll", options, { query, waitMs });
        return answer.length > 0 ? answer : undefined;
      });
      return states ?? [];
    },

    /**
     * Extends a lock: it lasts `for` from now, default 30 s. `details` are shown to the next holder as `LastDetails`.
     * @throws SlctError `lock_error`
     */
    async extendLock(
      id: string,
      lease: { readonly lock: string; readonly for?: Duration; readonly details?: unknown },
      options: StateOptions = {},
    ): Promise<LeaseOut> {
      const body = { Lock: lease.lock, For: seconds(lease.for), Details: lease.details };
      return requester.call("POST", `${statePath(id)}/lock`, options, { body });
    },

    /**
     * Locks a state by hand, with or without a result.
     * @throws SlctError `lock_error` while it is locked; `busy` while it is paused
     */
    async takeLock(id: string, options: StateOptions & { readonly for?: Duration } = {}): Promise<StateOut> {
      return requester.call("POST", `${statePath(id)}/lock`, options, { body: { For: seconds(options.for) } });
    },

    /**
     * Gives a lock back and changes nothing else. No poll gets the state for the time of `delay`.
     * @throws SlctError `lock_error`
     */
    async unlockState(
      id: string,
      lock: string,
      options: StateOptions & { readonly delay?: Duration } = {},
    ): Promise<StateAnswerOut> {
      const query = { delay: seconds(options.delay) };
      return requester.call("DELETE", `${statePath(id)}/lock`, { ...options, lock }, { query });
    },
  };
}

/** Whether a put or patch with `wait` has also taken the state: the answer is then the state itself. */
export function isHandedOut(answer: PutAnswerOut | StateOut): answer is StateOut {
  return "Results" in answer;
}
