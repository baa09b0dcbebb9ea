/**
 * A schedule is a keyed object that sends itself a message for its next time. So it needs a worker only when something is
 * due, and cannot start a run twice.
 */
import { inputOfOldPlan, lookAtOldRuns, ofOldPlan, oldRunsOf, releasedHolder, type OldRuns } from "./old-schedules.ts";
import type { Json } from "../../client.ts";
import { Failure, isSlctError } from "../../values/errors.ts";
import { inputOf, passing, toStored } from "../../values/stored/json.ts";
import type { StoredInput, RunHeaders } from "../../../runs/format/run.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { keySeed, secret } from "../../../runs/format/random.ts";
import { queuedName } from "../../../runs/format/internal.ts";
import { scheduleName } from "../../../protocol/names.ts";
import type { RunOptions } from "../../values/start.ts";
import { unlessClosed } from "../../workflow/operations/effects.ts";
import type { OwnContext } from "../../workflow/replay/instance.ts";
import { object, type ObjectContext, type ObjectDefinition } from "../object.ts";
import { decide, isAlive, listedMax, watched, type Run, type RunWithStanding } from "./overlap.ts";
import { forgottenRuns, holder, lookAt, lookAtAll, type Target } from "./runs.ts";
import {
  checkedTimes,
  countedMax,
  countTimes,
  instantOf,
  timesOf,
  wallTimeOf,
  type Replaced,
  type Timetable,
  type WallTime,
} from "./timetable.ts";

export interface Plan extends StoredInput, Pick<RunOptions, "labels" | "headers"> {
  /** `input` is a value like any other in the message, and the input of a schema. Old plans lack this field. */
  readonly hasValue?: true;
  readonly process: Target;
  readonly times: Timetable;
  /** The expression as it was given, if `times` has it in another form. */
  readonly cron?: string;
  /** The sender has no parser of cron expressions, so the worker checks `times`. This field is not stored. */
  readonly isUnchecked?: true;
  /** A hosted worker has declared the schedule. It belongs to these workflows, each with its version. */
  readonly declared?: { readonly [workflow: string]: string };
}

interface State extends OldRuns {
  readonly plan?: Plan;
  /** The message for the next time, and that time. */
  readonly next?: { readonly message: string; readonly at: number; readonly wall?: WallTime } | undefined;
  /** The last time that was due. The next one follows it on the wall clock, even if the rules of its zone change. */
  readonly ran?: WallTime | undefined;
  readonly replaced?: readonly Replaced[] | undefined;
  /** The runs that can overlap with the next one, the oldest first. */
  readonly runs?: readonly Run[];
}

type Schedule = ObjectContext<State>;

export interface Handlers {
  readonly [name: string]: (o: Schedule, input: never) => unknown;
  readonly set: (o: Schedule, plan: Plan) => void;
  readonly pause: (o: Schedule) => void;
  readonly resume: (o: Schedule) => void;
  readonly trigger: (o: Schedule) => Promise<string | null>;
  readonly remove: (o: Schedule) => Promise<void>;
  readonly due: (o: Schedule, at: number) => Promise<void>;
}

/** The input of `due` that asks for the run of an earlier time. */
export interface Repeat {
  readonly repeat: number;
}

/** A run that begins later than this was missed. */
const graceMs = 60_000;
/** The headers of the common propagators of traces. With them, all runs would be one endless trace. */
const traceHeader =
  /^(traceparent|tracestate|b3|x-b3-.*|uber-trace-id|ot-tracer-.*|x-amzn-trace-id|x-cloud-trace-context|x-datadog-.*|sentry-trace)$/i;

