/**
 * `npm run chats`: plays random chats, and reports those that break a rule.
 *
 * Exit code 1 if a rule was broken. See tools/chats/README.md.
 */
import { drawCase } from "./case.ts";
import { play } from "./play.ts";
import { reportOf, shrink } from "./report.ts";
import { judge, ruleNames } from "./rules.ts";
import { choiceFlag, numberFlag, parseFlags } from "../../scripts/flags.ts";

/** A long run prints its count after so many seeds. */
const seedsPerCount = 25;
const usage = `usage: npm run chats -- [flags]

  --from N   first seed (1)
  --seeds N  number of seeds to play (100)
  --seed N   play only this seed, and print its story
  --rule R   with --seed: shrink the story first, while it breaks this rule
`;
const { values: flags } = parseFlags(usage, {
  options: {
    from: { type: "string", default: "1" },
    seeds: { type: "string", default: "100" },
    seed: { type: "string" },
    rule: { type: "string" },
  },
});
const first = numberFlag("from", flags.from, [0, 1e9]);
const count = numberFlag("seeds", flags.seeds, [1, 1e8]);
const rule = flags.rule === undefined ? undefined : choiceFlag("rule", flags.rule, ruleNames);

async function playOne(seed: number): Promise<void> {
  const outcome = await play(drawCase(seed));
  const verdict = judge(outcome);
  const isShrunk = rule !== undefined && verdict.has(rule);
  say(isShrunk ? reportOf(await shrink(outcome, rule), rule) : reportOf(outcome));
  if (verdict.size > 0) process.exitCode = 1;
}

async function playMany(): Promise<void> {
  let broken = 0;
  for (let seed = first; seed < first + count; seed++) {
    const verdict = judge(await play(drawCase(seed)));
    for (const [name, sentence] of verdict) say(`--seed ${seed} --rule ${name}: ${sentence}`);
    if (verdict.size > 0) broken += 1;
    const played = seed - first + 1;
    if (played % seedsPerCount === 0 || played === count) say(`${broken} of ${played} seeds break a rule`);
  }
  if (broken > 0) process.exitCode = 1;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

if (flags.seed === undefined) await playMany();
else await playOne(numberFlag("seed", flags.seed, [0, 1e9]));
