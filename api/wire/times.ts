/**
 * Reads instants and durations. They are rounded up to whole milliseconds, so that no timer fires early. `where` names the
 * value in error messages.
 */
import { adviceFor, ambiguityOf, parseDuration } from "../../protocol/duration.ts";
import { isWhole, refuse } from "./values.ts";

/** The last instant that a `Date` can hold: the year 275760. */
const deadlineMsMax = 8.64e15;
/** A thousand years, so that log time plus a duration never overflows. */
const afterMsMax = 1000 * 365.25 * 86_400_000;
const textLengthMax = 64;

/** `At`, `NotBefore`: unix milliseconds, or a date and time with its zone. */
export function instantMs(value: unknown, where: string): number {
  if (typeof value === "string") return textMs(value, where);
  if (!isWhole(value)) return refuse(`${where} must be whole unix milliseconds or ${example}. It is ${shown(value)}.`);
  checkUnit(value, "milliseconds", where);
  return checkedDeadline(value, where);
}

/** `Chan` of a time case: unix seconds, decimals allowed. */
export function unixSecondsMs(value: unknown, where: string): number {
  const text = typeof value === "number" ? String(value) : value;
  const match = typeof text === "string" ? /^(\d{1,16})(?:\.(\d+))?$/.exec(text) : null;
  if (!match) {
    return refuse(`${where} must be unix seconds, such as 1763683200.25. It is ${shown(value)}. At takes other forms.`);
  }
  const seconds = Number(match[1]);
  checkUnit(seconds, "seconds", where);
  return checkedDeadline(seconds * 1000 + fractionMs(match[2]), where);
}

/** `After`: milliseconds or a duration. A negative one is over at once. */
export function afterMs(value: unknown, where: string): number {
  const ms = typeof value === "string" && value.length <= textLengthMax ? parseDuration(value) : value;
  if (typeof ms !== "number") {
    const advice = adviceFor(value);
    const rule = `${where} must be a number or a duration such as "500ms", "1h30m", "5 min", "7 days"`;
    return refuse(`${rule}. It is ${shown(value)}.${advice === undefined ? "" : ` ${advice}.`}`);
  }
  const ambiguity = ambiguityOf(value);
  if (ambiguity !== undefined) refuse(`${where}: ${ambiguity}.`);
  if (ms > afterMsMax) refuse(`${where} is longer than a thousand years.`);
  return Math.max(0, Math.ceil(ms));
}

/** A duration of a run or a definition. A bare number is refused, because people mean seconds or milliseconds by it. */
export function msWithUnit(value: unknown, where: string): number {
  if (typeof value === "number") refuse(`${where} needs a unit. Write "${value}s" or "${value}ms".`);
  return afterMs(value, where);
}

function shown(value: unknown): string {
  return JSON.stringify(value).slice(0, textLengthMax);
}

// ---------------------------------------------------------------------------------------------------------- units

const unitMs = { seconds: 1000, milliseconds: 1, microseconds: 0.001 } as const;
/**
 * A number that is an instant of these years in another unit is a mistake. In its own unit it would be a day of early 1970, or
 * lie 30,000 years ahead.
 */
const plausibleMs = Date.UTC(2000, 0);
const implausibleMs = Date.UTC(2200, 0);

function checkUnit(value: number, unit: keyof typeof unitMs, where: string): void {
  for (const [other, oneMs] of Object.entries(unitMs)) {
    const ms = value * oneMs;
    if (other === unit || ms < plausibleMs || ms >= implausibleMs) continue;
    const meant = Math.ceil(ms / unitMs[unit]);
    refuse(
      `${where} must be in ${unit}, but ${value} seems to be in ${other}. Use ${meant} for ${new Date(ms).toISOString()}.`,
    );
  }
}

function checkedDeadline(ms: number, where: string): number {
  if (ms < 0 || ms > deadlineMsMax) refuse(`${where} lies outside the years 1970 to 275760.`);
  return ms;
}

// ----------------------------------------------------------------------------------------------------------- text

const example = 'a time such as "2026-12-24T10:00:00+01:00"';
const date = /(\d{4})-(\d{2})-(\d{2})/;
const time = /(\d{2}):(\d{2})(?::(\d{2})(?:[.,](\d+))?)?/;
/** After an offset the name of a zone may follow, as in RFC 9557. */
const zone = /(?:Z|UTC|GMT|([+-])(\d{2}):?(\d{2})?)(?:\[[^\]]+\])?/;
const instant = new RegExp(`^${date.source}[T ]${time.source} ?(${zone.source})?$`, "i");

/** RFC 3339, and other forms of ISO 8601 with one meaning: without seconds, with `+0100` or `+01`. */
function textMs(text: string, where: string): number {
  const match = text.length <= textLengthMax ? instant.exec(text) : null;
  if (match?.[8] === undefined) {
    const lacksZone = match !== null || new RegExp(`^${date.source}$`).test(text);
    const why = lacksZone ? "has no time zone, so it could be several instants" : "is no time that slct knows";
    return refuse(`${where} ${why}: ${shown(text)}. Use ${example}.`);
  }
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = match
    .slice(1, 7)
    .map((part) => Number(part ?? 0));
  const offsetHours = Number(match[10] ?? 0);
  const offsetMinutes = Number(match[11] ?? 0);
  const midnight = new Date(0);
  midnight.setUTCFullYear(year, month - 1, day);
  const exists = midnight.getUTCMonth() === month - 1 && midnight.getUTCDate() === day;
  // A leap second counts as the first instant of the next minute, as in POSIX.
  if (!exists || hour > 23 || minute > 59 || second > 60 || offsetHours > 23 || offsetMinutes > 59) {
    return refuse(`${where} is not a time that exists: ${shown(text)}.`);
  }
  const localMs = midnight.getTime() + ((hour * 60 + minute) * 60 + second) * 1000 + fractionMs(match[7]);
  const offsetMs = (offsetHours * 60 + offsetMinutes) * 60_000;
  return checkedDeadline(match[9] === "-" ? localMs + offsetMs : localMs - offsetMs, where);
}

/** Decimals of a second as milliseconds, rounded up. */
function fractionMs(digits: string | undefined): number {
  if (digits === undefined) return 0;
  const ms = Number(digits.slice(0, 3).padEnd(3, "0"));
  return /[1-9]/.test(digits.slice(3)) ? ms + 1 : ms;
}
