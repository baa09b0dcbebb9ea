/**
 * `slct/schedules`: starts processes at the times of a cron expression, or at equal distances.
 *
 * A schedule is a keyed object that sends itself a message for its next time. So it needs a worker only when something is
 * due, and cannot start a run twice.
 */
import { Cron } from "croner";
import { otherwise, type Client, type Duration, type Json } from "./client.js";
import { durationMs, isLimit } from "./client/duration.js";
import { Failure, unless } from "./client/errors.js";
import { copyOfInput, inputOf, storedInput, type StoredInput } from "./client/input.js";
import { processId } from "./client/names.js";
import type { ProcessRef } from "./client/process-data.js";
import type { ProcessContext } from "./process/context.js";
import { process } from "./process/definition.js";
import { unlessClosed } from "./process/effects.js";
import type { OwnContext } from "./process/host.js";
import { object, type ObjectContext, type ObjectDefinition } from "./process/object.js";

/** When a schedule starts its process, and what happens if that is not possible. */
export interface Timetable {
  /** Five fields, or six with seconds first: `0 9 * * mon-fri`. */
  readonly cron?: string;
  /** The time zone of `cron`, such as `Europe/Berlin`. Default UTC. */
  readonly timeZone?: string;
  /** Instead of `cron`: the time between two runs, counted from 1970. `1h` is every full hour, UTC. */
  readonly every?: Duration;
  /**
   * If the last run has not ended: `skip` this one (default), start it afterwards (`queue`), `cancel` the last one first,
   * or `allow` both.
   */
  readonly overlap?: "skip" | "queue" | "cancel" | "allow";
  /**
   * Runs that were missed because no worker was there: `one` run for all (default), `all` of them, or `none`. They come at
   * once, so `all` needs `overlap: "allow"`.
   */
  readonly missed?: "one" | "all" | "none";
}

/** A schedule, as {@link schedules} lists it. Times are RFC 3339. */
export interface ScheduleView extends Timetable {
  readonly name: string;
  readonly process: string;
  readonly paused?: true;
  /** Undefined while it is paused. */
  readonly next?: string;
  /** ID of the last run that it has started. */
  readonly last?: string;
}

/** What {@link schedules} can do. Each call ends when a worker has done it. */
export interface Schedules {
  /** Makes or changes a schedule. Call it at each start of your program: without a change it has no effect. */
  set<Input>(name: string, process: ProcessRef<Input, unknown>, input: Input, times: Timetable): Promise<void>;
  pause(name: string): Promise<void>;
  /** Goes on with the next time from now. */
  resume(name: string): Promise<void>;
  /** Starts a run now, also while it is paused. `overlap` counts. Gives the run's ID, or undefined if it was skipped. */
  trigger(name: string): Promise<string | undefined>;
  remove(name: string): Promise<void>;
  list(): AsyncGenerator<ScheduleView>;
}

/** The process to start, as JSON. */
type Target = Pick<ProcessRef<Json, unknown>, "name" | "version" | "task" | "within" | "timeout" | "priority">;

interface Plan extends StoredInput {
  readonly process: Target;
  readonly times: Timetable;
}

interface State {
  readonly plan?: Plan;
  /** The message for the next time, and that time. */
  readonly next?: { readonly message: string; readonly at: number };
  /** IDs of the last run, and of the one that it may have to wait for. */
  readonly last?: string;
  readonly before?: string | undefined;
}

type Schedule = ObjectContext<State>;

interface Handlers {
  readonly [name: string]: (o: Schedule, input: never) => unknown;
  readonly set: (o: Schedule, plan: Plan) => void;
  readonly pause: (o: Schedule) => void;
  readonly resume: (o: Schedule) => void;
  readonly trigger: (o: Schedule) => Promise<string | null>;
  readonly remove: (o: Schedule) => void;
  readonly due: (o: Schedule, at: number) => Promise<void>;
}

const objectName = "slct.schedule";
/** A run that begins later than this was missed. */
const graceMs = 60_000;
const everyMinMs = 1000;
/** How long a call waits for a worker. */
const answerWait = "30s";
/** How often a queued run checks that the run before it has not been deleted. */
const lookEvery = "10m";