const handlers: Handlers = {
  set: (o, given) => {
    // The message has the headers of the option and those of interceptors.
    const headers = Object.entries(o.headers).filter(([name]) => !traceHeader.test(name));
    const plan = { ...checked(o, given), ...(headers.length > 0 && { headers: Object.fromEntries(headers) }) };
    const { plan: old, next, replaced = [] } = o.state;
    const isOverdue = next !== undefined && next.at <= o.now();
    if (!isOverdue && JSON.stringify(plan) === JSON.stringify(old)) return;
    o.state = { ...o.state, plan, ...(old && { runs: runsOf(o) }) };
    if (old && isOverdue) {
      // The times up to now are those of the old timetable.
      if (JSON.stringify(plan.times) !== JSON.stringify(old.times))
        o.state = { ...o.state, replaced: [...replaced, { times: old.times, until: o.now() }] };
      // The first message for this time may have been lost. Only one of them counts.
      remind(o, next.at, next.wall);
    } else if (o.vars["paused"] !== true) aim(o, o.now());
    const times = { ...plan.times, ...(plan.cron && { cron: plan.cron }) };
    for (const name of ["labels", "removed", "declared"]) delete o.vars[name];
    Object.assign(
      o.vars,
      { process: plan.process.name, times },
      present({ labels: plan.labels, declared: plan.declared }),
    );
  },
  pause: (o) => {
    planOf(o);
    miss(o, overdue(o), "it was paused before a worker could start them");
    forget(o);
    o.state = { ...o.state, replaced: undefined };
    o.vars["paused"] = true;
  },
  resume: (o) => {
    planOf(o);
    delete o.vars["paused"];
    if (o.state.next === undefined) aim(o, o.now());
  },
  trigger: (o) => {
    setHeaders(o, { ...planOf(o).headers, ...o.headers });
    return begin(o, runKey(o.key, o.now(), o.uuid()));
  },
  remove: async (o) => {
    setHeaders(o, { ...o.state.plan?.headers, ...o.headers });
    const alive = (await lookAtAll(o, runsOf(o))).filter(isAlive);
    for (const run of alive) if (run.standing === "held") cancel(o, run, "its schedule was removed");
    forget(o);
    // A new schedule with this name must not overlap with the runs of this one.
    o.state = { runs: watched(alive) };
    for (const name of Object.keys(o.vars)) delete o.vars[name];
    if (alive.length > 0) o.vars["removed"] = true;
  },
  due: async (o, at: number | Repeat) => {
    // The published type of this handler has no result.
    if (typeof at === "object") return (await repeat(o, at.repeat)) as never;
    const { plan, next } = o.state;
    // A time of an earlier plan may be on its way when that changes.
    if (plan === undefined || next?.at !== at) return;
    const { missed = "one" } = plan.times;
    const isWanted = missed !== "none" || o.now() - at <= graceMs;
    setHeaders(o, { ...o.headers, ...plan.headers });
    if (isWanted) await begin(o, runKey(o.key, at), keysAt(o, at));
    if (missed !== "all") miss(o, overdue(o) - (isWanted ? 1 : 0), `no worker was there in time (missed: ${missed})`);
    o.state = { ...o.state, ran: next.wall };
    aim(o, missed === "all" ? at : Math.max(at, o.now()));
  },
};

const define = (version: number) =>
  object<State, Handlers>(scheduleName, { version }, { initial: () => ({}), handlers });
const schedule: ObjectDefinition<Handlers> = define(2);

/** Clients send messages of version 1. Workers move them to their version. */
export const messages: ObjectDefinition<Handlers> = define(1);

const workflows = [...schedule.workflows, releasedHolder, holder].map((one) => ({
  ...one,
  passesValues: true as const,
}));

/** The schedules as keyed objects. Give `workflows` to a worker, together with those that are to be started. */
export const scheduler: ObjectDefinition<Handlers> = {
  ...schedule,
  workflows,
};

/** @param trigger a random string that tells a triggered run from others of the same moment */
export function runKey(name: string, at: number, trigger?: string): string {
  return `${name}-${new Date(at).toISOString()}${trigger === undefined ? "" : `-${trigger.slice(0, 8)}`}`;
}

/** The seed of the idempotency keys of the run for this time. After a restore, another time may have its position. */
function keysAt(o: Schedule, at: number): string {
  return secret(keySeed((o as Schedule & OwnContext).instance.run.data.seed), "time", String(at));
}

function planOf(o: Schedule): Plan {
  if (o.state.plan === undefined) throw new Failure(`there is no schedule ${o.key}`, { code: "not_found" });
  return o.state.plan;
}

function checked(o: Schedule, { isUnchecked, ...plan }: Plan): Plan {
  if (!isUnchecked) return plan;
  const { cron } = plan.times;
  try {
    const times = checkedTimes(plan.times, o.now());
    return { ...plan, times, ...(cron !== undefined && times.cron !== cron && { cron }) };
  } catch (error) {
    const message = `the schedule ${o.key} has a wrong cron expression or time zone: ${(error as Error).message}`;
    throw new Failure(message, { code: "bad_request" });
  }
}

/** Starts the run of an earlier time. It gets the ID that it would have had then, so no time has two runs. */
async function repeat(o: Schedule, at: number): Promise<{ readonly id: string | null }> {
  const plan = planOf(o);
  const refusal = (why: string) => new Failure(`${new Date(at).toISOString()} ${why}`, { code: "bad_request" });
  if (at > o.now()) throw refusal("has not come yet");
  const next = timesOf(plan.times)(at - 1);
  const hint = next === undefined ? "" : `. Its next time after that is ${new Date(next).toISOString()}`;
  if (next !== at) throw refusal(`is not a time of the schedule ${o.key}${hint}`);
  const key = runKey(o.key, at);
  const id = `${plan.process.name}/${key}`;
  const sight = await lookAt(o, id);
  if (sight !== "absent" && sight !== "unknown")
    throw new Failure(`the run ${id} exists. To repeat its work, retry, reset or fork it`, { code: "exists" });
  // A run that was cancelled in the queue has left its holder, which would keep the new one from starting.
  const holding = await lookAt(o, `${queuedName}/${key}`);
  if (holding !== "absent" && holding !== "unknown")
    throw new Failure(`the queued run ${queuedName}/${key} exists. If it has ended, delete it first`, {
      code: "exists",
    });
  setHeaders(o, { ...plan.headers, ...o.headers });
  return { id: await begin(o, key) };
}

