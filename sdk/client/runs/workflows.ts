/** Calls that await and cancel runs, and settle their promises. */
import { present } from "../../../protocol/frozen/present.ts";
import type { Json, StateOut } from "../../../protocol/http/responses.ts";
import { codingOf, type Access } from "./access.ts";
import { decode } from "../../values/codecs/codec.ts";
import { readMessage, writeSent } from "../../values/codecs/coding.ts";
import { decodeValues, encodeSent } from "../../values/codecs/encoded-values.ts";
import { sending } from "../../values/stored/size.ts";
import { limitMs, type Duration } from "../../values/duration.ts";
import { ignoring, isSlctError, readError, SlctError } from "../../values/errors.ts";
import { writeThrown } from "../../values/frames.ts";
import { explainBriefly } from "../../../runs/views/explanation.ts";
import { startWithSignal } from "./inboxes.ts";
import { endedError } from "../../values/topics.ts";
import { intercept } from "../../values/intercept.ts";
import { fromStored, passing, restore, store, toStored } from "../../values/stored/json.ts";
import { isDoneData } from "../../../runs/format/format.ts";
import { cancelChannel } from "../../../protocol/frozen/names.ts";
import { heartbeatChannel } from "../../../protocol/names.ts";
import type { Completion } from "../../../runs/format/run.ts";
import { bugIn } from "../../../runs/format/pauses.ts";
import { legOf, type MutationOptions, type ReadOptions } from "../http/request.ts";
import { checkUpload } from "./plain-uploads.ts";
import { streamCalls } from "./streams.ts";
import type * as web from "../../values/web.ts";
import { runPath } from "../../../protocol/http/paths.ts";
import type { BriefOut, ProgressOut, RunResultOut } from "../../../protocol/http/runs.ts";
import { sendToRun } from "./routes.ts";
import { startCalls } from "./starts.ts";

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

export type WorkflowCalls = ReturnType<typeof workflowCalls>;

export function workflowCalls(access: Access) {
  return { ...startCalls(access), ...promises(access), ...startWithSignal(access), ...streamCalls(access) };
}

/** Implements the methods `result`, `cancel` and `vars` of a `RunHandle`. */
export function endVerbs(access: Access) {
  const { calls, codecs, clock, interceptors } = access;
  return {
    async result(id: string, options: ResultOptions = {}): Promise<Json> {
      const { Stored, Codec } = await ended(access, id, options);
      const data: unknown = Codec === undefined ? undefined : await decode(codecs, Stored);
      if (Codec !== undefined && !isDoneData(data)) throw noRun(id);
      const stored = isDoneData(data) ? (data.result as Json) : Stored;
      const result = (await readMessage(codingOf(access, options), stored)) as Completion;
      if ("error" in result) throw readError(result.error);
      return restore(result) as Json;
    },

    async cancel(id: string, reason: Json = null, options: CancelOptions = {}): Promise<boolean> {
      const { ahead: Ahead, ...others } = options;
      const chan = cancelChannel(id);
      return intercept(interceptors, "client", { kind: "cancel", id, input: reason, headers: {} }, async () => {
        const Reason = reason === null ? reason : await encodeSent(codecs, chan, toStored(reason, "a reason"));
        const content = { body: { Reason, Ahead: Ahead ? true : undefined }, query: { brief: true } } as const;
        const asked = sendToRun<BriefOut>(access, ["POST", runPath(id, "/cancel")], others, content);
        const done = await asked.then(({ Changed, Repeated = false }) => Changed || Repeated, unlessOnlyChannel);
        if (done !== undefined) return done;
        if (!Ahead && !(await calls.getChannel(chan, others).catch(ignoring("not_found")))?.Receivers) return false;
        return (await calls.closeChannel(chan, reason, others).catch(ignoring("closed"))) !== undefined;
      });
    },

    async vars<Vars = { readonly [name: string]: Json }>(id: string, given: VarsOptions<Vars> = {}): Promise<Vars> {
      const { until, wait = Infinity, ...options } = given;
      const end = clock.now() + limitMs(wait);
      for (let next = {}; ;) {
        const state = await calls.getState(id, { ...options, ...next, journal: false });
        const stored = Object.entries(state.Vars ?? {});
        const vars = Object.fromEntries(stored.map(([name, json]) => [name, fromStored(json)])) as Vars;
        if (until === undefined || until(vars)) return vars;
        if (state.Status === "done" || state.Status === "failed") throw endedError(`run ${id} has ended`);
        const leftMs = end - clock.now();
        if (leftMs <= 0)
          throw notReady({ ...state, ...present({ PausedReason: await decodeValues(codecs, state.PausedReason) }) });
        next = { after: state.Version, wait: leftMs };
      }
    },
  };
}

/** Marks a value that is in its stored form already, so that a send or a close does not convert it again. */
function asItIs(stored: object): Json {
  return fromStored(stored as Json, passing);
}

function promises(access: Access) {
  const { calls: channels } = access;
  return {
    /**
     * Resolves a promise of a run, or completes an activity by its token.
     * @throws SlctError `closed` if it is settled already, or if a repair has replaced it
     */
    async resolve(promise: string, value: unknown, options: MutationOptions = {}): Promise<void> {
      const what = "the value of a promise";
      const coding = codingOf(access, options);
      const stored = store(value, what);
      await checkUpload(access, { id: promise, value: stored.value }, options);
      await sending(what, stored.value, async () =>
        channels.closeChannel(promise, asItIs(await writeSent(coding, promise, stored, true)), options),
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
      await channels.closeChannel(promise, asItIs({ error: writeThrown(error) }), options);
    },
  };
}

/** A state that is no run may wait at the channel of a cancellation too, and a token may have rights for it alone. */
function unlessOnlyChannel(error: unknown): false | undefined {
  return isSlctError(error, "ended") ? false : ignoring("not_found", "forbidden")(error);
}

/** Waits until the run has ended. @throws SlctError `not_ready` after `wait`, or if a bug has paused the run */
async function ended({ requester, clock, codecs }: Access, id: string, options: ResultOptions): Promise<RunResultOut> {
  const end = clock.now() + limitMs(options.wait ?? Infinity);
  for (let after: number | undefined; ;) {
    const leftMs = Math.max(0, end - clock.now());
    const content = { query: { stored: true, after }, waitMs: legOf(leftMs) };
    const out = await requester.call<RunResultOut>("GET", runPath(id, "/result"), options, content).catch((error) => {
      throw isSlctError(error, "not_found") && error.details["reason"] === "no_run" ? noRun(id) : error;
    });
    if (out.Stored !== undefined) return out;
    if (clock.now() >= end || bugIn(out.PausedReason ?? "")) {
      const shown = await decodeValues(codecs, out);
      throw notReady(shown, shown.Awaited);
    }
    // Any other pause may end soon.
    after = out.Status === "paused" ? out.Version : undefined;
  }
}

function noRun(id: string): SlctError {
  return new SlctError("bad_answer", `state ${id} is not that of a run`);
}

/** @param awaited the runs whose results the run waits for */
function notReady(run: ProgressOut | StateOut, awaited: readonly ProgressOut[] = []): SlctError {
  const { Status, PausedReason, LastError } = run;
  return new SlctError("not_ready", `run ${explainBriefly(run, awaited)}`, {
    details: { Status, PausedReason, LastError },
  });
}
