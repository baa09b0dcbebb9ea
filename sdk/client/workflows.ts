/** Calls that start, await and cancel runs, and settle their promises. */
import { withRestart } from "../../runs/format/start.js";
import type { Json, StateOut } from "../../protocol/responses.js";
import { codingOf, serviceOf, type Access } from "./access.js";
import { decode, sealed } from "../values/codec.js";
import { readMessage, writeSent } from "../values/coding.js";
import { decodeValues, encodeSent } from "../values/encoded-values.js";
import { sending } from "../values/size.js";
import { limitMs, type Duration } from "../values/duration.js";
import { ignoring, readError, SlctError } from "../values/errors.js";
import { writeThrown } from "../values/frames.js";
import { explainBriefly } from "../../runs/views/explanation.js";
import { fingerprint } from "../../protocol/frozen/fingerprint.js";
import type { HistoryLink } from "../../runs/format/history.js";
import { historyOption } from "./histories.js";
import { startWithSignal } from "./inboxes.js";
import { withDefinition } from "./limits.js";
import { endedError } from "../values/topics.js";
import { intercept } from "../values/intercept.js";
import { copyOfInput, restore, store, toJson } from "../values/json.js";
import { isDoneData, isRunData } from "../../runs/format/format.js";
import { cancelChannel, resultOwner } from "../../protocol/frozen/names.js";
import { heartbeatChannel } from "../../protocol/names.js";
import { runIdOf, type DefinitionRef } from "../values/reference.js";
import { taskOf, type Completion } from "../../runs/format/run.js";
import { bugReason } from "../../runs/format/pauses.js";
import type { MutationOptions, ReadOptions } from "./request.js";
import { compareInput, noEffectText, type Verdict } from "./other-input.js";
import { checkUpload } from "./plain-uploads.js";
import { restart } from "../../runs/requests/restart.js";
import { runCreator } from "./start-only.js";
import { streamCalls } from "./streams.js";
import {
  newData,
  newSpawn,
  newStates,
  refOf,
  type MessageRef,
  type RunOptions,
  type Started,
  writtenState,
} from "../values/start.js";
import type { StateCalls } from "./states.js";
import type { Clock } from "./clock.js";
import type * as web from "../values/web.js";
import { cancel } from "../../runs/requests/end.js";
import { checkChange, create } from "../../runs/requests/states.js";

/** Options of the start of a run. */
export interface StartOptions extends RunOptions {
  /**
   * The key of the run: `17` starts `order/17`. A second start with the same key has no effect. Default: a random key.
   */
  readonly id?: string;
  /**
   * With `restart`, an ended run with this key is deleted, and a new one starts. A run with a failed compensation
   * throws `owed`.
   */
  readonly ifEnded?: "restart";
  /** The URL of a `serve` handler, which the service calls to execute the run. Default: a worker polls for the run. */
  readonly callback?: string;
  /**
   * A value that identifies this start, such as the body of your HTTP request. If the run was started with another one,
   * the call throws `exists`. Default: a second start has no effect, and the client warns if it finds another input.
   */
  readonly request?: Json;
  /** Aborts the call. The run may have started anyway. */
  readonly signal?: web.AbortSignal;
}

/** Options of the wait for a result. */
export interface ResultOptions extends ReadOptions {
  /** How long to wait. Default: without a limit. */
  readonly wait?: Duration;
}

/** Options of `run.vars`. `wait` is the time for `until`. */
export interface VarsOptions<Vars> extends ResultOptions {
  /**
   * Waits until this function returns a true value for the variables. It can miss a value that changes again at once.
   */
  readonly until?: (vars: Vars) => unknown;
}

/** Options of a cancellation. */
export interface CancelOptions {
  /** If the run does not exist yet, a run that starts later with this ID is cancelled at once. */
  readonly ahead?: boolean;
  /** Aborts the call. The run may have been cancelled anyway. */
  readonly signal?: web.AbortSignal;
}

const heartbeatWait = "10s";

/** The wait for a result checks for a bug after this time. The time doubles after each check, up to `lookMaxMs`. */
const firstLookMs = 1000;
const lookMaxMs = 32_000;
/** One error message looks up at most this many awaited runs. */
const lookupsMax = 3;
/** Timeout of each lookup. It is short, because it delays a caller whose wait is over. */
const lookupMs = 1000;

export type WorkflowCalls = ReturnType<typeof workflowCalls>;

export function workflowCalls(access: Access) {
  return { ...starts(access), ...promises(access), ...startWithSignal(access), ...streamCalls(access) };
}

