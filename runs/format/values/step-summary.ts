/**
 * Builds the summary that a timeline shows in place of the result of a step. The entry stores only paths into that result.
 */
import { plainView } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { isOpaque } from "../../../protocol/large-values.ts";
import type { Path, StepSummary } from "../run.ts";

/** The parts of a summary may have this many times the size of the result. So a small entry cannot make a huge response. */
export const summaryCopiesMax = 4;

/** Builds the summary. Workers store none above {@link summaryCopiesMax}. If an entry has one, a notice replaces it. */
export function summarize(value: Json, summary: StepSummary): Json {
  if (isOpaque(value)) return value;
  const built = summarizeWithinLimit(plainView(value), summary);
  return built === undefined ? "(the summary is too large)" : built;
}

/**
 * Builds the summary, or returns undefined if it exceeds {@link summaryCopiesMax}.
 *
 * @throws TypeError if `summary` has an unknown form
 */
export function summarizeWithinLimit(value: Json, summary: StepSummary): Json | undefined {
  let lengthLeft = summaryCopiesMax * JSON.stringify(value).length;
  const pick = (path: Path): Json => {
    const part = lengthLeft < 0 ? undefined : path.reduce(partOf, value);
    if (part === undefined) return null;
    lengthLeft -= JSON.stringify(part).length;
    return part;
  };
  const built = build(summary, pick);
  return lengthLeft < 0 ? undefined : built;
}

function build(summary: StepSummary, pick: (path: Path) => Json): Json {
  if ("path" in summary) return pick(summary.path);
  if ("list" in summary) return summary.list.map((item) => build(item, pick));
  if ("fields" in summary)
    return Object.fromEntries(Object.entries(summary.fields).map(([name, field]) => [name, build(field, pick)]));
  const parts = summary.join.map(pick);
  return parts.filter((part) => typeof part === "string").join("");
}

function partOf(value: Json | undefined, key: string | number): Json | undefined {
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined;
  return (value as Readonly<Record<string | number, Json>>)[key];
}
