/**
 * Calls that show and manage runs. docs/api/runs.md describes their responses.
 */
import { ambiguityOfRate } from "../../../protocol/duration.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { parseBound } from "../../../protocol/limits.ts";
import { plainView } from "../../../protocol/forms.ts";
import type {
  QueuesOut,
  RetryOut,
  RunOut,
  RunsChangedOut,
  RunsOut,
  RunStatus,
  RunStatusFilter,
} from "../../../protocol/http/runs.ts";
import type { TimelineOut, WorkersOut } from "../../../protocol/http/runs.ts";
import { groupsMax, mergedGroups, mergedWarnings, tooManyGroups } from "../../../protocol/http/queries.ts";
import type { FoundRunsOut, RunCountOut } from "../../../protocol/http/queries.ts";
import type { Duration } from "../../values/duration.ts";
import { summed } from "../../../runs/views/totals.ts";
import type { Codecs } from "../../values/codecs/codec.ts";
import { decodeValues, encodeText } from "../../values/codecs/encoded-values.ts";
import { ignoring, SlctError } from "../../values/errors.ts";
import type { Access } from "./access.ts";
import { sleep } from "../clock.ts";
import { store } from "../../values/stored/json.ts";
import { storedHeaders, type Started } from "../../values/start.ts";
import { inLegs, pages, type MutationOptions, type Page, type ReadOptions } from "../http/request.ts";
import { runPath, pageMax } from "../../../protocol/http/paths.ts";
import { acceptedOf, planIn, repair, retryOf, type ResumeOptions, type RetryRunOptions } from "./repairs.ts";
import { sendToRun } from "./routes.ts";
import { encodedRuns, repairsHere } from "./encoded.ts";
import { signalBodyOf } from "./inboxes.ts";
import { isReached } from "../../../runs/views/summary.ts";
import type { Action, BriefOut } from "../../../protocol/http/runs.ts";
import { listQuery, type ListStatesOptions } from "../states/states.ts";

/** The ID of a run, or what `start` has returned. */
export type RunRef = string | { readonly id: string };

/** Options of `run.get`. */
export interface GetRunOptions extends ReadOptions {
  /** Waits for this status. An end or a pause also ends the wait. */
  readonly until?: RunStatus | "ended";
  /** Waits for a higher `Version`. */
  readonly after?: number;
  /** How long to wait for `until` or `after`. Then the call returns the run as it is. Default 0. */
  readonly wait?: Duration;
  /** `none` leaves out `Input` and `Output`, which may be large. */
  readonly values?: "full" | "none";
}

/** Options of `client.getTimeline`. */
export interface TimelineOptions extends ReadOptions {
  /** The `Cursor` of the previous page. */
  readonly cursor?: string;
  /** The number of journal entries in a page: 1–1000, default 1000. */
  readonly limit?: number;
  /** With `newest`, the first page has the end of the timeline. Default `oldest`. */
  readonly order?: "oldest" | "newest";
  /** How much of each value is shown. The default, `cut`, shows 1,024 characters. */
  readonly values?: "cut" | "full" | "none";
  /** Shows each item of a `p.map`. Default: only those that have failed or are retrying. */
  readonly items?: boolean;
}

/** Options of `client.listRuns`. */
export interface ListRunsOptions extends Omit<ListStatesOptions, "status" | "data"> {
  /** Only runs with this version of their workflow. */
  readonly codeVersion?: string | number;
  /** Only runs with this status. It can also be `open`, `retrying` or `owed`. */
  readonly status?: RunStatusFilter;
  /** Only runs for which this query is true, such as `vars.total > 50`. docs/queries.md describes the language. */
  readonly where?: string;
  /** Up to 10 expressions, such as `vars.city`. Each run has their values in `Columns`. */
  readonly columns?: readonly string[];
}

/** A page of `client.listRuns`. */
export type RunList = FoundRunsOut & Pick<RunsOut, "Counts" | "Complete">;

/** Options of `client.countRuns`. */
export interface CountRunsOptions extends Omit<ListRunsOptions, "columns" | "counts" | "order" | "cursor" | "limit"> {
  /** Up to 10 expressions, such as `vars.city` and `status`. Runs with the same values form a group. */
  readonly by?: readonly string[];
}

