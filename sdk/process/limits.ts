/**
 * Limits of processes and activities that hold across all workers, as definitions declare them. sdk/limits/ enforces them.
 */
import type { Json } from "../../protocol/answers.js";
import { countMax, gateId, limitKinds, limitType, parseBound, ruleId } from "../../protocol/limits.js";
import type { Bound, LimitKind, LimitName } from "../../protocol/limits.js";
import { replacedIn } from "../../protocol/names.js";
import { carrying, problemsOf, shown } from "../values/options.js";
import { limitOptionKinds } from "./options.js";

/** A limit with options. */
export interface Keyed<Input, Limit> {
  readonly limit: Limit;
  /** Gives the key of an input. Each key has its own limit. A text here is the same as `name`. */
  readonly key?: string | { of(input: Input): string | number }["of"];
  /** All workflows and activities with this name share the limit. */
  readonly name?: string;
  /** How much of the limit a run uses, such as its tokens. Default 1. */
  readonly weight?: { of(input: Input): number }["of"];
  /** At a full limit a new run waits (default), is cancelled (`drop`), or cancels the oldest run (`replace`). */
  readonly full?: "wait" | "drop" | "replace";
  /** For the rate of an activity: every attempt counts, not only the first one. */
  readonly attempts?: boolean;
}

/** When runs may begin. A run must pass all limits of a list. The definition of the newest worker counts. */
export interface Limits<Input> {
  /** The most runs between their start and their end. */
  readonly concurrency?: number | Keyed<Input, number> | readonly (number | Keyed<Input, number>)[];
  /** The most starts in any period of this length: `2/s`, `100/15m`. */
  readonly rate?: string | Keyed<Input, string> | readonly (string | Keyed<Input, string>)[];
}

/** One limit of a definition. */
export interface Declared extends LimitName {
  readonly bound: Bound;
  /** The workflow, or `queue:activity`. */
  readonly owner: string;
  readonly full: "drop" | "replace" | undefined;
  readonly attempts: boolean;
}

/** So many runs at once, or so many starts in `periodMs`. */
export interface Rule {
  readonly count: number;
  readonly periodMs?: number;
}

/** What a run needs of a limit. */
export interface Demand extends Rule {
  readonly limit: Declared;
  /** The ID of its gate, and the key in that ID. */
  readonly gate: string;
  readonly key: string;
  readonly weight: number;
  /** The key and the name of the limit, if the ID has only their fingerprints. */
  readonly names: readonly string[];
}

/** The limits of a definition. */
export interface LimitsOf {
  /** In the order in which a run passes them. A demand carries a warning if its key or weight is senseless. */
  (input: Json): readonly Demand[];
  readonly declared?: readonly Declared[];
}

/** Limits of one definition. */
const limitsMax = 16;

type Options = Keyed<never, number | string>;

/** Undefined without limits. @throws RangeError for what is no limit */
export function limitsOf(owner: string, limits: Limits<never>, isTask = false): LimitsOf | undefined {
  const all: { readonly limit: Declared; readonly options: Options }[] = [];
  for (const kind of limitKinds)
    for (const options of optionsIn(limits[kind])) {
      const refuse = (text: string) => {
        const slips = problemsOf({ [kind]: limits[kind] }, limitOptionKinds).map((problem) => problem.text);
        return new RangeError(`${owner}: ${[text, ...slips].join("; ")}`);
      };
      const limit = declared({ owner, kind, options }, (id) => all.some((one) => ruleId(one.limit) === id));
      if (typeof limit === "string") throw refuse(limit);
      if (limit.attempts && !isTask) throw refuse("only the attempts of an activity can count for a rate");
      if (all.push({ limit, options }) > limitsMax) throw refuse(`a definition has at most ${limitsMax} limits`);
    }
  if (all.length === 0) return undefined;
  const applied = all.filter(({ limit }) => limit.bound.count !== null).sort((a, b) => order(a.limit, b.limit));
  const of = (input: Json) => applied.map((one) => demandOf(one, input));
  return Object.assign(of, { declared: all.map(({ limit }) => limit) });
}

