/**
 * The time axis of the waterfall. Pure.
 *
 * It is linear, except that it shortens each long time without work. So a wait of days leaves room for steps of
 * milliseconds. Places and widths are parts of the whole width, from 0 to 1.
 */
import { lengthOf, type Slice } from "../../runs/views/time-spent.ts";

export interface Stretch {
  readonly from: number;
  readonly to: number;
  readonly left: number;
  readonly width: number;
  readonly isShortened: boolean;
}

/** The timeline shortens an idle time only if it lasts at least this long. */
const shortenedMsMin = 1000;
const shortenedWidthMax = { each: 0.14, all: 0.5 };
const tickWidthMin = 0.13;
const second = 1000;
const minute = 60_000;
const hour = 3_600_000;
const day = 86_400_000;
const tickSteps = [
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500],
  ...[second, minute].flatMap((unit) => [1, 2, 5, 10, 30].map((n) => n * unit)),
  ...[hour, 3 * hour, 12 * hour, day, 7 * day, 30 * day, 365 * day],
];

export function scaleOf(slices: readonly Slice[]): Stretch[] {
  const workMs = lengthOf(slices.filter(({ use }) => use === "work"));
  const long = slices.filter(({ from, to, use }) => use !== "work" && to - from > Math.max(shortenedMsMin, workMs / 2));
  const wanted = Math.min(shortenedWidthMax.all, shortenedWidthMax.each * long.length);
  const helps = workMs > 0 && lengthOf(long) > wanted * lengthOf(slices);
  const shortened = new Set(helps ? long : []);
  const share = helps ? wanted : 0;

  const parts: { from: number; to: number; isShortened: boolean }[] = [];
  for (const slice of slices) {
    const last = parts.at(-1);
    const isShortened = shortened.has(slice);
    if (last && !last.isShortened && !isShortened) last.to = slice.to;
    else parts.push({ from: slice.from, to: slice.to, isShortened });
  }
  // The weight grows with the length, so that the longer of two shortened times is still the wider one.
  const weightOf = ({ from, to }: Pick<Slice, "from" | "to">) => Math.log((2 * (to - from)) / shortenedMsMin);
  const weights = [...shortened].reduce((sum, slice) => sum + weightOf(slice), 0);
  const linearMs = lengthOf(slices) - lengthOf([...shortened]);
  let left = 0;
  return parts.map((part) => {
    const width = part.isShortened ? (share * weightOf(part)) / weights : ((1 - share) * lengthOf([part])) / linearMs;
    left += width;
    return { ...part, left: left - width, width };
  });
}

export function placeOf(scale: readonly Stretch[], at: number): number {
  const stretch = scale.find(({ to }) => at <= to);
  if (!stretch) return Math.min(1, scale.length);
  return stretch.left + (stretch.width * Math.max(0, at - stretch.from)) / (stretch.to - stretch.from);
}

/** Round times within a linear stretch, counted from its beginning. Each reaches to the next. */
export function ticksOf({ from, to, left, width }: Stretch): { ms: number; left: number; width: number }[] {
  const perMs = width / (to - from);
  const step = tickSteps.find((ms) => ms * perMs >= tickWidthMin) ?? to - from;
  return Array.from({ length: Math.ceil((to - from) / step) }, (_, n) => ({
    ms: n * step,
    left: left + n * step * perMs,
    width: Math.min(step, to - from - n * step) * perMs,
  }));
}
