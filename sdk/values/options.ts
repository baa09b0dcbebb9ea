/**
 * Finds options that are unknown, empty or senseless. The caller decides whether a problem is refused or only reported.
 *
 * A message repeats a string only if it should be a duration or one of some words, so messages never have a secret.
 */
import { adviceFor, ambiguityOf, parseDuration } from "../../protocol/duration.js";
import { nearest } from "../../protocol/near.js";

/** What the value of an option must be. */
export interface Kind {
  /** These words end the sentence "It must be …". */
  readonly is: string;
  readonly fits: (value: unknown) => boolean;
  readonly showsText?: true;
  /** Says why a value that fits may still be a mistake. Such a value keeps its meaning. */
  readonly doubt?: (value: unknown) => string | undefined;
  /** An option without this flag counts as absent if it is undefined. */
  readonly isRequired?: true;
  /** The kinds of the inner options, if the value is an object of options itself, or a list of them. */
  readonly members?: Kinds;
}

export type Kinds = Readonly<Record<string, Kind>>;

/** With this type, a new option does not compile until it has a kind. */
export type KindsOf<Options> = { readonly [Name in keyof Required<Options>]: Kind };

interface Problem {
  /** The option that is wrong, or that was probably meant. */
  readonly name: string;
  readonly text: string;
}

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
  doubt: ambiguityOf,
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
  }).flatMap(([ours, others]) => others.map((other) => [other, ours] as const)),
);

/** @param path the name of the option that contains these options, with a dot */
export function problemsOf(options: unknown, kinds: Kinds, path = ""): Problem[] {
  if (options === undefined) return [];
  if (!isRecord(options)) return [{ name: "", text: `the options must be an object, not ${shown(options)}` }];
  const problems: Problem[] = [];
  for (const name of Object.keys(options)) if (!Object.hasOwn(kinds, name)) problems.push(unknown(name, kinds, path));
  for (const name in kinds) {
    const value = options[name];
    const one = kinds[name] as Kind;
    if (value === undefined && !one.isRequired) continue;
    if (!one.fits(value)) problems.push(wrong(path + name, value, one));
    else if (one.members)
      for (const item of [value].flat().filter(isRecord))
        problems.push(...problemsOf(item, one.members, `${path}${name}.`));
  }
  return problems;
}

function wrong(name: string, value: unknown, { is, showsText }: Kind): Problem {
  const given = showsText && typeof value === "string" ? JSON.stringify(value.slice(0, shownMax)) : shown(value);
  const advice = showsText && adviceFor(value);
  return { name, text: `\`${name}\` must be ${is}, not ${given}${advice ? `. ${advice}` : ""}` };
}

/** The problems, and the values that fit but may be a mistake. This is for a caller that only warns. */
export function slipsOf(options: unknown, kinds: Kinds): Problem[] {
  return [...problemsOf(options, kinds), ...doubtsOf(options, kinds, "")];
}

function doubtsOf(options: unknown, kinds: Kinds, path: string): Problem[] {
  if (!isRecord(options)) return [];
  return Object.entries(options).flatMap(([name, value]) => {
    const doubt = kinds[name]?.doubt?.(value);
    if (doubt !== undefined) return { name: path + name, text: `\`${path}${name}\` counts as minutes: ${doubt}` };
    const members = kinds[name]?.members;
    return members ? doubtsOf(value, members, `${path}${name}.`) : [];
  });
}

const shownMax = 40;

export function shown(value: unknown): string {
  if (typeof value === "string") return value === "" ? "an empty text" : "a text";
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return String(value);
  if (Array.isArray(value)) return "this list";
  return value instanceof Promise ? "a promise" : "this object";
}

function unknown(name: string, kinds: Kinds, path: string): Problem {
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
  return { name: path + (meant ?? name), text: `unknown option \`${path}${name.slice(0, shownMax)}\` (${help})` };
}

/**
 * A warning for each problem.
 *
 * @param where the call or definition, such as `client.start`
 */
export function warningsAbout(where: string, options: unknown, kinds: Kinds): string[] {
  return slipsOf(options, kinds).map(({ text }) => `${where}: ${text}`);
}

/**
 * The key is a symbol, because copies of an object keep it and JSON leaves it out. `import` and `require` get the same
 * one.
 */
const carried = Symbol.for("slct.warnings");

/** A definition is made before there is a logger. So it carries its warnings to the worker or client that uses it. */
export function carrying<T extends object>(warnings: readonly string[], carrier: T): T {
  return warnings.length === 0 ? carrier : { ...carrier, [carried]: [...carriedBy(carrier), ...warnings] };
}

export function carriedBy(carrier: unknown): readonly string[] {
  return (carrier as { readonly [carried]?: readonly string[] } | undefined)?.[carried] ?? [];
}
