/**
 * The words in which the command, the console and the findings show limits.
 */
import { boundText, readRuleId } from "../../protocol/frozen/limits.ts";
import { namespaceOf, splitId } from "../../protocol/frozen/names.ts";
import type { LimitOut } from "../../protocol/limits.ts";
import type { BoundOut } from "../../protocol/http/responses.ts";

/** A limit, or one of its keys that has a value of its own. Only the limit itself has `Use`. */
export type LimitRow = LimitOut & { readonly Key?: string };

export function limitRows(limits: readonly LimitOut[]): LimitRow[] {
  return limits.flatMap((limit) => {
    const { Use: _, ...common } = limit;
    return [limit, ...limit.Keys.map((own) => ({ ...common, ...own }))];
  });
}

export const limitTexts = {
  for({ Keyed, Key, OfTakes, OfSteps }: LimitRow): string {
    if (Key !== undefined) return `key ${Key}`;
    if (OfTakes) return "takes";
    if (OfSteps) return Keyed ? "steps, each key" : "steps";
    return Keyed ? "each key" : "all";
  },
  declared: ({ Declared, OfTakes }: LimitRow) => (OfTakes ? "" : Declared),
  /** A rate counts starts, and so has no permits that stay in use. */
  inUse: ({ Kind, Use }: LimitRow) => (Use && Kind === "concurrency" ? `${Use.InUse}${Use.Complete ? "" : "+"}` : ""),
  waiting: ({ Use }: LimitRow) => (Use ? `${Use.Waiting}${Use.Complete ? "" : "+"}` : ""),
} as const;

export function boundOutText({ Count, Period }: BoundOut): string {
  return boundText({ count: Count, ...(Period !== undefined && { periodMs: Math.round(Period * 1000) }) });
}

/** The name of a limit with its namespace, from the ID of its state. */
export function limitNameOf(id: string): string {
  const rule = readRuleId(splitId(id).id);
  return rule === undefined ? id : namespaceOf(id) + rule.name;
}

const namedKeysMax = 3;

/** @param keys empty if the whole limit is 0 */
export function stoppedText(id: string, keys: readonly string[]): string {
  const more = keys.length > namedKeysMax ? ` and ${keys.length - namedKeysMax} more` : "";
  const which = `${keys.length === 1 ? "key" : "keys"} ${keys.slice(0, namedKeysMax).join(", ")}${more}`;
  return `The limit ${limitNameOf(id)} is set to 0${keys.length === 0 ? "" : ` for the ${which}`}, so nothing passes it.`;
}
