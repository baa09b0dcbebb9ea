/**
 * Values as the releases up to 0.5.0 have stored them. They had no forms: a date was its text, and the list `dates`
 * next to the value said where.
 */
import type { Json } from "../../protocol/http/responses.ts";
import { isEnvelope, type Envelope, type Path } from "../../runs/format/run.ts";

/**
 * Replaces the texts that `dates` lists. Anyone can send a message, so that list may be anything. It changes `value`.
 * @param make gives what stands for a date
 */
export function withDates(value: unknown, dates: unknown, make = (text: string): unknown => new Date(text)): unknown {
  const at = (part: unknown, [key, ...rest]: Path): unknown => {
    if (key === undefined) return typeof part === "string" && new Date(part).toJSON() === part ? make(part) : part;
    if (typeof part !== "object" || part === null || !Object.hasOwn(part, key)) return part;
    return Object.defineProperty(part, key, { value: at((part as Record<string | number, unknown>)[key], rest) });
  };
  return Array.isArray(dates) ? (dates.filter((path) => Array.isArray(path)) as Path[]).reduce(at, value) : value;
}

export function withDateForms(value: Json, dates: readonly Path[] | undefined): Json {
  if (!dates?.length) return value;
  return withDates(structuredClone(value), dates, (text) => ({ $slct: "date", value: text })) as Json;
}

/** A codec that did not cover promises left the error of a rejection readable, and put the whole value next to it. */
export function sealedIn(value: Json | undefined): Envelope | undefined {
  const { error, sealed } = (value ?? {}) as { readonly error?: Json; readonly sealed?: Json };
  return error && isEnvelope(sealed) ? sealed : undefined;
}
