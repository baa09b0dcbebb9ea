/**
 * The limits of workflows and activities that hold across all workers, as definitions declare them. The engine enforces
 * them.
 */
import type { Json } from "../../protocol/http/responses.ts";
import { keyText, mistakeIn, namedLimits, needOf, partIn } from "../../protocol/definitions.ts";
import type { DefinedLimit, InputPart, Share } from "../../protocol/definitions.ts";
import type { RunNeed } from "../../protocol/http/requests.ts";
import { boundText, ruleId, type Bound, type LimitKind, type LimitName } from "../../protocol/frozen/limits.ts";
import { limitKinds, parseBound } from "../../protocol/limits.ts";
import { shown } from "../values/options.ts";

/** A limit with options. */
export interface Keyed<Input, Limit> {
  /**
   * The value: a number for `concurrency`, or a string such as `100/15m` for `rate`.
   * @remarks
   * - A rate above 100 without weights is spread over its period. A run passes the limits with keys first, so their
   *   order cannot cause a deadlock.
   * - Until a worker has begun a run, the run yields its permit to one with a higher priority. If workers refuse it for
   *   a minute, or for 5 s at a shared limit, other runs pass.
   * - A limit that new code lacks is lifted, unless it has a `name`. Set that one to `Infinity` until no run waits. A
   *   removal, or a return to an earlier value, counts when the workers with the current value are gone. A worker with
   *   the option `lease` needs its own `name` for that.
   * - A new key or name makes another limit, which counts from 0. Give names to two limits of the same sort, or their
   *   positions identify them, as in `report#2`.
   * - Limits are states with the prefix `slct.limit/`, which count for the quota `states=` of the worker's token. Do
   *   not delete them.
   */
  readonly limit: Limit;
  /**
   * Gives the key of an input, as a string or a number. Each key has its own limit. A string in place of the function
   * means the same as `name`.
   */
  readonly key?: string | { of(input: Input): string | number }["of"];
  /** In place of `key`: the field of the input that has the key, such as `tenant`. */
  readonly keyField?: string;
  /**
   * All workflows and activities that use this name share the limit. If their values differ in one worker, the lower
   * one counts.
   */
  readonly name?: string;
  /**
   * How much of the limit a run uses, such as its tokens. It is rounded up, and at least 1. A run that is heavier than
   * the limit starts alone. Default 1.
   */
  readonly weight?: { of(input: Input): number }["of"];
  /** In place of `weight`: the field of the input that has the weight, such as `usage.tokens`. */
  readonly weightField?: string;
  /**
   * At a full limit, a new run waits (default), is cancelled (`drop`), or cancels the oldest run (`replace`).
   * @remarks
   * With `drop`, a rate counts its whole period, so `1000/1d` accepts 1,000 runs even within a minute. `replace` works
   * for `concurrency` without a weight, and starts the new run when the oldest has ended. A repaired run waits instead,
   * and so does every run while the limit is 0.
   */
  readonly full?: "wait" | "drop" | "replace";
  /** For the rate of an activity: with false, only the first attempt of a task counts. Default true. */
  readonly attempts?: boolean;
}

/** When runs may begin. A run must pass all limits of a list. The values of the highest version count. */
export interface Limits<Input> {
  /** The most runs that have started and not ended, across all workers. Default: no limit. */
  readonly concurrency?: number | Keyed<Input, number> | readonly (number | Keyed<Input, number>)[];
  /** The most starts in any period of this length, such as `2/s` or `100/15m`. Default: no limit. */
  readonly rate?: string | Keyed<Input, string> | readonly (string | Keyed<Input, string>)[];
}

/** One limit of a definition. */
export interface Declared extends LimitName {
  readonly bound: Bound;
  /** The workflow, or `queue:activity`. */
  readonly owner: string;
  readonly full: "drop" | "replace" | undefined;
  readonly defined: DefinedLimit;
}

/** What a run needs of a limit. */
export interface Demand {
  readonly limit: Declared;
  readonly need: RunNeed;
  /** Why the key or the weight of this run makes no sense. */
  readonly warnings: readonly string[];
}

/** The limits of a definition. */
export interface LimitsOf {
  /** Computes what a run with this input needs. */
  (input: Json): readonly Demand[];
  readonly declared?: readonly Declared[];
}

/**
 * The values that the fields have if an input lacks them. A host gives them, because its program applies such defaults
 * only later.
 */
export interface Defaults {
  readonly keyDefault?: Json;
  readonly weightDefault?: Json;
}

type Options = Keyed<never, number | string> & Defaults;

/**
 * Checks the limits in the options of a definition. Undefined if it has none.
 * @throws RangeError for an invalid limit
 */