function starts(access: Access) {
  const { calls: states, codecs, newSeed, interceptors } = access;
  const createRun = runCreator(access.requester);

  /**
   * Refuses a start whose `request` differs from the stored one. A run that has stored none accepts any. The result is
   * then undefined.
   */
  async function checkRequest(id: string, request: string): Promise<Verdict | undefined> {
    const data: unknown = await decode(codecs, (await states.getState(id, { journal: false })).Data);
    if (!isRunData(data) || data.request === undefined) return undefined;
    if ((await decodeValues(codecs, data.request)) === request) return "fine";
    throw new SlctError("exists", `run ${id} was started for another request`, { status: 409 });
  }

  /** handles.ts has the signatures that users see. */
  async function start<Input, Output>(
    given: (DefinitionRef<Input, Output> & MessageRef) | string,
    input?: Input,
    options: StartOptions = {},
  ): Promise<Started<Output>> {
    const workflow = refOf(given);
    const { id: key = crypto.randomUUID(), ifEnded, callback, signal } = options;
    const id = runIdOf(workflow.name, key, workflow.to?.prefix);
    const request = options.request === undefined ? undefined : fingerprint(JSON.stringify(options.request));
    const link = (options as { readonly [historyOption]?: HistoryLink })[historyOption];
    const first = withRestart(newData(workflow, newSeed(), copyOfInput(input)), ifEnded);
    const data = { ...first, ...(link && { input: link }), ...(request !== undefined && { request }) };
    const headers = { ...options.headers };
    const called = callback === undefined ? null : { Type: 1 as const, URI: callback };
    const limits = signal === undefined ? {} : { signal };
    if (ifEnded === "restart") checkChange(serviceOf(access, limits), id, "restart");
    return intercept(interceptors, "client", { kind: "start", id, input, headers }, async () => {
      const spawn = newSpawn(workflow, id, data, Object.assign({}, options, { headers }));
      const plain = newStates(await withDefinition(serviceOf(access, limits), spawn), called);
      const upload = { id, value: data.input, activity: taskOf(data)?.activity, needsAll: workflow.to !== undefined };
      await checkUpload(access, upload, limits);
      const { created, verdict: ofNode } = await sending(`the input of ${id}`, data.input, async () => {
        const coding = codingOf(access, limits);
        const [state, ...others] = await Promise.all(plain.map((one) => writtenState(one, coding)));
        const service = serviceOf(access, limits);
        const body = Object.assign({}, state, { Spawn: others });
        return createRun({ ref: workflow, spawn, written: state?.Data, options }, () =>
          ifEnded === "restart" ? restart(service, id, body, access.warn) : create(service, id, body),
        );
      });
      if (created) return { id, created };
      const known = ofNode ?? (request === undefined ? undefined : await checkRequest(id, request));
      // A chat finds out by itself whether the run that exists has its message.
      const verdict = known ?? (historyOption in options ? "fine" : await compareInput(access, spawn));
      if (verdict !== "fine")
        access.warn(`run ${noEffectText(id, verdict)}, or pass the option \`request\` in every start to get an error`);
      return { id, created };
    });
  }

  return { start };
}

/** The verbs `result`, `cancel` and `vars` of a handle. handles.ts describes them. */
export function endVerbs(access: Access) {
  const { calls, codecs, clock, interceptors } = access;
  return {
    async result(id: string, options: ResultOptions = {}): Promise<Json> {
      const state = await ended(calls, clock, id, options);
      const data: unknown = await decode(codecs, state.Data);
      if (!isDoneData(data)) {
        throw new SlctError("bad_answer", `state ${id} is not that of a run`);
      }
      const result = (await readMessage(codingOf(access, options), data.result as Json)) as Completion;
      if ("error" in result) throw readError(result.error);
      return restore(result) as Json;
    },

    async cancel(id: string, reason: Json = null, options: CancelOptions = {}): Promise<boolean> {
      const { ahead = false, ...others } = options;
      const chan = cancelChannel(id);
      return intercept(interceptors, "client", { kind: "cancel", id, input: reason, headers: {} }, async () => {
        checkChange(serviceOf(access, others), id, "cancel");
        const sent = reason === null ? reason : await encodeSent(codecs, chan, toJson(reason, "a reason"));
        const done = ahead
          ? undefined
          : await cancel(serviceOf(access, others), id, { reason: sent }).catch(
              ignoring("not_found", "ended", "forbidden"),
            );
        if (done !== undefined) return done;
        // A state that is no run may wait at the channel too, and a token may have rights for the channel alone.
        if (!ahead && !(await calls.getChannel(chan, others).catch(ignoring("not_found")))?.Receivers) return false;
        return (await calls.closeChannel(chan, reason, others).catch(ignoring("closed"))) !== undefined;
      });
    },

    async vars<Vars = { readonly [name: string]: Json }>(id: string, given: VarsOptions<Vars> = {}): Promise<Vars> {
      const { until, wait = Infinity, ...options } = given;
      const end = clock.now() + limitMs(wait);
      for (let next = {}; ;) {
        const state = await calls.getState(id, { ...options, ...next, journal: false });
        const vars = (state.Vars ?? {}) as Vars;
        if (until === undefined || until(vars)) return vars;
        if (state.Status === "done" || state.Status === "failed") throw endedError(`run ${id} has ended`);
        const leftMs = end - clock.now();
        if (leftMs <= 0) throw notReady(state);
        next = { after: state.Version, wait: leftMs };
      }
    },
  };
}

