/**
 * An operator stops a workflow by setting one of its limits to 0, and a deployment must not end that stop. So a
 * definition that lacks the stopped limit names it in `Stops`, and its runs still wait there.
 */
import {
  isOwnLimit,
  limitsIn,
  newestOf,
  ownerOf,
  type DefinitionOut,
  type Stop,
} from "../../../protocol/definitions.js";
import { keyPart, ruleId } from "../../../protocol/frozen/limits.js";
import type { Rule } from "../../../protocol/limits.js";

type Definitions = readonly DefinitionOut[];

/**
 * Adds the stops that the definition's own limits would bypass. A shared limit counts only if the workflow has it now.
 * @param list the stored definitions of its type
 */
export function withStops(definition: DefinitionOut, list: Definitions, rules: readonly Rule[]): DefinitionOut {
  const { Activity } = definition;
  const newest = newestOf(list, Activity);
  const current = newest ? [...limitsIn(newest).map(ruleId), ...(newest.Stops ?? []).map(({ Limit }) => Limit)] : [];
  const applied = limitsIn(definition).flatMap((limit) => (limit.bound.count === null ? [] : ruleId(limit)));
  const earlier = list.filter((one) => one.Activity === Activity);
  const stops = rules
    .filter((rule) => isOwnLimit(rule, ownerOf(definition)) || current.includes(ruleId(rule)))
    .filter((rule) => !applied.includes(ruleId(rule)))
    .flatMap((rule) => stopOf(rule, fieldOf(earlier, ruleId(rule))) ?? []);
  return { ...definition, Stops: stops.length > 0 ? stops : undefined };
}

/** The definition without the stops that an operator has ended. */
export function withCurrentStops(definition: DefinitionOut, rules: readonly Rule[]): DefinitionOut {
  const stops = (definition.Stops ?? []).flatMap(({ Limit, Field }) => {
    const rule = rules.find((one) => ruleId(one) === Limit);
    return (rule && stopOf(rule, Field)) ?? [];
  });
  return { ...definition, Stops: stops.length > 0 ? stops : undefined };
}

function stopOf(rule: Rule, Field: string | undefined): Stop | undefined {
  const Limit = ruleId(rule);
  if (rule.set?.count === 0) return { Limit, Field };
  const Keys = (rule.keys ?? []).flatMap(([key, { count }]) => (count === 0 ? keyPart(key) : []));
  return Keys.length > 0 ? { Limit, Field, Keys } : undefined;
}

/** The field of the input from which these definitions have read the key of the limit. */
function fieldOf(definitions: Definitions, id: string): string | undefined {
  const fields = definitions.flatMap((one) => {
    const key = limitsIn(one).find((limit) => ruleId(limit) === id)?.defined.Key;
    return (typeof key === "object" ? key.Field : one.Stops?.find(({ Limit }) => Limit === id)?.Field) ?? [];
  });
  return fields.at(-1);
}
