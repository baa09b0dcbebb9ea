/** Numbers, ages, countdowns and times of day. */
import { cell } from "../data/cell.ts";

export const minuteMs = 60_000;
export const hourMs = 60 * minuteMs;
export const dayMs = 24 * hourMs;
export const now = cell(Date.now());

export const number = (n: number) => n.toLocaleString("en");
export const count = (n: number, one: string, many = `${one}s`) => `${number(n)} ${n === 1 ? one : many}`;

export function duration(ms: number): string {
  if (ms < minuteMs) return `${Math.max(0, Math.floor(ms / 1000))} s`;
  if (ms < hourMs) return `${Math.floor(ms / minuteMs)} min`;
  return ms < 2 * dayMs ? `${Math.floor(ms / hourMs)} h` : `${Math.floor(ms / dayMs)} d`;
}

/** Formats a duration with the precision that suits its size: `84 ms`, `2.1 s`, `9 min 5 s`, `2 d 3 h`. */
export function timeSpan(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.floor(ms))} ms`;
  if (ms < 10_000) return `${Math.floor(ms / 100) / 10} s`;
  const units = [
    [dayMs, "d"],
    [hourMs, "h"],
    [minuteMs, "min"],
    [1000, "s"],
  ] as const;
  const parts = units.map(([size, unit], n) => ({
    n: Math.floor((ms % (units[n - 1]?.[0] ?? Infinity)) / size),
    unit,
  }));
  const two = parts.slice(parts.findIndex(({ n }) => n > 0)).slice(0, 2);
  return two.flatMap(({ n, unit }) => (n > 0 ? `${number(n)} ${unit}` : [])).join(" ");
}

function countdown(ms: number): string {
  if (ms >= dayMs) return `${number(Math.floor(ms / dayMs))} d ${Math.floor((ms % dayMs) / hourMs)} h`;
  const time = new Date(Math.max(0, ms)).toISOString().slice(11, 19);
  return time.replace(/^(00:)?0?/, "");
}

export function moment(at: number): string {
  const date = new Date(at);
  const [, month, day, year] = date.toDateString().split(" ");
  const time = date.toTimeString().slice(0, 8);
  if (date.toDateString() === new Date().toDateString()) return time;
  return `${Number(day)} ${month}${Number(year) === new Date().getFullYear() ? "" : ` ${year}`}, ${time}`;
}

export const inFull = (at: number) => new Date(at).toJSON();
export const Moment = ({ at }: { at: number }) => <time title={inFull(at)}>{moment(at)}</time>;
/** Shows how long something has lasted. Without an end, the time keeps counting. */
export function Lasted({ from, to }: { from: number; to: number | undefined }) {
  const openMs = now.use() - from;
  return <time>{timeSpan(to === undefined ? Math.max(openMs - (openMs % 1000), 0) : to - from)}</time>;
}
export const Age = ({ at }: { at: number }) => <time title={inFull(at)}>{duration(now.use() - at)}</time>;
export const Countdown = ({ at }: { at: number }) => <time title={inFull(at)}>{countdown(at - now.use())}</time>;