function promises(access: Access) {
  const { calls: channels, codecs } = access;
  return {
    /**
     * Resolves a promise of a run, or completes an activity by its token.
     * @throws SlctError `closed` if it is settled already, or if a repair has replaced it
     */
    async resolve(promise: string, value: unknown, options: MutationOptions = {}): Promise<void> {
      const what = "the value of a promise";
      const coding = codingOf(access, options);
      const stored = store(value, what);
      await checkUpload(access, { id: promise, value: stored.value, needsAll: true }, options);
      await sending(what, stored.value, async () =>
        channels.closeChannel(promise, { ...(await writeSent(coding, promise, stored, true)) }, options),
      );
    },

    /**
     * Reports the progress of an activity whose function has returned `pending()`.
     * @returns false if the activity did not take the heartbeat within `wait`, because it has ended or was cancelled
     */
    async heartbeat(
      token: string,
      details: Json = null,
      options: {
        /** How long the activity has to take the heartbeat. Default 10 s. */
        readonly wait?: Duration;
        /** Aborts the call. */
        readonly signal?: web.AbortSignal;
      } = {},
    ): Promise<boolean> {
      const sent = channels.send(heartbeatChannel(token), details, { wait: heartbeatWait, ...options });
      return (await sent.then(() => true, ignoring("not_ready"))) ?? false;
    },

    /**
     * Rejects a promise of a run, or an activity by its token. The code that awaits it gets a {@link Failure}.
     * @throws SlctError `closed` if it is settled already, or if a repair has replaced it
     */
    async reject(promise: string, error: unknown, options: MutationOptions = {}): Promise<void> {
      await channels.closeChannel(promise, await sealed(codecs, { error: writeThrown(error) }), options);
    },
  };
}

/**
 * Waits until a run has ended. Now and then it checks whether a bug has paused the run, because such a run may not end
 * for days.
 */
async function ended(
  states: StateCalls,
  clock: Clock,
  id: string,
  { wait = Infinity, ...options }: ResultOptions,
): Promise<StateOut> {
  const end = clock.now() + limitMs(wait);
  for (let lookMs = firstLookMs; ; lookMs = Math.min(2 * lookMs, lookMaxMs)) {
    const leftMs = Math.max(0, end - clock.now());
    const waitMs = Math.min(leftMs, lookMs);
    const asked = { journal: false, until: "done", wait: waitMs } as const;
    const state = await states.getState(id, Object.assign({}, options, asked));
    // A worker can end a run that somebody has just paused.
    if (state.Status === "done" || (state.Status === "paused" && state.Selects.length === 0)) return state;
    // A worker that has lost its lease holds the state again for a moment, even just after the run's end.
    const isHeld = state.Selects.length === 0 && clock.now() < end;
    if (state.PausedReason?.startsWith(bugReason)) throw notReady(state);
    // A caller with `wait: 0` is polling, so skip the extra requests.
    if (leftMs <= lookMs && !isHeld)
      throw notReady(state, limitMs(wait) > 0 ? await awaitedBy(state, states, options) : []);
  }
}

/** @param awaited the states of the runs whose results the run waits for */
function notReady(state: StateOut, awaited: readonly StateOut[] = []): SlctError {
  const { Status, PausedReason, LastError } = state;
  return new SlctError("not_ready", `run ${explainBriefly(state, awaited)}`, {
    details: { Status, PausedReason, LastError },
  });
}

/**
 * Reads the runs whose results `state` waits for. A failed lookup is skipped, because it would only add to a message.
 */
async function awaitedBy(state: StateOut, states: StateCalls, options: ReadOptions): Promise<StateOut[]> {
  const open = state.Status === "waiting" ? state.Selects.filter(({ Result }) => Result === undefined) : [];
  const ids = open.flatMap(({ Cases }) => Cases).flatMap(({ Chan }) => resultOwner(Chan) ?? []);
  const look = (id: string) => states.getState(id, { ...options, journal: false, timeoutMs: lookupMs }).catch(() => []);
  return (await Promise.all(ids.slice(0, lookupsMax).map(look))).flat();
}