const schedule: ObjectDefinition<Handlers> = object<State, Handlers>(
  objectName,
  { version: 1 },
  {
    initial: () => ({}),
    handlers: {
      set: (o, plan) => {
        if (JSON.stringify(plan) === JSON.stringify(o.state.plan)) return;
        o.state = { ...o.state, plan };
        if (o.vars["paused"] !== true) aim(o, o.now());
        Object.assign(o.vars, { process: plan.process.name, times: plan.times });
      },
      pause: (o) => {
        planOf(o);
        forget(o);
        o.vars["paused"] = true;
      },
      resume: (o) => {
        planOf(o);
        delete o.vars["paused"];
        if (o.state.next === undefined) aim(o, o.now());
      },
      trigger: async (o) => (await begin(o, runKey(o.key, o.now(), o.uuid()))) ?? null,
      remove: (o) => {
        forget(o);
        o.state = {};
        for (const name of Object.keys(o.vars)) delete o.vars[name];
      },
      due: async (o, at) => {
        const { plan, next } = o.state;
        // A time of an earlier plan may be on its way when that changes.
        if (plan === undefined || next?.at !== at) return;
        const isMissed = o.now() - at > graceMs;
        if (!isMissed || plan.times.missed !== "none") await begin(o, runKey(o.key, at));
        aim(o, plan.times.missed === "all" ? at : o.now());
      },
    },
  },
);

/** Waits for the end of the run before it. */
const queued = process(
  `${objectName}.queued`,
  { version: 1 },
  async (p, { before, run, input, id }: { before: string; run: Target; input: Json; id: string }) => {
    await p.loop(null, async (_, p) => {
      const { tag } = await p.select({ over: p.result(before), look: p.after(lookEvery) });
      return tag === "look" && (await runs(p, before)) ? null : p.done();
    });
    return p.call<Json, unknown>({ ...run, bound: true }, input, { id });
  },
);

/** The schedules as keyed objects. Give `processes` to a worker, beside those that are to be started. */
export const scheduler: ObjectDefinition<Handlers> = { ...schedule, processes: [...schedule.processes, queued] };

function planOf(o: Schedule): Plan {
  if (o.state.plan === undefined) throw new Failure(`there is no schedule ${o.key}`, { code: "not_found" });
  return o.state.plan;
}

/** Sends the object a message for the first time after `from`. */
function aim(o: Schedule, from: number): void {
  forget(o);
  const at = timeAfter(planOf(o).times, from);
  if (at === undefined) return;
  // Otherwise all runs would be one endless trace.
  programOf(o).setHeaders();
  const { id } = o.spawn(schedule.of(o.key).due, at, { startAt: at });
  o.state = { ...o.state, next: { message: id, at } };
  o.vars["next"] = new Date(at).toISOString();
}

function forget(o: Schedule): void {
  const { next, ...rest } = o.state;
  if (next !== undefined && next.at > o.now()) o.cancel(next.message);
  o.state = rest;
  delete o.vars["next"];
}

/** @param trigger tells a triggered run from others of the same moment */
function runKey(name: string, at: number, trigger?: string): string {
  return `${name}-${new Date(at).toISOString()}${trigger === undefined ? "" : `-${trigger.slice(0, 8)}`}`;
}

/** Starts a run, unless the rule for overlaps forbids it. */
async function begin(o: Schedule, id: string): Promise<string | undefined> {
  const { process: run, times } = planOf(o);
  const input = inputOf(planOf(o)) as Json;
  const { overlap = "skip" } = times;
  const { last, before } = o.state;
  const isBusy = overlap !== "allow" && last !== undefined && (await runs(o, last));
  if (isBusy && overlap === "skip") return undefined;
  // One run waits already.
  if (isBusy && overlap === "queue" && before !== undefined && (await runs(o, before))) return undefined;
  if (isBusy && overlap === "cancel") unlessClosed(() => o.cancel(last, "its next run begins"));
  const child = isBusy ? o.spawn(queued, { before: last, run, input, id }, { id }) : o.spawn(run, input, { id });
  o.state = { ...o.state, last: child.id, before: isBusy ? last : undefined };
  o.vars["last"] = child.id;
  return child.id;
}

