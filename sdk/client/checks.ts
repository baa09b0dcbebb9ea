/**
 * Checks the arguments that a program gives to a client. Calls within the client pass wider objects, and are not
 * checked.
 */
import { ambiguityOfRate } from "../../protocol/duration.ts";
import type { ListChannelsOptions } from "./states/channels.ts";
import type { EventsOptions, ListEventsOptions } from "./states/events.ts";
import type { StartAndTellOptions, TellOptions } from "./runs/inboxes.ts";
import { SlctError } from "../values/errors.ts";
import { anyText, anything, atLeast, callable, count, duration, either, flag, group, kind } from "../values/options.ts";
import { listOf, oneOf, record, required, text, texts, time, timeLimit, whole } from "../values/options.ts";
import { checkOptions, isRecord, problemsOf, refuseAny, shown } from "../values/options.ts";
import type { Kind, Kinds, KindsOf } from "../values/options.ts";
import type { CancelOptions, ResultOptions } from "./runs/workflows.ts";
import type { CallOptions, ReadOptions } from "./http/request.ts";
import type { LimitValues } from "./runs/limits.ts";
import type { RepairOptions, ResetOptions, ResumeOptions } from "./runs/repairs.ts";
import { actions, noForce } from "../../protocol/http/runs.ts";
import type { RetryRunOptions } from "./runs/repairs.ts";
import type {
  ChangeRunsOptions,
  CountRunsOptions,
  ForkOptions,
  GetRunOptions,
  ListRunsOptions,
  RunFilter,
  TimelineOptions,
} from "./runs/runs.ts";
import { runStatuses, statusFilters } from "../../protocol/http/runs.ts";
import { valueModes } from "../../runs/views/timeline.ts";
import type { GetOptions, ListStatesOptions, PollOptions, ResumeFilter, StateFilter } from "./states/states.ts";
import type { SubscribeOptions } from "./runs/streams.ts";
import type { RetryOptions, TransportOptions } from "./http/transport.ts";
import { runKinds } from "../values/start.ts";
import type { StartOptions } from "./runs/starts.ts";

const patience: KindsOf<RetryOptions> = {
  timeoutMs: atLeast(0),
  attemptTimeoutMs: atLeast(1),
  pauseMs: atLeast(0),
  pauseMaxMs: atLeast(0),
  onRetry: callable,
};

export const transportKinds: KindsOf<TransportOptions> = {
  endpoints: either(anyText, listOf("such texts", anyText)),
  fetch: callable,
  batch: flag,
  token: anyText,
  tokenFile: text,
  namespace: text,
  headers: texts,
  retry: group(patience),
  onWarning: callable,
  freshness: oneOf("linearizable", "session"),
  clock: record,
  random: callable,
};

export const codecKind = either(record, listOf("codecs", record));

