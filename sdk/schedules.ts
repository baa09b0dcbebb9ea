/**
 * `slct/schedules`: starts workflows at the times of a cron expression, or at fixed intervals.
 *
 * This is the client's half. The worker's half is in library/schedules/scheduler.ts.
 */
import type { StateOut, Status } from "../protocol/http/responses.ts";
import { queuedName } from "../runs/format/internal.ts";
import { scheduleName } from "../protocol/names.ts";
import { timeInKey } from "../runs/format/schedule-keys.ts";
import { isEnvelope } from "../runs/format/run.ts";
import { scheduleIn } from "../runs/views/schedules.ts";
import type { Client } from "./client.ts";
import { accessOf } from "./client/runs/access.ts";
import { decode } from "./values/codecs/codec.ts";
import type { OwnContext } from "./workflow/replay/instance.ts";
import { codeOf, ignoring, isSlctError, SlctError } from "./values/errors.ts";
import { runIdOf, type DefinitionRef } from "./values/reference.ts";
import { planOf, type ScheduleOptions } from "./library/schedules/plan.ts";
import { messages, runKey, type Plan, type Repeat } from "./library/schedules/scheduler.ts";
import type { Timetable } from "./library/schedules/timetable.ts";

export { scheduler } from "./library/schedules/scheduler.ts";
export type { ScheduleOptions, Timetable };

/** A schedule, as {@link schedules} lists it. Times are RFC 3339. */
export interface ScheduleView extends Timetable {
  readonly name: string;
  /** The name of the workflow that the schedule starts. */
  readonly process: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly paused?: true;
  /** The next time at which a run is due. Undefined while the schedule is paused. */
  readonly next?: string;
  /** The ID of the last run that the schedule has started. */
  readonly last?: string;
  /** How many runs `overlap` has left out, and when that happened last. Undefined if none. */
  readonly skippedRuns?: number;
  readonly lastSkipped?: string;
  /** How many times got no run because no worker was there, and when that was found last. Undefined if none. */
  readonly missedRuns?: number;
  readonly lastMissed?: string;
}

/** What {@link schedules} can do. Each call ends when a worker has done it. */
export interface Schedules {
  /**
   * Makes or changes a schedule. Without a change it has no effect.
   * @throws TypeError or RangeError for a wrong option
   */
  set<Input>(
    name: string,
    workflow: DefinitionRef<Input, unknown>,
    input: Input,
    options: ScheduleOptions,
  ): Promise<void>;
  /** Starts no more runs until `resume`. */
  pause(name: string): Promise<void>;
  /** Continues with the next time from now. */
  resume(name: string): Promise<void>;
  /**
   * Starts a run now, even while the schedule is paused. `overlap` counts. Gives the run's ID, or undefined if it was
   * skipped.
   * @param options `at` is an earlier time of the schedule whose run is missing: unix ms, a date, or RFC 3339
   * @throws Failure `exists` if that time has a run, `bad_request` if it is no past time of the schedule
   */
  trigger(name: string, options?: { readonly at?: number | string | Date | undefined }): Promise<string | undefined>;
  /** Runs that have started continue. A queued run does not start. */
  remove(name: string): Promise<void>;
  /**
   * Yields all schedules, each with its workflow (`process`), its `next` time, its `last` run, and its skipped and
   * missed runs. One outage counts at most 1,000 of those.
   */
  list(): AsyncGenerator<ScheduleView>;
}

/** How long a call waits for a worker. */
const responseWait = "30s";
const prefix = `${scheduleName}/`;

/**
 * The schedules of a cluster.
 * ```ts
 * worker({ workflows: [report, ...scheduler.workflows], endpoints });
 * await schedules(client).set("nightly", report, "eu", { cron: "0 2 * * *", timeZone: "Europe/Berlin" });
 * ```
 */
export function schedules(client: Client): Schedules {
  return {
    async set(name, target, input, options) {
      const plan = planOf(target, input, options);
      for (const one of [target.name, queuedName]) runIdOf(one, runKey(name, 0, crypto.randomUUID()));
      if (options.wait !== false) return askAnyway(client, name, "set", plan);
      await deleteIfEnded(client, name);
      await send(client, name, "set", plan);
    },
    pause: async (name) => void (await ask(client, name, "pause")),
    resume: async (name) => void (await ask(client, name, "resume")),
    async trigger(name, { at } = {}) {
      await checkReadable(client, name);
      const id = at === undefined ? ask<string | null>(client, name, "trigger") : repeat(client, name, at);
      return (await id) ?? undefined;
    },
    async remove(name) {
      await askAnyway(client, name, "remove");
      await deleteIfEmpty(client, name);
    },
    async *list() {
      for await (const state of client.states({ prefix, data: false })) {
        const view = scheduleIn<ScheduleView>(state);
        if (view !== undefined) yield view;
      }
    },
  };
}