/** The result of `client.countRuns`. */
export type RunCount = Omit<RunCountOut, "Cursor">;

/** Options of `client.fork` and `client.previewFork`. */
export interface ForkOptions extends MutationOptions {
  /** The key or the ID of the new run. A second fork with the same one has no effect. Default: a random key. */
  readonly id?: string;
  /** The first operation that runs again: its `Op`, or the name of a step or a called run. Default: the beginning. */
  readonly from?: string;
  /** The version of the workflow for the new run. Default: that of the original. */
  readonly version?: string | number;
  /** Accepts the risk that a refusal has named. */
  readonly force?: boolean;
  /** The `Plan` of `previewFork`. The fork throws `plan_changed` if it would now do something else. */
  readonly ifPlan?: string | undefined;
}

/** Which runs an action changes. It needs a `type` or a `prefix`, and no field may be undefined or empty. */
export interface RunFilter {
  /** The name of a workflow, or of the queue of an activity. */
  readonly type?: string;
  /** Only runs whose ID begins with this. */
  readonly prefix?: string;
  /** Only runs that have all of these labels. */
  readonly labels?: Readonly<Record<string, string>>;
  /** Only runs with this status. It can also be `open`, `retrying` or `owed`. */
  readonly status?: RunStatusFilter;
  /** Only runs with this version of their workflow. */
  readonly codeVersion?: string | number;
  /** Only runs for which this query is true. Each run is checked again when its turn comes. */
  readonly where?: string;
}