const call: KindsOf<CallOptions> = {
  signal: record,
  timeoutMs: atLeast(0),
  retry: flag,
  minIndex: atLeast(0),
  worker: anyText,
  onRetry: callable,
  onUnknown: callable,
};
const read: KindsOf<ReadOptions> = { ...call, stale: flag };
const page: KindsOf<ListChannelsOptions> = { prefix: anyText, cursor: anyText, limit: count, ...read };
const filter: KindsOf<StateFilter> = { prefix: anyText, type: text, labels: texts, since: time, before: time };
const statuses = ["waiting", "pending", "running", "done", "failed", "paused"];
const order = oneOf("id", "oldest", "newest");
const states: KindsOf<ListStatesOptions> = {
  ...filter,
  status: oneOf(...statuses, "open"),
  chan: text,
  order,
  counts: flag,
  data: flag,
  ...page,
};
const result: KindsOf<ResultOptions> = { wait: duration, ...read };
const start: KindsOf<StartOptions> = {
  id: text,
  ifEnded: oneOf("restart"),
  callback: text,
  request: anything,
  signal: record,
  ...runKinds,
};
const get: KindsOf<GetOptions> = { until: oneOf(...statuses, "ended"), after: whole, journal: flag, ...result };
const serves = listOf("texts", anyText);
const poll: KindsOf<PollOptions> = { prefix: anyText, wait: duration, max: count, lease: timeLimit, serves, ...call };
const events: KindsOf<EventsOptions> = { after: atLeast(0), prefix: anyText, signal: record };
const eventPage: KindsOf<ListEventsOptions> = { ...events, limit: count, ...result };
const inspection = { ...page, older: duration };
const accept = listOf("texts", text);
const retry: KindsOf<RetryRunOptions> = {
  from: text,
  now: flag,
  dropSignals: flag,
  force: flag,
  accept,
  ifPlan: anyText,
  reason: text,
  requestId: text,
  ...call,
};
const repair: KindsOf<RepairOptions> = {
  reason: text,
  dryRun: flag,
  force: flag,
  ifPlan: anyText,
  requestId: text,
  ...call,
};
const resume: KindsOf<ResumeOptions> = { accept, ...repair };
const reset: KindsOf<ResetOptions> = { version: either(text, whole), dropSignals: flag, ...repair };
const cancel: KindsOf<CancelOptions & CallOptions> = { ahead: flag, ...call };
const message = { headers: texts, requestId: text, ...call };
const tell: KindsOf<TellOptions> = { ahead: flag, ...message };
const startAndTell: KindsOf<StartAndTellOptions> = {
  id: text,
  ifEnded: oneOf("restart"),
  callback: text,
  request: anything,
  requestId: text,
  ...runKinds,
  ...call,
};
const subscribe: KindsOf<SubscribeOptions> = { from: atLeast(0), run: text, follow: flag, ...call };
const getRun: KindsOf<GetRunOptions> = {
  until: oneOf(...runStatuses, "ended"),
  after: whole,
  values: oneOf("full", "none"),
  ...result,
};
const timeline: KindsOf<TimelineOptions> = {
  cursor: anyText,
  limit: count,
  order: oneOf("oldest", "newest"),
  values: oneOf(...valueModes),
  items: flag,
  ...read,
};
const runStatus = oneOf(...statusFilters);
const runFilter = { ...filter, codeVersion: either(text, atLeast(0)), status: runStatus, where: text, chan: text };
const expressions = listOf("texts", text);
const runs: KindsOf<ListRunsOptions> = { ...runFilter, columns: expressions, order, counts: flag, ...page };
const runCount: KindsOf<CountRunsOptions> = { ...runFilter, by: expressions, ...read };
const fork: KindsOf<ForkOptions> = {
  id: text,
  from: text,
  version: either(text, whole),
  force: flag,
  ifPlan: anyText,
  requestId: text,
  ...call,
};
const change: KindsOf<ChangeRunsOptions> = {
  dryRun: flag,
  rate: text,
  cursor: text,
  onProgress: callable,
  name: text,
  value: anything,
  headers: texts,
  ...retry,
};
const deletion = { lock: anyText, force: flag, ifVersion: whole, idempotent: flag, requestId: text, ...call };

interface Check {
  /** The position of the options among the arguments. */
  readonly at: number;
  readonly kinds: Kinds;
  /**
   * Checks the first argument, and returns what the call gets in its place.
   *
   * @throws SlctError `bad_request`
   */
  readonly first?: (where: string, given: unknown, options: unknown, second: unknown) => unknown;
}

const generators = ["subscribe", "states", "channels", "events"];
type Checks = Readonly<Record<string, Check>>;

