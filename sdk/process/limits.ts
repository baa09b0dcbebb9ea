/**
 * Limits of processes and activities that hold across all workers, as definitions declare them. gate.ts enforces them.
 */
import type { Json } from "../../api/answers.js";
import { parseDuration } from "../../src/duration.js";
import { partOf } from "../client/names.js";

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

/** Undefined without limits. @throws RangeError for what is no limit */
export function limitsOf(name: string, { concurrency, rate }: Limits<never>): LimitsOf | undefined {
  // The rate comes last, so that runs begin when it lets them pass.
  const limits = Object.entries({ concurrency, rate }).flatMap(([kind, given]) => {
    const { key, limit } = typeof given === "object" ? given : { key: undefined, limit: given };
    if (given === undefined || limit === Infinity) return [];
    const rule = kind === "rate" ? rateOf(String(limit)) : concurrencyOf(Number(limit));
    return (input: Json) => {
      const parts = typeof key === "string" ? [key] : [name, key ? String(key(input as never)) : "all"];
      return { ...rule, key: [kind, ...parts].map(partOf).join("/") };
    };
  });
  // With Infinity the worker still runs the gates, at which runs may wait from the time of a lower limit.
  return (concurrency ?? rate) === undefined ? undefined : (input) => limits.map((of) => of(input));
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
