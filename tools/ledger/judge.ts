/**
 * Judges a history by all rules.
 */
import type { Program } from "./case.js";
import { Facts } from "./facts.js";
import type { History } from "./history.js";
import { channelRules } from "./rules/channels.js";
import { chargeRules } from "./rules/charges.js";
import { dryRunRules } from "./rules/dry-runs.js";
import { endRules } from "./rules/ends.js";
import { inputRules } from "./rules/inputs.js";
import { limitRules } from "./rules/limits.js";
import { queueRules } from "./rules/queues.js";
import { refundRules } from "./rules/refunds.js";
import { requestRules } from "./rules/requests.js";
import { timeRules } from "./rules/time.js";
import { varRules } from "./rules/vars.js";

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