async function runs(o: ProcessContext, id: string): Promise<boolean> {
  if ((await o.select({ over: o.result(id), runs: otherwise() })).tag === "over") return false;
  // A run that was deleted never has a result.
  return o.step("look", () => programOf(o).hasState?.(id) ?? true).catch(() => true);
}

function programOf(o: ProcessContext) {
  return (o as OwnContext).program;
}

/** @throws TypeError */
function checkRules({ overlap = "skip", missed = "one", ...rest }: Timetable): void {
  const other = Object.keys(rest).find((name) => !["cron", "timeZone", "every"].includes(name));
  if (other !== undefined)
    throw new TypeError(`A schedule has cron, timeZone, every, overlap and missed, not ${other}.`);
  if (!["skip", "queue", "cancel", "allow"].includes(overlap)) throw new TypeError(`overlap cannot be ${overlap}.`);
  if (!["one", "all", "none"].includes(missed)) throw new TypeError(`missed cannot be ${missed}.`);
}

/** The first time after `from`, unix ms; undefined if there is none. @throws Error if the timetable is wrong */
function timeAfter({ cron, timeZone = "UTC", every }: Timetable, from: number): number | undefined {
  if ((cron === undefined) === (every === undefined)) throw new TypeError("A schedule needs either `cron` or `every`.");
  if (cron !== undefined) return new Cron(cron, { timezone: timeZone }).nextRun(new Date(from))?.getTime();
  const everyMs = durationMs(every ?? 0);
  if (!(everyMs >= everyMinMs && everyMs < Infinity)) throw new TypeError("`every` must be a second or longer.");
  return (Math.floor(from / everyMs) + 1) * everyMs;
}

/**
 * The schedules of a cluster.
 * ```ts
 * worker({ processes: [report, ...scheduler.processes], endpoints });
 * await schedules(client).set("nightly", report, "eu", { cron: "0 2 * * *", timeZone: "Europe/Berlin" });
 * ```
 */
export function schedules(client: Client): Schedules {
  const idOf = (name: string) => `${objectName}/${name}`;
  async function tell<T>(message: ProcessRef<never, T>, input: unknown = null): Promise<T> {
    return client.result<T>(await client.start(message, input as never), { wait: answerWait });
  }
  return {
    async set(name, target, input, times) {
      if (timeAfter(times, Date.now()) === undefined) throw new TypeError(`${times.cron} is never due again.`);
      const { wrap, task, within, version, timeout, priority, isExternal } = target;
      checkRules(times);
      for (const one of [target, queued]) processId(one.name, runKey(name, 0, crypto.randomUUID()));
      if ((target as { readonly to?: unknown }).to) throw new TypeError("A schedule starts processes, not messages.");
      const run = {
        name: target.name,
        version,
        task,
        within,
        priority,
        isExternal,
        ...(isLimit(timeout) && { timeout }),
      };
      const given = copyOfInput(wrap === undefined ? input : wrap(input), "the input of a schedule");
      await tell(schedule.of(name).set, { process: run, ...storedInput(given), times });
    },
    pause: async (name) => void (await tell(schedule.of(name).pause)),
    resume: async (name) => void (await tell(schedule.of(name).resume)),
    trigger: async (name) => (await tell(schedule.of(name).trigger)) ?? undefined,
    async remove(name) {
      await tell(schedule.of(name).remove);
      const { Vars, Version } = await client.getState(idOf(name), { journal: false });
      // Somebody may have made it again meanwhile.
      if (Vars?.["process"] === undefined)
        await client.deleteState(idOf(name), { force: true, ifVersion: Version }).catch(unless("version_mismatch"));
    },
    async *list() {
      for await (const { ID, Vars = {} } of client.states({ prefix: idOf("") })) {
        const { times, ...shown } = Vars as unknown as Omit<ScheduleView, "name"> & { times?: Timetable };
        if (times !== undefined) yield { name: ID.slice(idOf("").length), ...times, ...shown };
      }
    },
  };
}
