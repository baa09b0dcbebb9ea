/**
 * Limits of processes and activities that hold across all workers, as definitions declare them. library/gate.ts enforces them.
 */
import type { Json } from "../../protocol/answers.js";
import { parseDuration } from "../../protocol/duration.js";
import { partOf } from "../../protocol/names.js";
import { carrying, problemsOf } from "../values/options.js";
import { limitKinds } from "./options.js";

/** A limit that counts for each key. */
export interface Keyed<Input, Limit> {
  /** A function gives the key of an input. A text names a limit that several processes and activities share. */
  readonly key?: string | { of(input: Input): string | number }["of"];
  readonly limit: Limit;
}

/** When runs may begin. The definition that the worker has counts. */
export interface Limits<Input> {
  /** The most runs between their start and their end: 1–500. */
  readonly concurrency?: number | Keyed<Input, number>;
  /** The most starts in any period of this length: `2/s`, `100/15m`. */
  readonly rate?: string | Keyed<Input, string>;
}

/** So many runs at once, or so many starts in `periodMs`. */
export interface Rule {
  readonly count: number;
  readonly periodMs?: number;
}

/** The limits that a run with this input passes, in order. */
export type LimitsOf = (input: Json) => readonly (Rule & { readonly key: string })[];

/** A gate waits for all its runs in one select. */
const concurrencyMax = 500;
/** A gate remembers so many starts. A higher rate is spread over parts of its period. */
const burstMax = 100;

/** Undefined without limits. A rule carries a warning if its key is senseless. @throws RangeError for what is no limit */
export function limitsOf(name: string, { concurrency, rate }: Limits<never>): LimitsOf | undefined {
  // The rate comes last, so that runs begin when it lets them pass.
  const limits = Object.entries({ concurrency, rate }).flatMap(([kind, given]) => {
    const { key, limit } = typeof given === "object" && given !== null ? given : { key: undefined, limit: given };
    if (given === undefined || limit === Infinity) return [];
    const rule = named(name, { [kind]: given }, () =>
      kind === "rate" ? rateOf(String(limit)) : concurrencyOf(Number(limit)),
    );
    const isKeyLost = typeof given === "object" && "key" in given && key === undefined;
    return (input: Json) => {
      const own = typeof key === "string" ? undefined : key ? String(key(input as never)) : "all";
      const parts = own === undefined ? [String(key)] : [name, own];
      const what = isKeyLost ? "undefined" : senseless(own);
      const warnings =
        what === undefined ? [] : [`${name}: \`${kind}.key\` gives ${what}: all such runs share one limit`];
      return carrying(warnings, { ...rule, key: [kind, ...parts].map(partOf).join("/") });
    };
  });
  // With Infinity the worker still runs the gates, at which runs may wait from the time of a lower limit.
  return (concurrency ?? rate) === undefined ? undefined : (input) => limits.map((of) => of(input));
}

/** A limit of Infinity is none. */
export function isLimited({ concurrency, rate }: Limits<never>): boolean {
  const limits: unknown[] = [concurrency, rate].map((given) => (typeof given === "object" ? given?.limit : given));
  return limits.some((limit) => limit !== undefined && limit !== Infinity);
}

/** What a key is, if it does not tell inputs apart. It is still used, because workers of earlier releases use it. */
function senseless(key: string | undefined): string | undefined {
  if (key === "") return "an empty text";
  if (key?.includes("[object ")) return key.includes("[object Promise]") ? "a promise" : "an object";
  return key === "undefined" || key === "null" || key === "NaN" ? key : undefined;
}

/** Adds the definition to the error, and a misspelt member that may be its cause. */
function named(name: string, options: object, read: () => Rule): Rule {
  try {
    return read();
  } catch (cause) {
    const texts = [(cause as Error).message, ...problemsOf(options, limitKinds).map(({ text }) => text)];
    throw new RangeError(`${name}: ${texts.join("; ")}`, { cause });
  }
}

function concurrencyOf(count: number): Rule {
  if (Number.isInteger(count) && count >= 1 && count <= concurrencyMax) return { count };
  throw new RangeError(`concurrency is a whole number from 1 to ${concurrencyMax}, not ${count}`);
}

function rateOf(rate: string): Rule {
  const [, count = 0, period = ""] = /^\s*(\d+)\s*\/\s*(.+)$/.exec(rate) ?? [];
  const periodMs = parseDuration(/^\d/.test(period) ? period : `1${period}`) ?? 0;
  const parts = Math.ceil(Number(count) / burstMax);
  if (parts > 0 && periodMs > 0)
    return { count: Math.floor(Number(count) / parts), periodMs: Math.ceil(periodMs / parts) };
  throw new RangeError(`not a rate, such as "2/s" or "100/15m": ${JSON.stringify(rate)}`);
}
