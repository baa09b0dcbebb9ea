/**
 * Finds and refuses options that are unknown, empty, ambiguous or senseless.
 *
 * A message repeats a string only if it should be a duration or one of some words, so messages never have a secret.
 */
import { adviceFor, ambiguityOf, parseDuration } from "../../protocol/duration.ts";
import { nearest } from "../../protocol/near.ts";
import { SlctError } from "./errors.ts";

/** What the value of an option must be. */
export interface Kind {
  /** These words end the sentence "It must be …". */
  readonly is: string;
  readonly fits: (value: unknown) => boolean;
  readonly showsText?: true;
  /** Says why a value that fits has two meanings. */
  readonly ambiguity?: (value: unknown) => string | undefined;
  /** An option without this flag counts as absent if it is undefined. */
  readonly isRequired?: true;
  /** The kinds of the inner options, if the value is an object of options itself, or a list of them. */
  readonly members?: Kinds;
}

export type Kinds = Readonly<Record<string, Kind>>;

/** With this type, a new option does not compile until it has a kind. */
export type KindsOf<Options> = { readonly [Name in keyof Required<Options>]: Kind };

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export const kind = (is: string, fits: Kind["fits"]): Kind => ({ is, fits });
export const required = (one: Kind): Kind => ({ ...one, isRequired: true });
export const group = (members: Kinds): Kind => ({ is: "an object", fits: isRecord, members });

export function either(one: Kind, other: Kind): Kind {
  return { ...one, ...other, is: `${one.is}, or ${other.is}`, fits: (value) => one.fits(value) || other.fits(value) };
}

export function oneOf(...words: readonly unknown[]): Kind {
  const is = words.map((word) => JSON.stringify(word)).join(" or ");
  return { is, fits: (value) => words.includes(value), showsText: true };
}

export function listOf(is: string, item: Kind): Kind {
  return kind(`a list of ${is}`, (value) => Array.isArray(value) && value.every(item.fits));
}

export const atLeast = (min: number) =>
  kind(`a number from ${min} on`, (value) => typeof value === "number" && value >= min);

function msOf(value: unknown): number {
  if (typeof value === "number") return value;
  return typeof value === "string" ? (parseDuration(value) ?? NaN) : NaN;
}

export const anything = kind("anything", () => true);
export const flag = kind("true or false", (value) => typeof value === "boolean");
export const callable = kind("a function", (value) => typeof value === "function");
export const record = kind("an object", isRecord);
export const anyText = kind("a text", (value) => typeof value === "string");
export const text = kind("a text that is not empty", (value) => typeof value === "string" && value !== "");
export const whole = kind("a whole number", Number.isInteger);
export const count = kind(
  "a whole number from 1 on",
  (value) => value === Infinity || (Number.isInteger(value) && Number(value) >= 1),
);
export const texts = kind(
  "an object whose values are texts",
  (value) => isRecord(value) && !(value instanceof Map) && Object.values(value).every(anyText.fits),
);
export const duration: Kind = {
  is: `a duration such as "30s"`,
  fits: (value) => msOf(value) >= 0,
  showsText: true,
  ambiguity: ambiguityOf,
};
export const timeLimit: Kind = { ...duration, is: `a duration above 0, such as "30s"`, fits: (one) => msOf(one) > 0 };
export const time = kind(
  "a date, unix ms, or a text with a time",
  (value) => text.fits(value) || Number.isFinite(value instanceof Date ? value.getTime() : value),
);

/** Our word for options that other systems and people call otherwise. */
const synonyms: ReadonlyMap<string, string> = new Map(
  Object.entries({
    attempts: ["maxAttempts", "maximumAttempts", "retries", "maxRetries"],
    first: ["initialInterval", "delay"],
    max: ["maximumInterval", "maxDelay"],
    factor: ["backoffCoefficient"],
    never: ["nonRetryableErrorTypes"],
    timeout: ["timeoutMs", "startToCloseTimeout"],
    rate: ["rateLimit", "throttle"],
    id: ["key", "workflowId", "idempotencyKey"],
    type: ["name", "process", "workflow"],
    endpoints: ["url", "address"],
    workflows: ["processes"],
  }).flatMap(([ours, others]) => others.map((other) => [other, ours] as const)),
);

/** @param path the name of the option that contains these options, with a dot */
export function problemsOf(options: unknown, kinds: Kinds, path = ""): string[] {
  if (options === undefined) return [];
  if (!isRecord(options)) return [`the options must be an object, not ${shown(options)}`];
  const problems: string[] = [];
  for (const name of Object.keys(options)) if (!Object.hasOwn(kinds, name)) problems.push(unknown(name, kinds, path));
  for (const name in kinds) {
    const value = options[name];
    const one = kinds[name] as Kind;
    if (value === undefined && !one.isRequired) continue;
    const ambiguity = one.ambiguity?.(value);
    if (!one.fits(value)) problems.push(wrong(path + name, value, one));
    else if (ambiguity !== undefined) problems.push(`\`${path}${name}\`: ${ambiguity}`);
    else if (one.members)
      for (const item of [value].flat().filter(isRecord))
        problems.push(...problemsOf(item, one.members, `${path}${name}.`));
  }
  return problems;
}

function wrong(name: string, value: unknown, { is, showsText }: Kind): string {
  const given = showsText && typeof value === "string" ? JSON.stringify(value.slice(0, shownMax)) : shown(value);
  const advice = showsText && adviceFor(value);
  return `\`${name}\` must be ${is}, not ${given}${advice ? `. ${advice}` : ""}`;
}

const shownMax = 40;

export function shown(value: unknown): string {
  if (typeof value === "string") return value === "" ? "an empty text" : "a text";
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return String(value);
  if (Array.isArray(value)) return "this list";
  return value instanceof Promise ? "a promise" : "this object";
}

function unknown(name: string, kinds: Kinds, path: string): string {
  const among = (some: Kinds) => {
    const synonym = synonyms.get(name) ?? "";
    return nearest(name, Object.keys(some)) ?? (Object.hasOwn(some, synonym) ? synonym : undefined);
  };
  const inner = Object.entries(kinds).flatMap(([outer, { members = {} }]) => {
    const found = among(members);
    return found === undefined ? [] : `${outer}.${found}`;
  });
  const meant = among(kinds) ?? inner[0];
  const help = meant === undefined ? `known: ${Object.keys(kinds).join(", ")}` : `did you mean \`${path}${meant}\`?`;
  return `unknown option \`${path}${name.slice(0, shownMax)}\` (${help})`;
}

/**
 * @param where the call or definition, such as `client.start`
 * @throws SlctError `bad_request`
 */
export function checkOptions(where: string, options: unknown, kinds: Kinds): void {
  refuseAny(where, problemsOf(options, kinds));
}

/** @throws SlctError `bad_request`, unless the list is empty */
export function refuseAny(where: string, problems: readonly string[]): void {
  if (problems.length > 0) throw new SlctError("bad_request", `${where}: ${problems.join("; ")}`);
}
