/**
 * Converts the JSON of a variable to a value of CEL, and the value of a column back to JSON.
 */
import { Duration } from "@marcbachmann/cel-js/evaluator";
import { isBigInt, plainView, type Form } from "../../protocol/forms.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { timeIn } from "./language.ts";

/** Anybody can write a form. One beyond these sizes has its plain view. */
const digitsMax = 1000;
const secondsMax = 1e15;

export function durationOf(ms: number): Duration {
  return new Duration(Math.trunc(ms / 1000), Math.round((ms % 1000) * 1_000_000));
}

export function celValueOf(json: Json): unknown {
  return typeof json === "object" && json !== null ? withMaps(plainView(json, typedView)) : json;
}

/** The forms that CEL has a type for. All others have their plain view. */
function typedView(form: Form): unknown {
  const { $slct: name, value } = form;
  if (isBigInt(form) && form.value.length <= digitsMax) return BigInt(form.value);
  if (name === "duration" && typeof value === "number" && Math.abs(value) < secondsMax) return durationOf(value * 1000);
  if (typeof value !== "string") return undefined;
  if (name === "decimal" || name === "number") return Number(value);
  const ms = name === "date" || name === "datetime" ? timeIn(value) : NaN;
  return Number.isNaN(ms) ? undefined : new Date(ms);
}

/** The library takes the field `constructor` of an object for its class. */
function withMaps(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withMaps);
  if (typeof value !== "object" || value === null || value instanceof Date || value instanceof Duration) return value;
  return new Map(Object.entries(value).map(([name, field]) => [name, withMaps(field)]));
}

export function jsonOf(value: unknown): Json {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return value;
  if (typeof value === "number") return Number.isFinite(value) ? value : String(value);
  if (typeof value === "bigint")
    return Number.isSafeInteger(Number(value)) ? Number(value) : { $slct: "bigint", value: String(value) };
  if (value instanceof Date) return value.toJSON();
  if (Array.isArray(value)) return value.map(jsonOf);
  const isObject = Object.getPrototypeOf(value) === Object.prototype;
  if (!isObject && !(value instanceof Map)) return (value as Duration).toString();
  const fields = isObject ? Object.entries(value as object) : [...(value as Map<string, unknown>)];
  // Equal objects must fall into one group.
  return Object.fromEntries(fields.sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, one]) => [name, jsonOf(one)]));
}