/**
 * The time for which a schedule has started this run, in unix ms, however late the run begins. For a triggered run it
 * is the time of the trigger, or its `at`. A fork has the time of its original. For other runs it is undefined.
 */
export function scheduledAt(p: { readonly info: { readonly key: string } }): number | undefined {
  return timeInKey(p.info.key) ?? (p as Partial<OwnContext>).instance?.run.data.retried?.scheduledAt;
}

type Verb = Exclude<keyof Schedules, "list">;

async function repeat(client: Client, name: string, at: number | string | Date): Promise<string | null> {
  const input: Repeat = { repeat: new Date(at).getTime() };
  if (Number.isNaN(input.repeat)) throw new RangeError(`\`at\` is not a time: ${String(at)}`);
  return (await ask<{ readonly id: string | null }>(client, name, "trigger", input)).id;
}

/**
 * Checks the codec first. A trigger whose reply the client cannot decode would seem to fail, although it has started
 * its run.
 */
async function checkReadable(client: Client, name: string): Promise<void> {
  const state = await client.getState(prefix + name, { journal: false }).catch(ignoring("not_found"));
  if (isEnvelope(state?.Data)) await decode(accessOf(client)?.codecs ?? [], state.Data);
}

/**
 * A schedule may have been cancelled or terminated as a run. Its object then refuses all messages, until it is
 * deleted. So this deletes such an object, and asks again.
 */
async function askAnyway(client: Client, name: string, verb: Verb, plan: Plan | null = null): Promise<void> {
  try {
    await ask(client, name, verb, plan);
  } catch (error) {
    if (codeOf(error) !== "ended") throw error;
    await deleteIfEnded(client, name);
    await ask(client, name, verb, plan);
  }
}

async function deleteIfEnded(client: Client, name: string): Promise<void> {
  const state = await client.getState(prefix + name, { journal: false }).catch(ignoring("not_found"));
  if (state !== undefined && hasEnded(state.Status)) await deleteIfUnchanged(client, state);
}

function hasEnded(status: Status): boolean {
  return status === "done" || status === "failed";
}

/**
 * Stores a call for a worker.
 *
 * @returns the ID of the run that gets its result
 */
async function send(client: Client, name: string, verb: Verb, input: Plan | Repeat | null): Promise<string> {
  if (typeof name !== "string") throw new TypeError(`The name of a schedule must be a string, not ${typeof name}.`);
  const isRepeat = input !== null && "repeat" in input;
  const message: DefinitionRef<never, unknown> = messages.of(name)[isRepeat ? "due" : verb];
  const { id } = await client.start(message, input as never, { headers: (!isRepeat && input?.headers) || {} });
  return id;
}

async function ask<T>(client: Client, name: string, verb: Verb, input: Plan | Repeat | null = null): Promise<T> {
  const id = await send(client, name, verb, input);
  try {
    return await client.run<T>(id).result({ wait: responseWait });
  } catch (error) {
    // Only a trigger has a result. The other calls have succeeded, even if this client lacks the codec of the worker.
    const isUnread = isSlctError(error, "bad_answer") && verb !== "trigger";
    if (isUnread && (await client.run(id).get({ values: "none" })).Status === "completed") return undefined as T;
    // The message has created an object for a schedule that does not exist.
    if (codeOf(error) === "not_found") await deleteIfEmpty(client, name).catch(() => undefined);
    if (!isSlctError(error, "not_ready")) throw error;
    const what = `\`${verb}\` of the schedule ${name} got no reply within ${responseWait}, and stays in its queue`;
    const advice = "Does a worker have `...scheduler.workflows`?";
    const option = verb === "set" ? " To continue without a worker, give `wait: false`." : "";
    throw new SlctError("not_ready", `${what}. ${advice}${option} (${error.message})`, {
      details: error.details,
      cause: error,
    });
  }
}

/**
 * Deletes the object only while it waits for a message. A message that arrives meanwhile changes the version, and a
 * later one creates the object again.
 */
async function deleteIfEmpty(client: Client, name: string): Promise<void> {
  const state = await client.getState(prefix + name, { journal: false }).catch(ignoring("not_found"));
  if (state?.Status !== "waiting" || Object.keys(state.Vars ?? {}).length > 0) return;
  await deleteIfUnchanged(client, state);
}

async function deleteIfUnchanged(client: Client, { ID, Version }: StateOut): Promise<void> {
  await client.deleteState(ID, { force: true, ifVersion: Version }).catch(ignoring("version_mismatch", "not_found"));
}
