/** Numbers, ages, countdowns and times of day. */
import { cell } from "../data/cell.js";

export const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
export const now = cell(Date.now());

export const number = (n: number) => n.toLocaleString("en");
export const count = (n: number, one: string, many = `${one}s`) => `${number(n)} ${n === 1 ? one : many}`;

export function duration(ms: number): string {
  if (ms < minuteMs) return `${Math.max(0, Math.floor(ms / 1000))} s`;
  if (ms < hourMs) return `${Math.floor(ms / minuteMs)} min`;
  return ms < 2 * dayMs ? `${Math.floor(ms / hourMs)} h` : `${Math.floor(ms / dayMs)} d`;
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
export const Age = ({ at }: { at: number }) => <time title={inFull(at)}>{duration(now.use() - at)}</time>;
export const Countdown = ({ at }: { at: number }) => <time title={inFull(at)}>{countdown(at - now.use())}</time>;
