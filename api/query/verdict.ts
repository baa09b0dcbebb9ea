/**
 * Evaluates a condition and its columns for one run.
 *
 * A run matches only if the condition is true. A missing variable is an error of CEL, which `!` and `!=` pass on. So it
 * never makes a run match.
 */
import type { Json } from "../../protocol/http/responses.js";
import { plainSummary, type Expression } from "./compile.js";
import { unknown, type Facts, type Lack } from "./facts.js";
import { jsonOf } from "./values.js";

export interface Verdict {
  /** The values of the columns, if the run matches. */
  readonly cells?: readonly Json[] | undefined;
  /** The result depends on something that the facts lack. */
  readonly lack?: Lack | undefined;
  /** Why an expression has no value, unless the run only lacks a field. */
  readonly failure?: string | undefined;
}

const noMatch: Verdict = {};
const failureLengthMax = 200;

export function verdictOf(facts: Facts, condition: Expression | undefined, columns: readonly Expression[]): Verdict {
  if (condition) {
    const { value, ...outcome } = attempt(facts, condition);
    if (value === false) return noMatch;
    if (value === undefined) return outcome;
    if (value !== true) return { failure: "its value is neither true nor false" };
  }
  const outcomes = columns.map((column) => attempt(facts, column));
  return {
    cells: outcomes.map(({ value = null }) => jsonOf(value)),
    lack: outcomes.find(({ lack }) => lack)?.lack,
    failure: outcomes.find(({ failure }) => failure)?.failure,
  };
}

function attempt(facts: Facts, { evaluate }: Expression): Verdict & { readonly value?: unknown } {
  facts.lack = undefined;
  try {
    return { value: evaluate(facts) };
  } catch (error) {
    const { code, message, summary = message } = error as Error & { readonly code?: string; readonly summary?: string };
    const isMissing = error === unknown || code === "no_such_key" || code === "index_out_of_bounds";
    return { lack: facts.lack, failure: isMissing ? undefined : plainSummary(summary.slice(0, failureLengthMax)) };
  }
}