export function limitsOf(owner: string, limits: Limits<never>, isTask = false): LimitsOf | undefined {
  const given = limitKinds.flatMap((kind) => optionsIn(limits[kind]).map((options) => ({ kind, options })));
  if (given.length === 0) return undefined;
  const defined = given.map(({ kind, options }) => definedLimit(kind, options));
  const mistake = given.map(({ options }) => conflictIn(options)).find(Boolean) ?? mistakeIn(defined, isTask);
  if (mistake !== undefined) throw new RangeError(`${owner}: ${mistake}`);
  const declared = namedLimits(owner, defined).map((limit) => ({ ...limit, owner, full: limit.defined.Full }));
  const all = given.map(({ options }, at) => ({ options, limit: declared[at] as Declared }));
  const applied = all.filter(({ limit }) => limit.bound.count !== null);
  return Object.assign((input: Json) => applied.map((one) => demandOf(one, input)), { declared });
}

function optionsIn(given: Limits<never>[LimitKind]): Options[] {
  const all = given === undefined ? [] : [given].flat();
  return all.map((one) => (typeof one === "object" && one !== null ? one : { limit: one }));
}

function conflictIn({ key, keyField, weight, weightField }: Options): string | undefined {
  if (typeof key === "function" && keyField) return "give a limit `key` or `keyField`, not both";
  return weight && weightField ? "give a limit `weight` or `weightField`, not both" : undefined;
}

function definedLimit(Kind: LimitKind, options: Options): DefinedLimit {
  const { limit, key, keyField, name, weight, weightField, full, attempts } = options;
  const bound = parseBound(Kind, limit);
  const partOf = (code: unknown, Field: unknown, Default: Json | undefined): InputPart | undefined => {
    if (typeof code === "function") return "code";
    return Field && typeof Field === "string" ? { Field, Default } : undefined;
  };
  return {
    Kind,
    Name: name ?? (typeof key === "string" ? key : undefined),
    Value: bound && bound.count !== 0 ? boundText(bound) : String(limit),
    Key: partOf(key, keyField, options.keyDefault),
    Weight: partOf(weight, weightField, options.weightDefault),
    Full: full === "drop" || full === "replace" ? full : undefined,
    Attempts: attempts,
  };
}

function shareOf({ Key, Weight }: DefinedLimit, { key, weight }: Options, input: Json): Share {
  const read = (part: InputPart | undefined) => (typeof part === "object" ? partIn(input, part) : 1);
  return {
    key: typeof key === "function" ? String(key(input as never)) : Key && keyText(read(Key)),
    weight: typeof weight === "function" ? weight(input as never) : read(Weight),
  };
}

function demandOf({ limit, options }: { limit: Declared; options: Options }, input: Json): Demand {
  const { key, weight } = shareOf(limit.defined, options, input);
  const isWeight = typeof weight === "number" && weight >= 0;
  const what = "key" in options && (options.key ?? key) === undefined ? "undefined" : senseless(key);
  const where = (option: "key" | "weight") =>
    `${limit.owner}: \`${limit.kind}.${option}${options[`${option}Field`] ? "Field" : ""}\``;
  const warnings = [
    ...(what === undefined ? [] : [`${where("key")} gives ${what}: all such runs share one limit`]),
    ...(isWeight ? [] : [`${where("weight")} gives ${shown(weight)}: such a run counts as 1`]),
  ];
  return { limit, need: needOf(limit, { key, weight }), warnings };
}

/** A run keeps its permits while it waits for a child. So callers can fill a limit that their children need. */
export function deadlockWarning(
  caller: LimitsOf | undefined,
  child: Pick<LimitsOf, "declared"> | undefined,
): string | undefined {
  const needed = child?.declared?.filter(({ kind, bound }) => kind === "concurrency" && bound.count !== null);
  for (const limit of needed ?? []) {
    const held = caller?.declared?.find((own) => ruleId(own) === ruleId(limit));
    if (held === undefined) continue;
    return (
      `${held.owner} calls ${limit.owner}, and both need the concurrency limit ${limit.name}. ` +
      `When callers fill it${limit.isKeyed ? " for the key of a child" : ""}, they wait for ever. Give the child another limit`
    );
  }
  return undefined;
}

/** Whether any limit applies. A limit of Infinity does not count. */
export function isLimited(limits: LimitsOf | undefined): boolean {
  return limits?.declared?.some(({ bound }) => bound.count !== null) ?? false;
}

/**
 * Describes a key that cannot tell inputs apart, for a warning. The key is still used, because all workers must compute
 * the same one.
 */
function senseless(key: string | undefined): string | undefined {
  if (key === "") return "an empty text";
  if (key?.includes("[object ")) return key.includes("[object Promise]") ? "a promise" : "an object";
  return key === "undefined" || key === "null" || key === "NaN" ? key : undefined;
}
