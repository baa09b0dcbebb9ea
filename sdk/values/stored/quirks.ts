/**
 * Values as a run with the quirks `dateStrings`, `looseValues` or `jsonOnly` sees them. It has begun before values had forms.
 */
import { containsForm, isForm, mapped } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { RunningData } from "../../../runs/format/run.ts";

/** A value with texts for its dates, as a run with the quirk `dateStrings` gets it. */
export function withDateStrings(value: Json): Json {
  return mapped(value, (part) => (isForm(part) && ["date", "datetime"].includes(part.$slct) ? part.value : undefined));
}

const refusedForms: ReadonlySet<string> = new Set(["map", "set", "bigint", "number"]);

/** Whether the worker of such a run has refused this value. With `looseValues`, it has stored what JSON made of it. */
export function wasRefused(value: Json): boolean {
  return containsForm(value, ({ $slct }) => refusedForms.has($slct));
}

/** Whether the worker of a hosted run may have written this input as other JSON. Only old runs have quirks. */
export function hadOtherJson({ quirks }: Pick<RunningData, "quirks">, input: Json): boolean {
  return quirks !== undefined && containsForm(input);
}
