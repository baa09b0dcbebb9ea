/**
 * Judges a history by all rules.
 */
import type { Program } from "./case.ts";
import { Facts } from "./facts.ts";
import type { History } from "./history.ts";
import { channelRules } from "./rules/channels.ts";
import { chargeRules } from "./rules/charges.ts";
import { dryRunRules } from "./rules/dry-runs.ts";
import { endRules } from "./rules/ends.ts";
import { inputRules } from "./rules/inputs.ts";
import { limitRules } from "./rules/limits.ts";
import { queueRules } from "./rules/queues.ts";
import { refundRules } from "./rules/refunds.ts";
import { requestRules } from "./rules/requests.ts";
import { timeRules } from "./rules/time.ts";
import { varRules } from "./rules/vars.ts";

const rules = {
  ...chargeRules,
  ...refundRules,
  ...inputRules,
  ...channelRules,
  ...dryRunRules,
  ...limitRules,
  ...queueRules,
  ...requestRules,
  ...timeRules,
  ...varRules,
  ...endRules,
};

export type RuleName = keyof typeof rules;
export const ruleNames = Object.keys(rules) as readonly RuleName[];

/** The first violation of each rule that is broken. */
export type Verdict = ReadonlyMap<RuleName, string>;

export function judge(history: History, program: Program): Verdict {
  const facts = new Facts(history, program);
  const verdict = new Map<RuleName, string>();
  for (const name of ruleNames) {
    const [violation] = rules[name](facts);
    if (violation !== undefined) verdict.set(name, violation);
  }
  return verdict;
}