const verbChecks: Checks = {
  get: { at: 1, kinds: getRun },
  result: { at: 1, kinds: result },
  vars: { at: 1, kinds: { until: callable, ...result } },
  tell: { at: 3, kinds: tell },
  ask: { at: 3, kinds: { wait: duration, ...message } },
  cancel: { at: 2, kinds: cancel },
  terminate: { at: 2, kinds: { requestId: text, ...call } },
  retry: { at: 1, kinds: retry },
  settle: { at: 3, kinds: resume, first: withStep(required(text)) },
  reset: { at: 2, kinds: reset, first: withStep(text) },
  resume: { at: 1, kinds: resume, first: idOf },
};
const callChecks: Checks = {
  start: { at: 2, kinds: start },
  startAndTell: { at: 4, kinds: startAndTell, first: keyedOf },
  subscribe: { at: 2, kinds: subscribe, first: idOf },
  previewRetry: { at: 1, kinds: retry, first: idOf },
  previewResume: { at: 1, kinds: resume, first: idOf },
  getTimeline: { at: 1, kinds: timeline, first: idOf },
  fork: { at: 1, kinds: fork, first: idOf },
  previewFork: { at: 1, kinds: fork, first: idOf },
  changeRuns: { at: 2, kinds: change, first: actionOf },
  listRuns: { at: 0, kinds: runs },
  countRuns: { at: 0, kinds: runCount },
  listWorkers: { at: 0, kinds: { prefix: anyText, ...read } },
  listQueues: { at: 0, kinds: { prefix: anyText, types: listOf("texts", text), ...read } },
  listLimits: { at: 0, kinds: { takes: flag, use: flag, ...read } },
  listDefinitions: { at: 0, kinds: read },
  removeDefinition: { at: 2, kinds: call },
  setLimit: { at: 2, kinds: call, first: limitOf },
  putLimit: { at: 2, kinds: { keys: record, ...call } },
  hold: { at: 1, kinds: { reason: text, ...call } },
  release: { at: 1, kinds: call },
  listHolds: { at: 0, kinds: call },
  free: { at: 1, kinds: call },
  resumeStates: { at: 1, kinds: call, first: pausedOf },
  deleteChannels: { at: 1, kinds: call, first: prefixOf },
  deleteState: { at: 1, kinds: deletion },
  poll: { at: 0, kinds: poll },
  getState: { at: 1, kinds: get },
  listStates: { at: 0, kinds: states },
  states: { at: 0, kinds: states },
  countStates: { at: 0, kinds: states },
  listChannels: { at: 0, kinds: page },
  channels: { at: 0, kinds: page },
  listEvents: { at: 0, kinds: eventPage },
  events: { at: 0, kinds: { ...events, ...read } },
  listFindings: { at: 0, kinds: inspection },
  listWaits: { at: 0, kinds: inspection },
  listTimers: { at: 0, kinds: inspection },
};

/** Wraps the calls in their checks. A call with a wrong argument rejects with the SlctError `bad_request`. */
export function checked<Calls extends object>(calls: Calls): Calls {
  return withChecks("client", callChecks, calls);
}

/** Does the same as {@link checked} for the verbs of a handle. */
export function checkedVerbs<Verbs extends object>(verbs: Verbs): Verbs {
  return withChecks("run", verbChecks, verbs);
}

function withChecks<Calls extends object>(owner: string, checks: Checks, calls: Calls): Calls {
  const wrapped = Object.entries(checks).map(([name, { at, kinds, first }]) => {
    const run = (calls as Record<string, (...args: unknown[]) => unknown>)[name];
    const where = `${owner}.${name}`;
    const one = (...args: unknown[]) => {
      try {
        if (first) args[0] = first(where, args[0], args[at], args[1]);
        checkOptions(where, args[at], kinds);
        refuseAny(
          where,
          ratesIn(name, args).flatMap((rate) => ambiguityOfRate(rate) ?? []),
        );
      } catch (error) {
        // Nobody awaits a generator, so a rejection would go unseen.
        if (generators.includes(name) || !(error instanceof Error)) throw error;
        return Promise.reject(error);
      }
      return run?.(...args);
    };
    return [name, one] as const;
  });
  return { ...calls, ...Object.fromEntries(wrapped) };
}

/** The values that a call gives to limits. */
function ratesIn(call: string, [, given, options]: readonly unknown[]): unknown[] {
  if (call === "setLimit") return isRecord(given) ? [given["rate"]] : [];
  if (call !== "putLimit") return [];
  const keys = isRecord(options) && options["keys"];
  return [given, ...(isRecord(keys) ? Object.values(keys) : [])];
}

/** At most this many warnings are remembered, so that they are not repeated. */
const warnedMax = 1000;
/** All clients share this function, because some programs make a client for each request. */
const printWarning = withoutRepeats((warning) => console.warn(`slct: ${warning}`));

/** The function that reports the warnings of a client, each one once. */
export function warnerOf({ onWarning }: TransportOptions): (warning: string) => void {
  return onWarning ? withoutRepeats(onWarning) : printWarning;
}