/** Options of `client.changeRuns`. */
export interface ChangeRunsOptions extends Omit<RetryRunOptions, "force"> {
  /** Only tells which runs would be changed. */
  readonly dryRun?: boolean;
  /** Changes at most this many runs in a time, such as `50/s` or `100/15m`, spread evenly. Default: no limit. */
  readonly rate?: string;
  /** Is called and awaited after each page of at most 100 runs. The `Cursor` of the last page is null. */
  readonly onProgress?: (page: RunsChangedOut) => unknown;
  /** Continues an interrupted call behind the page with this `Cursor`. It needs the `requestId` of that call. */
  readonly cursor?: string;
  /** For `tell`: the name of the signal. */
  readonly name?: string;
  /** For `tell`: the value of the signal. */
  readonly value?: unknown;
  /** For `tell`: the headers of the signal. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** One request of `changeRuns` changes at most this many runs, because each takes a write of its own. */
const changedMax = pageMax / 10;
/** With a rate, one request changes the runs of this time, and at least one. */
const burstMs = 200;

export type RunCalls = ReturnType<typeof runCalls>;

export function runCalls(access: Access) {
  return { ...reads(access), ...lists(access), ...roster(access), ...changes(access), ...forks(access) };
}

/** Implements the methods `get` and `terminate` of a `RunHandle`. */
export function runVerbs(access: Access) {
  const { requester, codecs } = access;
  return {
    async get(id: string, options: GetRunOptions = {}): Promise<RunOut> {
      const { until, after, values, wait = 0 } = options;
      let found!: RunOut;
      await inLegs(requester, wait, async ({ waitMs }) => {
        found = await requester.call<RunOut>("GET", runPath(id), options, {
          query: { until, after, values },
          waitMs: waitMs || undefined,
        });
        return isReached(found, options) || undefined;
      });
      if (found.Problem?.Code === "stuck") {
        const Message = requester.transport.namespace.localText(found.Problem.Message);
        found = { ...found, Problem: { ...found.Problem, Message } };
      }
      const { Codec, Worker, Problem } = found;
      if (codecs.length === 0 || Codec === undefined) return forPeople(codecs, found);
      return {
        ...(Worker && { Worker }),
        ...(await forPeople(codecs, await encodedRuns(access, options).get(id, values))),
        ...(Problem && { Problem: await forPeople(codecs, Problem) }),
      };
    },

    async terminate(id: string, reason?: string, options: MutationOptions = {}): Promise<boolean> {
      const content = { body: { Reason: await encodeText(codecs[0], reason) }, query: { brief: true } } as const;
      const asked = sendToRun(access, ["POST", runPath(id, "/terminate")], options, content);
      return (await asked.catch(ignoring("ended"))) !== undefined;
    },
  };
}

/** Here and below, `run` is a string: sdk/client/checks.ts has replaced a handle by its ID. */
function reads(access: Access) {
  const { requester, codecs } = access;
  return {
    /**
     * Reads one page of the steps, waits, signals and children of a run.
     * @throws SlctError `not_found`, `encoded`
     * @see docs/sdk/debugging.md#see-what-a-run-has-done
     */
    async getTimeline(run: RunRef, options: TimelineOptions = {}): Promise<TimelineOut> {
      const { cursor, limit, order, values, items } = options;
      const query = { cursor, limit, order, values, items };
      const asked = requester.call<TimelineOut>("GET", runPath(run as string, "/timeline"), options, { query });
      if (codecs.length === 0) return asked;
      const shown = await asked.catch(ignoring("encoded"));
      return forPeople(codecs, shown ?? (await encodedRuns(access, options).timeline(run as string, query)));
    },
  };
}

function lists(access: Access) {
  const { requester, codecs } = access;
  const filterOf = (options: ListRunsOptions) => {
    return { ...listQuery(requester, options), status: options.status, codeVersion: options.codeVersion?.toString() };
  };
  const searchOf = (options: ListRunsOptions) => {
    return {
      ...filterOf(options),
      counts: undefined,
      where: options.where,
      namespace: requester.transport.namespace.name,
    };
  };
  return {
    /**
     * Lists one page of runs. With `where` or `codeVersion`, a page can be empty and still have a `Cursor`. With
     * `codeVersion`, `counts` reads at most 10,000 runs.
     * @see docs/sdk/debugging.md#find-runs
     */
    async listRuns(options: ListRunsOptions = {}): Promise<RunList> {
      const query = filterOf(options);
      const columns = options.columns?.join() || undefined;
      if (options.where !== undefined || columns !== undefined) {
        if (options.counts) throw new SlctError("bad_request", "listRuns cannot count a query. Call countRuns");
        const search = { ...searchOf(options), columns };
        return listed(codecs, await requester.call<FoundRunsOut>("GET", "/run/query", options, { query: search }));
      }
      // A codec hides the versions from the nodes.
      if (query.codeVersion !== undefined && codecs.length > 0)
        return listed(codecs, await encodedRuns(access, options).list(query));
      return listed(codecs, await requester.call<RunsOut>("GET", "/run", options, { query }));
    },

    /**
     * Counts the runs that pass a filter, and groups them by the values of `by`.
     * @throws SlctError `bad_request` for a mistake in a query, with its `Position` in `details`; `too_many` above
     *   1,000 groups
     */
    async countRuns(options: CountRunsOptions = {}): Promise<RunCount> {
      const query = { ...searchOf(options), by: options.by?.join() || undefined };
      const ask = (page: Page) =>
        requester.call<RunCountOut>("GET", "/run/count", options, { query: { ...query, ...page } });
      let all: RunCount = { Count: 0, By: [], Groups: [] };
      for await (const page of pages(ask, {})) {
        const Groups = mergedGroups([...all.Groups, ...page.Groups]);
        if (Groups.length > groupsMax) throw new SlctError("too_many", tooManyGroups);
        all = { Count: all.Count + page.Count, By: page.By, Groups, ...warningsOf([all, page]) };
      }
      return plainView(all);
    },
  };
}

function warningsOf(all: Parameters<typeof mergedWarnings>[0]): Pick<RunCount, "Warnings"> {
  const Warnings = mergedWarnings(all);
  return Warnings.length > 0 ? { Warnings } : {};
}

function roster({ requester }: Access) {
  return {
    /** Lists the workers that have polled in the last five minutes. */
    listWorkers(
      options: ReadOptions & {
        /** Only the workers for IDs that begin with this. */
        readonly prefix?: string;
      } = {},
    ): Promise<WorkersOut> {
      return requester.call("GET", "/workers", options, { query: { prefix: options.prefix } });
    },

    /** Reads how many runs of each type wait for a worker or have one. */
    listQueues(
      options: ReadOptions & {
        /** Only the queues for IDs that begin with this. */
        readonly prefix?: string;
        /** Only these workflows and queues of activities. */
        readonly types?: readonly string[];
      } = {},
    ): Promise<QueuesOut> {
      const { prefix, types } = options;
      return requester.call("GET", "/queues", options, { query: { prefix, types: types?.join() } });
    },
  };
}

function changes(access: Access) {
  return {
    /**
     * Tells what `retry` would repeat, and changes nothing.
     * @throws SlctError `not_failed`, and the errors of `retry`
     */
    async previewRetry(run: RunRef, given: RetryRunOptions = {}): Promise<RetryOut> {
      return repair(access, ["retry", run as string], retryOf(given), { ...given, dryRun: true });
    },

    /**
     * Tells what `resume` would do, and changes nothing.
     * @throws SlctError `ended`, and the errors of `resume`
     */
    async previewResume(run: RunRef, given: ResumeOptions = {}): Promise<RetryOut> {
      return repair(access, ["resume", run as string], {}, { ...given, dryRun: true });
    },

    /**
     * Cancels, terminates, retries, resumes or signals all runs that pass the filter and existed when the call began.
     * If it is interrupted, repeat it with the same `requestId`.
     * @throws SlctError `bad_request` without a `type` or a `prefix`, and for a field that is unknown, undefined or
     *   empty; `plan_changed`
     * @see docs/sdk/failed-runs.md#many-runs
     */
    changeRuns: (
      action: "cancel" | "terminate" | "retry" | "resume" | "tell",
      filter: RunFilter,
      options: ChangeRunsOptions = {},
    ): Promise<RunsChangedOut> => changeAll(access, action, filter, options),
  };
}

function forks(access: Access) {
  return {
    /** Implements `client.fork`. The client wraps the result in a handle. */
    async fork<Output>(
      run: string | Pick<Started<Output>, "id" | "~output">,
      given: ForkOptions = {},
    ): Promise<Started<Output>> {
      const { how, body, options } = splitFork(access, given);
      const id = run as string;
      const ifPlan = planIn(given);
      const content = { body: { ...body, IfPlan: ifPlan }, query: { brief: true }, isLong: true } as const;
      const made = repairsHere(access)
        ? await encodedRuns(access, options).fork(id, { ...how, ifPlan })
        : await sendToRun<BriefOut>(access, ["POST", runPath(id, "/fork")], options, content);
      for (const warning of made.Warnings ?? []) access.warn(warning);
      // A Request-Id that the client has made itself is repeated only after a lost response.
      return { id: made.ID, created: made.Changed || (made.Repeated === true && given.requestId === undefined) };
    },

    /**
     * Tells what `fork` would repeat, and starts nothing.
     * @throws the errors of `fork`
     */
    async previewFork(run: RunRef, given: ForkOptions = {}): Promise<RetryOut> {
      const { how, body, options } = splitFork(access, given);
      if (repairsHere(access)) return encodedRuns(access, options).previewFork(run as string, how);
      return sendToRun(access, ["POST", runPath(run as string, "/fork/preview")], options, { body, isLong: true });
    },
  };
}

/** Separates what a fork does from the options of its requests. */
function splitFork({ newSeed }: Access, { id: given, from, version: number, force, ...options }: ForkOptions) {
  const id = given ?? (options.requestId === undefined ? newSeed() : undefined);
  const version = number?.toString();
  const body = { ID: id, From: from, CodeVersion: version, Force: Boolean(force) };
  return { how: { id, from, version, isForced: force }, body, options };
}

async function changeAll(
  access: Access,
  action: Action,
  filter: RunFilter,
  given: ChangeRunsOptions,
): Promise<RunsChangedOut> {
  const { type: Type, prefix: Prefix, labels: Labels, status: Status, where: Where } = filter;
  const query = Where !== undefined && { Where, Namespace: access.requester.transport.namespace.name };
  const { dryRun = false, reason, from: From, now: Now, dropSignals: DropSignals, ...others } = given;
  const { name: inbox = "", value = null, headers = {}, rate, onProgress, cursor, ...options } = others;
  if (cursor !== undefined && options.requestId === undefined)
    throw new SlctError(
      "bad_request",
      "A cursor needs the request ID of the interrupted change, or runs could be changed twice",
    );
  const runMs = msPerRun(rate);
  const signal = { inbox, storedSignal: { ...store(value, "a signal"), ...storedHeaders(headers) } };
  const CodeVersion = filter.codeVersion?.toString();
  const needsData = action === "retry" || action === "resume" || CodeVersion !== undefined;
  const isHere = needsData && repairsHere(access);
  const requestId = options.requestId ?? access.newSeed();
  const ofSignal = action === "tell" &&
    !isHere && { Inbox: inbox, ...(await signalBodyOf(access, signal.storedSignal, options)) };
  const IfPlan = planIn(given);
  const Reason = isHere ? reason : await encodeText(access.codecs[0], reason);
  const ask = ({ cursor: Cursor }: Page, DryRun: boolean) => {
    const Limit = DryRun ? changedMax : Math.min(changedMax, Math.max(1, Math.floor(burstMs / runMs)));
    const selection = { Type, Prefix, Labels, Status, CodeVersion, ...query, DryRun, Cursor, Limit };
    const body = { ...selection, Reason, From, Now, DropSignals, Accept: acceptedOf(given), IfPlan };
    if (isHere) return encodedRuns(access, { ...options, requestId }).changeAll(action, { ...body, signal });
    // The service refuses an action without a type and a prefix, so the namespace must not add a prefix here.
    const names = access.requester.transport.namespace.global({ Type, Prefix });
    const content = { body: { ...(ofSignal ? { ...selection, ...ofSignal } : body), ...names }, isLong: true };
    return sendToRun<RunsChangedOut>(access, ["POST", `/run/${action}`], { ...options, requestId }, content);
  };
  const askAll = async (isDryRun: boolean, report?: typeof onProgress) => {
    const { clock } = access;
    const all: RunsChangedOut[] = [];
    let beganMs = clock.now();
    for await (const page of pages((one) => ask(one, isDryRun), present({ cursor }))) {
      all.push(page);
      await report?.(page);
      // Time that an outage has cost is not made up for.
      const restMs = beganMs + page.Changed.length * runMs - clock.now();
      if (!isDryRun && page.Cursor && restMs > 0) await sleep(clock, restMs, options.signal);
      beganMs = clock.now();
    }
    return all;
  };
  // A node compares only one page with the plan, so all pages are compared before the first one is changed.
  if (IfPlan !== undefined && !dryRun) await askAll(true);
  return joined(await askAll(dryRun, onProgress), dryRun);
}

/** @throws SlctError `bad_request` */
function msPerRun(rate: string | undefined): number {
  if (rate === undefined) return 0;
  const { count, periodMs } = parseBound("rate", rate) ?? {};
  const ambiguity = ambiguityOfRate(rate);
  if (count && periodMs && ambiguity === undefined) return periodMs / count;
  throw new SlctError("bad_request", ambiguity ?? `not a rate, such as "50/s" or "100/15m": ${JSON.stringify(rate)}`);
}

function joined(all: readonly RunsChangedOut[], DryRun: boolean): RunsChangedOut {
  const { Totals, isCut } = summed(all.flatMap((page) => page.Totals ?? []));
  return {
    DryRun,
    Changed: all.flatMap(({ Changed }) => Changed),
    Refused: all.flatMap(({ Refused }) => Refused),
    ...(all[0]?.Totals && { Totals, Complete: !isCut && all.every(({ Complete }) => Complete) }),
    ...(all[0]?.Plan !== undefined && { Plan: all.map(({ Plan }) => Plan).join("") }),
    ...warningsOf(all),
    Cursor: null,
  };
}

/** The views of a run have the plain view of its values, as they do over HTTP. */
async function forPeople<T>(codecs: Codecs, out: T): Promise<T> {
  return plainView(codecs.length === 0 ? out : await decodeValues(codecs, out));
}

/** A list may have runs of other codecs, which stay as they are. */
async function listed(codecs: Codecs, page: RunList): Promise<RunList> {
  const shown = page.Runs.map((run) => forPeople(codecs, run).catch(() => plainView(run)));
  return { ...page, Runs: await Promise.all(shown) };
}
