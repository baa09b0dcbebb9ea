/**
 * Durations as people write them: `500ms`, `1h30m`, `7d`, `5 min`, `3 days`, `PT30S`. The API and the SDK accept the same
 * notation.
 */

const unitMs: ReadonlyMap<string, number> = new Map([
  ["ns", 1e-6],
  ["us", 1e-3],
  ["µs", 1e-3],
  ["μs", 1e-3],
  ["ms", 1],
  ["millisecond", 1],
  ["s", 1000],
  ["sec", 1000],
  ["second", 1000],
  ["m", 60_000],
  ["min", 60_000],
  ["minute", 60_000],
  ["h", 3_600_000],
  ["hour", 3_600_000],
  ["d", 86_400_000],
  ["day", 86_400_000],
  ["w", 604_800_000],
  ["week", 604_800_000],
]);
const part = /(\d+(?:\.\d+)?)\s*([a-zµμ]+)\s*/gy;

/** ISO 8601 durations without years and months, which have no fixed length. */
const iso = /^p((?:[\d.]+[wd])*)(?:t((?:[\d.]+[hms])+))?$/;

/**
 * Milliseconds, possibly with a fraction or negative; undefined if `text` is not a duration. Plurals and upper case are
 * allowed.
 */
export function parseDuration(text: string): number | undefined {
  const written = text.trim().toLowerCase();
  const trimmed = written.replace(/^[+-]\s*/, "").replace(iso, "$1$2");
  let ms = 0;
  let at = 0;
  for (const [whole, amount, unit = ""] of trimmed.matchAll(part)) {
    const one = unitMs.get(unit) ?? unitMs.get(unit.replace(/s$/, ""));
    if (one === undefined) return undefined;
    ms += Number(amount) * one;
    at += whole.length;
  }
  // Removes rounding errors of binary fractions, so that 0.1s + 0.2s is exactly 300 ms.
  const exact = Number(ms.toPrecision(15));
  if (at < trimmed.length || at === 0) return undefined;
  return written.startsWith("-") ? -exact : exact;
}

/**
 * Why a duration is refused although {@link parseDuration} can read it: some people write `1M` for a month. In `1H30M`,
 * `5M30S` and `PT5M` the `M` can only mean minutes. A stored duration is still read as minutes.
 */
export function ambiguityOf(duration: unknown): string | undefined {
  const [, amount] = (typeof duration === "string" && capitalM.exec(duration)) || [];
  if (amount === undefined) return undefined;
  return `"${amount}M" could mean minutes or months. For minutes write "${amount}m". ${calendarAdvice}`;
}

/** As {@link ambiguityOf}, for the period of a rate such as `100/M` or `100/3M`. */
export function ambiguityOfRate(rate: unknown): string | undefined {
  const [, count, period = ""] = (typeof rate === "string" && /^\s*(\d+)\s*\/\s*(.+)$/.exec(rate)) || [];
  if (!capitalM.test(/^\d/.test(period) ? period : `1${period}`)) return undefined;
  const advice = `For minutes write "${count}/${period.toLowerCase()}", and for months give days, such as "${count}/30d"`;
  return `"${count}/${period}" could mean minutes or months. ${advice}`;
}

/** What to say about a text that is no duration, if it has months or years. */
export function adviceFor(duration: unknown): string | undefined {
  return typeof duration === "string" && calendarUnit.test(duration) ? calendarAdvice : undefined;
}

const capitalM = /^\s*[+-]?\s*(\d+(?:\.\d+)?)\s*M(?![a-zA-Z])(?!\s*[\d.]+\s*[mM]?[sS])/;
const calendarUnit = /\d\s*(mo|y)|^\s*p[^t]*m/i;
const calendarAdvice =
  "Months and years have no fixed length: wait for a date, as with p.at, or give a schedule a cron expression";

/** A duration for a message: a number gets its unit. */
export function durationText(duration: number | string | undefined): string {
  if (typeof duration !== "number") return String(duration);
  return duration % 1000 === 0 ? `${duration / 1000} s` : `${duration} ms`;
}