function withoutRepeats(warn: (warning: string) => void): (warning: string) => void {
  const warned = new Set<string>();
  return (warning) => {
    if (warned.has(warning)) return;
    if (warned.size >= warnedMax) warned.clear();
    warned.add(warning);
    warn(warning);
  };
}

function idOf(where: string, given: unknown): string {
  const id = isRecord(given) && "id" in given ? given["id"] : given;
  if (typeof id === "string") return id;
  throw refusal(where, `needs the ID of a run, or what \`start\` has returned, not ${shown(id)}`);
}

const someLabels = kind(
  "an object with at least one label, whose values are texts",
  (value) => texts.fits(value) && Object.keys(value as object).length > 0,
);

function refuseForce(where: string, options: unknown): void {
  if (isRecord(options) && options["force"] === true) throw refusal(where, noForce);
}

/** Checks the second argument too, which names a step. */
function withStep(stepKind: Kind): NonNullable<Check["first"]> {
  return (where, given, _, step) => {
    checkOptions(where, { step }, { step: stepKind });
    return idOf(where, given);
  };
}

function actionOf(where: string, action: unknown, options: unknown, which: unknown): unknown {
  if (!isFilter(which)) throw refusal(where, `needs a filter, not ${shown(which)}`);
  refuseForce(where, options);
  if (
    action !== "retry" &&
    action !== "resume" &&
    isRecord(options) &&
    (options["ifPlan"] ?? options["accept"]) !== undefined
  )
    throw refusal(where, "only a retry and a resume take `ifPlan` and `accept`");
  const kinds: KindsOf<RunFilter> = withValues(
    { type: text, prefix: text, labels: someLabels, status: runStatus, codeVersion: runs.codeVersion, where: text },
    which,
  );
  const own = problemsOf({ action }, { action: required(oneOf(...actions)) });
  const needed = action === "tell" ? { ...change, name: required(text) } : change;
  refuseAny(where, [...own, ...problemsOf(which, kinds), ...problemsOf(options ?? {}, needed)]);
  return action;
}

/** Refuses every wrong value, because a `key` that is misspelt or not set would change the limit for all keys. */
function limitOf(where: string, name: unknown, _: unknown, values: unknown): unknown {
  const value = kind("a number, a text or null", (one) => one === null || typeof one === "number" || text.fits(one));
  const kinds: KindsOf<LimitValues> = {
    concurrency: value,
    rate: value,
    keyed: flag,
    hold: kind("null", (one) => one === null),
    ...withValues({ key: anyText }, Object(values) as object),
  };
  refuseAny(where, [...problemsOf({ name }, { name: required(text) }), ...problemsOf(values ?? null, kinds)]);
  return name;
}

const somePaused = { prefix: text, uri: text, error: text, reason: text };

function pausedOf(where: string, given: unknown = {}): unknown {
  if (!isFilter(given)) throw refusal(where, `needs a filter, not ${shown(given)}; \`resumeState\` takes an ID`);
  const callback = either(record, oneOf(null));
  const kinds: KindsOf<ResumeFilter> = { ...withValues(somePaused, given), callback };
  checkOptions(where, given, kinds);
  return given;
}

/** Refuses an empty prefix. In a namespace, the service would get the prefix of the namespace in its place. */
function prefixOf(where: string, prefix: unknown): unknown {
  checkOptions(where, { prefix }, { prefix: required(text) });
  return prefix;
}

/** A promise is no filter. It has no fields, so it would select everything. */
function isFilter(given: unknown): given is Readonly<Record<string, unknown>> {
  return isRecord(given) && !(given instanceof Promise);
}

/** Makes each field that `filter` has required, because a variable that is not set would select more runs. */
function withValues<K extends Kinds>(kinds: K, filter: object): K {
  const given = Object.entries(kinds).map(([name, one]) => [name, name in filter ? required(one) : one]);
  return Object.fromEntries(given) as K;
}

function refusal(where: string, why: string): SlctError {
  return new SlctError("bad_request", `${where}: ${why}`);
}

/** Requires a key, because without one each signal would start a run of its own. */
function keyedOf(where: string, workflow: unknown, options: unknown): unknown {
  if (isRecord(options) && text.fits(options["id"])) return workflow;
  throw refusal(where, "needs the key of the run as the option `id`, a text that is not empty");
}
