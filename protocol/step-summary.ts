/**
 * Builds the summary that a timeline shows in place of the result of a step. The entry stores only paths into that result.
 */
import type { Json } from "./answers.js";
import type { Path, StepSummary } from "./run.js";

/** A summary that picks more than the size of `value` gives `value` itself. So a small entry cannot make a huge response. */
export function summarize(value: Json, summary: StepSummary): Json {
  let lengthLeft = JSON.stringify(value).length;
  const pick = (path: Path): Json => {
    const part = lengthLeft < 0 ? undefined : path.reduce(memberOf, value);
    if (part === undefined) return null;
    lengthLeft -= JSON.stringify(part).length;
    return part;
  };
  const built = build(summary, pick);
  return lengthLeft < 0 ? value : built;
}

function build(summary: StepSummary, pick: (path: Path) => Json): Json {
  if ("path" in summary) return pick(summary.path);
  if ("list" in summary) return summary.list.map((item) => build(item, pick));
  if ("fields" in summary)
    return Object.fromEntries(Object.entries(summary.fields).map(([name, field]) => [name, build(field, pick)]));
  const parts = summary.join.map(pick);
  return parts.filter((part) => typeof part === "string").join("");
}

function memberOf(value: Json | undefined, key: string | number): Json | undefined {
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined;
  return (value as Readonly<Record<string | number, Json>>)[key];
}
