/**
 * Workers of 0.3.0 store no definitions. They declare each limit as a rule, through the client that they are given.
 */
import { isOwnLimit } from "../../../protocol/definitions.js";
import { boundText, ruleId, type Bound, type LimitName } from "../../../protocol/frozen/limits.js";
import type { DeclaredRule, Rule } from "../../../protocol/limits.js";
import { changeRule, listRules, ruleSelects } from "../limits.js";
import type { StateApi } from "../service.js";
import { create } from "../states.js";

/**
 * Declares limits without a definition. The other limits of the `owners` are lifted.
 *
 * @throws `busy`
 */
export async function declareLimits(
  service: StateApi,
  limits: readonly (LimitName & { readonly bound: Bound })[],
  owners: readonly string[],
): Promise<DeclaredRule[]> {
  const earlier = (await listRules(service)).filter((rule) => owners.some((owner) => isOwnLimit(rule, owner)));
  const all = [...earlier.map((rule) => ({ ...rule, bound: { count: null } })), ...limits];
  const rules: DeclaredRule[] = [];
  for (const [id, limit] of new Map(all.map((one) => [ruleId(one), one]))) {
    const { kind, name, isShared, isKeyed, bound: declared } = limit;
    const Data: Rule = { format: 1, number: 1, kind, name, isShared, isKeyed, declared };
    const isNew = await create(service, id, { Data, Selects: ruleSelects });
    const next = (rule: Rule): Rule =>
      rule.defined !== undefined || boundText(rule.declared) === boundText(declared)
        ? rule
        : { ...rule, declared, set: undefined };
    rules.push({ rule: await changeRule(service, id, next), isNew });
  }
  return rules;
}
