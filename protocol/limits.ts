/**
 * The values and stored formats of limits. Nodes, workers and clients read them.
 *
 * A limit of a definition has a rule, which is a limit of the engine.
 * The names that the engine uses are in frozen/limits.ts. The design: docs/decisions/039-admission.md.
 */
import type { BoundOut, LimitTraitOut } from "./http/responses.ts";
import { parseDuration } from "./duration.ts";
import { keyPart, type Bound, type LimitKind, type LimitName } from "./frozen/limits.ts";

export const limitKinds: readonly LimitKind[] = ["concurrency", "rate"];

// -------------------------------------------------------------------------------------------------------------- values

export const countMax = 1e12;

/**
 * Reads `5`, `2/s`, `100/15m` or `none`.
 *
 * @returns undefined if this is no value of this kind of limit
 */
export function parseBound(kind: LimitKind, value: number | string): Bound | undefined {
  if (value === Infinity || value === "none") return { count: null };
  const [, amount = NaN, period = ""] = /^\s*(\d+)\s*\/\s*(.+)$/.exec(String(value)) ?? [];
  const concurrency = String(value).trim() === "" ? NaN : Number(value);
  const count = kind === "rate" ? Number(amount) : concurrency;
  if (!Number.isInteger(count) || count < 0 || count > countMax) return undefined;
  if (kind === "concurrency") return { count };
  const periodMs = Math.ceil(parseDuration(/^\d/.test(period) ? period : `1${period}`) ?? 0);
  return periodMs > 0 && periodMs <= countMax ? { count, periodMs } : undefined;
}

// ---------------------------------------------------------------------------------------------------------------- rule

/** `Data` of the state of a rule, and the value of its channels. */
export interface Rule extends LimitName {
  readonly format: 1;
  /** The number of the rule's changes, from 1. */
  readonly number: number;
  /** What the highest version has in its definition. */
  readonly declared: Bound;
  /**
   * `declared` as a string, if a stored definition has set it. Workers without definitions copy this field, and cannot
   * change `declared` then.
   */
  readonly defined?: string | undefined;
  /** What an operator has set for all keys, and for single ones. */
  readonly set?: Bound | undefined;
  readonly keys?: readonly (readonly [key: string, Bound])[] | undefined;
  /** When the limit last became stricter. A run that had passed before, and has not started, must pass again. */
  readonly loweredAt?: number;
}

export function ruleIn(data: unknown): Rule | undefined {
  return (data as Partial<Rule> | null | undefined)?.format === 1 ? (data as Rule) : undefined;
}

/**
 * `slct/client` exports it, so that the declarations of a library can name every method of a client.
 * @internal
 */
export interface DeclaredRule {
  readonly rule: Rule;
  /** No worker had declared the limit before. */
  readonly isNew: boolean;
}

/**
 * At most this many keys of one limit have a value of their own, because each take at the limit reads them all.
 */
export const keysMax = 100;

/** @param key the key after `keyPart` */
export function boundOf({ declared, set, keys = [] }: Rule, key: string | undefined): Bound {
  return keys.find(([one]) => keyPart(one) === key)?.[1] ?? set ?? declared;
}

// ------------------------------------------------------------------------------------------------------------- responses

/** The `Limit` of a state. */
export function traitOut(limit: Bound & Pick<Rule, "keys">): LimitTraitOut {
  const keys = limit.keys?.map(([key, bound]) => [key, boundOut(bound)] as const);
  return { ...boundOut(limit), ...(keys && { Keys: Object.fromEntries(keys) }) };
}

export function boundOut({ count, periodMs }: Bound): BoundOut {
  return { Count: count, ...(periodMs !== undefined && { Period: periodMs / 1000 }) };
}

/** A limit that workers have declared. Values are written as `5`, `100/15m` or `none`. */
export interface LimitOut {
  readonly Name: string;
  readonly Kind: LimitKind;
  /** The limit counts each key separately. */
  readonly Keyed: boolean;
  /** The value that applies. */
  readonly Value: string;
  /** The value in the definition. It differs from `Value` after `setLimit`. */
  readonly Declared: string;
  /** Keys that have a value of their own. */
  readonly Keys: readonly { readonly Key: string; readonly Value: string }[];
  /** A program has created the limit for its takes, so it has no definition. */
  readonly OfTakes?: true;
  /** Only the options of steps give this limit a value, so an operator cannot change it. It is listed with `use=true`, while it is in use. */
  readonly OfSteps?: true;
  /** With `use=true`: the ID of the limit's state, and the sums of all its keys. */
  readonly Use?: {
    readonly ID: string;
    readonly InUse: number;
    readonly Waiting: number;
    /** False if the sums cover only 10,000 keys. */
    readonly Complete: boolean;
  };
}

/** The limits of a namespace. */
export interface LimitsOut {
  readonly Limits: readonly LimitOut[];
}