function optionsIn(given: Limits<never>[LimitKind]): Options[] {
  const all = given === undefined ? [] : [given].flat();
  return all.map((one) => (typeof one === "object" && one !== null ? one : { limit: one }));
}

/** @returns why it is no limit, if it is none */
function declared(
  { owner, kind, options }: { owner: string; kind: LimitKind; options: Options },
  isTaken: (ruleId: string) => boolean,
): Declared | string {
  const { limit, key, name = typeof key === "string" ? key : undefined, weight, full, attempts = false } = options;
  const bound = parseBound(kind, limit);
  if (kind === "rate" && !bound?.count && bound?.count !== null)
    return `not a rate, such as "2/s" or "100/15m": ${JSON.stringify(String(limit))}`;
  if (bound === undefined || bound.count === 0) return `concurrency is a whole number from 1 on, not ${Number(limit)}`;
  if (full === "replace" && (kind === "rate" || weight)) return "only a concurrency without a weight can replace runs";
  if (attempts && kind !== "rate") return "attempts count only for a rate";
  const named = { kind, name: name ?? owner, isShared: name !== undefined, isKeyed: typeof key === "function" };
  if (named.isShared && isTaken(ruleId(named))) return `the limit ${named.name} is there twice`;
  for (let n = 2; isTaken(ruleId(named)); n++) named.name = `${owner}#${n}`;
  return { ...named, bound, owner, full: full === "drop" || full === "replace" ? full : undefined, attempts };
}

/**
 * All definitions pass limits in the same order, so none can deadlock. The narrower limit comes first: the backlog of a key waits
 * there, and only the runs that have passed it stand in the queue for all.
 */
function order(one: Declared, other: Declared): number {
  const width = ({ isKeyed, isShared }: Declared) => (isKeyed ? 0 : 2) + (isShared ? 1 : 0);
  return width(one) - width(other) || (ruleId(one) < ruleId(other) ? -1 : 1);
}

function demandOf({ limit, options }: { limit: Declared; options: Options }, input: Json): Demand {
  const { key: keyOf, weight: weightOf } = options;
  const key = typeof keyOf === "function" ? String(keyOf(input as never)) : undefined;
  const weight: unknown = typeof weightOf === "function" ? weightOf(input as never) : 1;
  const isWeight = typeof weight === "number" && weight >= 0;
  const what = "key" in options && keyOf === undefined ? "undefined" : senseless(key);
  const where = `${limit.owner}: \`${limit.kind}`;
  const warnings = [
    ...(what === undefined ? [] : [`${where}.key\` gives ${what}: all such runs share one limit`]),
    ...(isWeight ? [] : [`${where}.weight\` gives ${shown(weight)}: such a run counts as 1`]),
  ];
  const whole = isWeight ? Math.min(Math.max(1, Math.ceil(weight)), countMax) : 1;
  const gate = gateId(limit, key);
  return carrying(warnings, {
    ...(limit.bound as Rule),
    limit,
    gate,
    key: gate.slice(limitType.length + 1),
    weight: whole,
    names: replacedIn(gate, [key, limit.name]),
  });
}

/** A limit of Infinity is none. */
export function isLimited(limits: LimitsOf | undefined): boolean {
  return limits?.declared?.some(({ bound }) => bound.count !== null) ?? false;
}

/** What a key is, if it does not tell inputs apart. It is still used, because workers of earlier releases use it. */
function senseless(key: string | undefined): string | undefined {
  if (key === "") return "an empty text";
  if (key?.includes("[object ")) return key.includes("[object Promise]") ? "a promise" : "an object";
  return key === "undefined" || key === "null" || key === "NaN" ? key : undefined;
}
