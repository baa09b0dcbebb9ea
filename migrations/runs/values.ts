/**
 * Values as the releases up to 0.5.0 have stored them. They had no forms: a date was its text, and the list `dates`
 * next to the value said where.
 */
import { containsForm, isForm, mapped, plainView, unescaped, type Form } from "../../protocol/forms.ts";
import { isEscaped } from "../../protocol/large-values.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { isEnvelope, type Envelope, type Path, type RunningData } from "../../runs/format/run.ts";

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

/** A value with texts for its dates, as a run with the quirk `dateStrings` gets it. */
export function withDateStrings(value: Json): Json {
  return mapped(value, (part) => (isForm(part) && ["date", "datetime"].includes(part.$slct) ? part.value : undefined));
}

const refusedForms: ReadonlySet<string> = new Set(["map", "set", "bigint", "number"]);

/** Whether those releases have refused this value. The first of them has stored what JSON made of it. */
export function wasRefused(value: Json): boolean {
  return containsForm(value, ({ $slct }) => refusedForms.has($slct));
}

/** The JSON of which fingerprints are made. Stored fingerprints must stay right, so it is what those releases had. */
export function fingerprinted(value: Json): Json {
  return plainView(value, jsonOfBuffer);
}

/** Whether the worker of a hosted run may have written this input as other JSON. Only old runs have quirks. */
export function hadOtherJson({ quirks }: Pick<RunningData, "quirks">, input: Json): boolean {
  return quirks !== undefined && containsForm(input);
}

function jsonOfBuffer({ $slct, value }: Form): Json | undefined {
  if ($slct !== "buffer" || typeof value !== "string" || !/^[A-Za-z0-9+/]*={0,2}$/.test(value)) return undefined;
  return value.length % 4 === 0
    ? { type: "Buffer", data: Array.from(atob(value), (one) => one.charCodeAt(0)) }
    : undefined;
}

/** The workflow of an old plan of a schedule. That plan has the output of its schema. */
export function ofOldPlan<Target extends object>(target: Target): Target {
  return { ...target, givesOutput: true };
}

/** An old plan has its input in the stored form, which its message has escaped once more. */
export function inputOfOldPlan(input: Json): Json {
  return mapped(input, (part) => (isEscaped(part) ? unescaped(part) : undefined));
}

/** A codec that did not cover promises left the error of a rejection readable, and put the whole value next to it. */
export function sealedIn(value: Json | undefined): Envelope | undefined {
  const { error, sealed } = (value ?? {}) as { readonly error?: Json; readonly sealed?: Json };
  return error && isEnvelope(sealed) ? sealed : undefined;
}
