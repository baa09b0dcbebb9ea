/**
 * The times of a schedule.
 *
 * This file is pure: every function gets the time from which it counts.
 */
import { Cron } from "croner";
import { durationMs, type Duration } from "../../values/duration.ts";

/** When a schedule starts its workflow, and what happens if that is not possible. */
export interface Timetable {
  /**
   * Five fields, or six with seconds first: `0 9 * * mon-fri`.
   * @see docs/sdk/schedules.md#cron
   */
  readonly cron?: string;
  /** The time zone of `cron`, such as `Europe/Berlin`. Default UTC. */
  readonly timeZone?: string;
  /** Instead of `cron`: the time between two runs, counted from 1970. `1h` is every full hour, UTC. */
  readonly every?: Duration;
  /**
   * What happens if an earlier run has not ended. Default `skip`.
   * @see docs/sdk/schedules.md#overlap
   */
  readonly overlap?: "skip" | "queue" | "cancel" | "allow";
  /**
   * Which runs start after a time without a worker. Default `one`.
   * @see docs/sdk/schedules.md#missed-runs
   */
  readonly missed?: "one" | "all" | "none";
}

/** A timetable that was replaced while one of its times was overdue. It decides the times up to `until`, unix ms. */
export interface Replaced {
  readonly times: Timetable;
  readonly until: number;
}

/** Gives the first time after `from`, unix ms, or undefined if there is none. */
export type Times = (from: number) => number | undefined;

const dayMs = 86_400_000;
/** The most missed times that are counted at once. Finding one can take a millisecond. */
export const countedMax = 1000;

/**
 * @param replaced the replaced timetables, with the oldest first
 * @throws Error if a timetable is wrong, at the latest when a time is asked for
 */
export function timesOf(times: Timetable, replaced: readonly Replaced[] = []): Times {
  const parts = [...replaced, { times, until: Infinity }].map(({ times, until }) => ({
    after: ownTimes(times),
    until,
  }));
  return (from) => {
    let start = from;
    for (const { after, until } of parts) {
      const at = after(start);
      if (at !== undefined && at <= until) return at;
      start = Math.max(start, until);
    }
    return undefined;
  };
}

/** A time as the clocks of a zone show it, in ms as if that were UTC. */
export interface WallTime {
  readonly ms: number;
  readonly timeZone: string;
}

/** Undefined unless the timetable has fixed times on the wall clock of a zone. */
export function wallTimeOf({ cron, timeZone }: Timetable, at: number): WallTime | undefined {
  return cron !== undefined && timeZone && isFixed(cron) ? { ms: at + offsetsOf(timeZone)(at), timeZone } : undefined;
}

/** When the clocks show this time, by the rules of this worker. Another worker may know other rules for the zone. */
export function instantOf({ ms, timeZone }: WallTime): number {
  return reached(ms, offsetsOf(timeZone));
}

/** Counts the time `first` and those that follow it up to `now`. */
export function countTimes(after: Times, { first, now }: { readonly first: number; readonly now: number }): number {
  let count = 0;
  for (let at: number | undefined = first; at !== undefined && at <= now && count < countedMax; at = after(at)) count++;
  return count;
}

/** The highest values of second, minute, hour, day, month, weekday and year. */
const fieldMax = [59, 59, 23, 31, 12, 6, 9999];

/**
 * The timetable in the form in which it is stored.
 * @throws Error if its `cron` or its `timeZone` is wrong, or if it has no time after `now`
 */
export function checkedTimes(given: Timetable, now: number): Timetable {
  const times = { ...given, ...(given.cron !== undefined && { cron: withRanges(given.cron) }) };
  if (timesOf(times)(now) === undefined) throw new TypeError(`${times.cron} is never due again.`);
  return times;
}

/** Writes steps such as `0/15` as `0-59/15`, which is the stored form. */
export function withRanges(cron: string): string {
  const fields = cron.trim().split(/\s+/);
  const first = fields.length === 5 ? 1 : 0;
  const ranged = fields.map((field, n) =>
    field.replace(/(?<=^|,)(\w*)\//g, (_, start: string) => (start ? `${start}-${fieldMax[first + n]}/` : "*/")),
  );
  return fields.length < 5 || ranged.join() === fields.join() ? cron : ranged.join(" ");
}

function ownTimes({ cron, timeZone, every = 0 }: Timetable): Times {
  if (cron === undefined) {
    const everyMs = durationMs(every);
    return (from) => (Math.floor(from / everyMs) + 1) * everyMs;
  }
  // Without a zone, croner would take that of the worker's machine.
  if (!timeZone) return cronTimes(cron, "UTC");
  return isFixed(cron) && typeof timeZone === "string" ? fixedTimes(cron, timeZone) : cronTimes(cron, timeZone);
}

function cronTimes(cron: string, timezone: string): Times {
  const pattern = new Cron(cron, { timezone });
  return (from) => pattern.nextRun(new Date(from))?.getTime();
}

/** Whether the time of day has neither a wildcard nor a step. */
function isFixed(cron: string): boolean {
  const fields = cron.trim().split(/\s+/);
  if (fields.length < 5) return /^@(?!hourly)/i.test(cron.trim());
  return !/[*?/]/.test(fields.slice(0, fields.length === 5 ? 2 : 3).join());
}

/**
 * Finds the times on the wall clock, and then the first moment at which the clock has reached each. Croner's own rule
 * (`fixedTimeRule`) drops a time if the clocks jump over it to midnight, as in America/Nuuk.
 */
function fixedTimes(cron: string, timeZone: string): Times {
  const onWall = cronTimes(cron, "UTC");
  const offsetAt = offsetsOf(timeZone);
  return (from) => {
    for (let wall = onWall(from + offsetAt(from)); wall !== undefined; wall = onWall(wall)) {
      const at = reached(wall, offsetAt);
      if (at > from) return at;
    }
    return undefined;
  };
}

/** The first moment at which the clock shows `wall` or a later time. */
function reached(wall: number, offsetAt: (at: number) => number): number {
  const hasReached = (at: number) => at + offsetAt(at) >= wall;
  let early = wall - offsetAt(wall + dayMs);
  let late = wall - offsetAt(wall - dayMs);
  if (late <= early) return hasReached(late) ? late : early;
  // The clocks go forward on this day, and may jump over the time.
  if (hasReached(early)) return early;
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2);
    if (hasReached(middle)) late = middle;
    else early = middle;
  }
  return late;
}

/** Gives how far the clocks of a zone are ahead of UTC at a moment, ms. */
function offsetsOf(timeZone: string): (at: number) => number {
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  return (at) => {
    const [, sign = "+", hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(at)) ?? [];
    return (sign === "+" ? 1 : -1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  };
}