/** Plans the first time after `from`. */
function aim(o: Schedule, from: number): void {
  forget(o);
  const replaced = o.state.replaced?.filter(({ until }) => until > from);
  o.state = { ...o.state, replaced: replaced?.length ? replaced : undefined };
  const { times } = planOf(o);
  const { ran } = o.state;
  const at = timesOf(times, replaced)(ran ? Math.max(from, instantOf(ran)) : from);
  if (at !== undefined) remind(o, at, wallTimeOf(times, at));
}

/** Sends the object the message for a time. */
function remind(o: Schedule, at: number, wall: WallTime | undefined): void {
  // The next time begins a trace of its own, and this message ends in the trace in which it began.
  const own = { ...o.headers };
  setHeaders(o, planOf(o).headers);
  const { id } = o.spawn(schedule.of(o.key).due, at, { startAt: at });
  setHeaders(o, own);
  o.state = { ...o.state, next: present({ message: id, at, wall }) };
  o.vars["next"] = new Date(at).toISOString();
}

function forget(o: Schedule): void {
  const { next, ...rest } = o.state;
  if (next !== undefined && next.at > o.now()) unlessClosed(() => o.run(next.message).cancel());
  o.state = rest;
  delete o.vars["next"];
}

/** The number of times that have come and were not handled. */
function overdue(o: Schedule): number {
  const { next, replaced } = o.state;
  return next ? countTimes(timesOf(planOf(o).times, replaced), { first: next.at, now: o.now() }) : 0;
}

/** Starts a run, unless the rule for overlaps forbids it. Returns the ID of the run, or of its holder. */
async function begin(o: Schedule, key: string, keys?: string): Promise<string | null> {
  const { process: target, times, labels, hasValue, none, dates, input: given } = planOf(o);
  const { overlap = "skip" } = times;
  const run = hasValue ? target : ofOldPlan(target);
  const value = hasValue ? given : inputOfOldPlan(toStored(given, "an input"));
  const input = inputOf({ input: value, none, dates }, passing) as Json;
  // With `allow`, the schedule looks at earlier runs only to shorten its list. It keeps the list, because the rule may
  // change later.
  const mustLook = overlap !== "allow" || runsOf(o).length >= listedMax;
  const seen = mustLook ? await earlierRuns(o) : [];
  const { next, alive, cancel: cancelled } = decide(overlap, seen);
  const earlier = mustLook ? watched(seen) : runsOf(o).filter(({ prefix }) => prefix === undefined);
  const runs = [...forgottenRuns(o, `${run.name}/${o.key}-`), ...earlier];
  o.state = { ...o.state, runs, last: undefined, before: undefined };
  const why = `${alive[0]?.id} has not ended (overlap: ${overlap})`;
  for (const one of cancelled) {
    cancel(o, one, "its next run begins");
    if (one.standing === "held") skip(o, one.id, why);
  }
  const id = `${run.name}/${key}`;
  if (next === "skip") return skip(o, id, why);
  let child: { readonly id: string };
  try {
    child =
      next === "start"
        ? o.spawn(run, input, { id: key, labels, ...present({ keys }) })
        : o.spawn(holder, { earlier, run, input, id: key, ...(labels && { labels }) }, present({ id: key, keys }));
  } catch (error) {
    if (!isSlctError(error, "exists")) throw error;
    return skip(o, id, "it exists with another input");
  }
  o.state = { ...o.state, runs: [...runs, next === "start" ? { id } : { id, holder: child.id }] };
  o.vars["last"] = child.id;
  return child.id;
}

async function earlierRuns(o: Schedule): Promise<readonly RunWithStanding[]> {
  await lookAtOldRuns(o, o.state);
  return lookAtAll(o, runsOf(o));
}

function runsOf({ state }: Schedule): readonly Run[] {
  return state.runs ?? oldRunsOf(state, state.plan?.process.name);
}

function cancel(o: Schedule, { id, holder, standing }: RunWithStanding, reason: string): void {
  // A holder passes its cancellation on to a run that it has just started.
  if (holder !== undefined) unlessClosed(() => o.run(holder).cancel(reason));
  if (standing === "open") unlessClosed(() => o.run(id).cancel(reason));
}

function skip(o: Schedule, id: string, why: string): null {
  o.vars["skippedRuns"] = Number(o.vars["skippedRuns"] ?? 0) + 1;
  o.vars["lastSkipped"] = new Date(o.now()).toISOString();
  o.log.warn(`schedule ${o.key} skips the run ${id}: ${why}`, { schedule: o.key, skippedRuns: 1 });
  return null;
}

function miss(o: Schedule, count: number, why: string): void {
  if (count <= 0) return;
  o.vars["missedRuns"] = Number(o.vars["missedRuns"] ?? 0) + count;
  o.vars["lastMissed"] = new Date(o.now()).toISOString();
  const runs = `${count >= countedMax - 1 ? "at least " : ""}${count} ${count === 1 ? "run" : "runs"}`;
  o.log.warn(`schedule ${o.key} has missed ${runs}: ${why}`, { schedule: o.key, missedRuns: count });
}

function setHeaders(o: Schedule, headers: RunHeaders | undefined): void {
  (o as Schedule & OwnContext).instance.setHeaders(headers);
}
