/**
 * What the command and the tests do with a case: play and judge it, and explain a violation by a small case.
 */
import type { Case } from "./case.ts";
import type { Releases } from "./fleet.ts";
import type { History } from "./history.ts";
import { judge, type RuleName, type Verdict } from "./judge.ts";
import { play } from "./play.ts";
import { reportOf } from "./report.ts";
import { shrink } from "./shrink.ts";

export interface Trial {
  readonly history: History;
  readonly verdict: Verdict;
}

export async function trialOf(played: Case, releases: Releases): Promise<Trial> {
  const history = await play(played, releases);
  return { history, verdict: judge(history, played.program) };
}

/** The report of the smallest case that was found to break this rule too. It plays about a hundred cases. */
export async function explain(found: Case, rule: RuleName, releases: Releases): Promise<string> {
  const small = await shrink(found, async (candidate) => (await trialOf(candidate, releases)).verdict.has(rule));
  const { history, verdict } = await trialOf(small, releases);
  return reportOf(small, history, verdict);
}
