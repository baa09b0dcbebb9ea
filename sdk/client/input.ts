/**
 * The input of a process. It is stored as JSON, with a list of the texts in it that were dates.
 */
import type { Json } from "../../api/answers.js";
import { eachConverted, toJson, type Code, type Path } from "./json.js";

export interface StoredInput {
  readonly input: Json;
  /** The input is `undefined`, for which JSON has null. */
  readonly none?: true | undefined;
  /** Where the input has dates. SDKs before 0.2 neither write nor read it: they leave them as text. */
  readonly dates?: readonly Path[] | undefined;
}

/** An input as its process will get it. @throws SlctError as {@link toJson} */
export function copyOfInput(given: unknown, what = "the input of a process", code?: Code): unknown {
  return given === undefined ? undefined : withDates(toJson(given, what, code), datesOf(given));
}

/** @param copy made by {@link copyOfInput} */
export function storedInput(copy: unknown): StoredInput {
  if (copy === undefined) return { input: null, none: true };
  const dates = datesOf(copy);
  return dates.length === 0 ? { input: copy as Json } : { input: toJson(copy, "an input"), dates };
}

/** A new copy of a stored input. */
export function inputOf({ input, none, dates }: Partial<StoredInput>): unknown {
  // Anyone can send a message to an object.
  const paths = Array.isArray(dates) ? (dates as unknown[]).filter((path) => Array.isArray(path)) : [];
  return none ? undefined : withDates(structuredClone(input), paths as Path[]);
}

function datesOf(value: unknown): Path[] {
  const paths: Path[] = [];
  eachConverted(value, (one, path) => {
    // Jest runs tests with a `Date` of their own, so `instanceof` would miss those that Node makes.
    if (Object.prototype.toString.call(one) === "[object Date]") paths.push([...path]);
  });
  return paths;
}

function withDates(json: Json | undefined, paths: readonly Path[]): unknown {
  return paths.reduce<unknown>((value, path) => withDate(value, path), json);
}

function withDate(value: unknown, [key, ...rest]: Path): unknown {
  if (key === undefined)
    return typeof value === "string" && new Date(value).toJSON() === value ? new Date(value) : value;
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return value;
  const members = value as Record<string | number, unknown>;
  members[key] = withDate(members[key], rest);
  return value;
}
