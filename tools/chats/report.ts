/**
 * Explains a case: its story, its violations, and the command that plays it again.
 */
import type { Case } from "./case.ts";
import { play, type Outcome } from "./play.ts";
import { judge, type RuleName } from "./rules.ts";

export function commandOf({ seed }: Case, rule?: RuleName): string {
  return `npm run chats -- --seed ${seed}${rule === undefined ? "" : ` --rule ${rule}`}`;
}

/** @param rule the one for which the case was shrunk */
export function reportOf(outcome: Outcome, rule?: RuleName): string {
  const { played, history } = outcome;
  const violations = Array.from(judge(outcome), ([name, sentence]) => `${name}: ${sentence}`);
  const verdict = violations.length > 0 ? violations : ["All rules hold."];
  return [commandOf(played, rule), JSON.stringify(played.setup), ...history.story, ...verdict].join("\n");
}

/** Drops each action without which the case still breaks the rule. */
export async function shrink(found: Outcome, rule: RuleName): Promise<Outcome> {
  let smallest = found;
  for (let at = found.played.story.length - 1; at >= 0; at--) {
    const { played } = smallest;
    const outcome = await play({ ...played, story: played.story.toSpliced(at, 1) });
    if (judge(outcome).has(rule)) smallest = outcome;
  }
  return smallest;
}
