/**
 * Sums and shows the tokens of models in a timeline.
 */
import type { TimelineOut, TokensOut } from "../../protocol/http/runs.ts";

/** The sum of the tokens over the steps of a whole timeline. Undefined if no step has tokens. */
export function tokensOf({ Records, Totals = [] }: Pick<TimelineOut, "Records" | "Totals">): TokensOut | undefined {
  const all = [...Records, ...Totals].flatMap(({ Tokens }) => Tokens ?? []);
  const sum = (name: keyof TokensOut) => all.reduce((total, one) => total + one[name], 0);
  return all.length === 0 ? undefined : { Input: sum("Input"), Output: sum("Output") };
}

/** `1,204 in, 85 out` */
export function tokensText({ Input, Output }: TokensOut): string {
  return `${Input.toLocaleString("en")} in, ${Output.toLocaleString("en")} out`;
}
