/**
 * `npm run ledger`: plays seeds of the ledger, and reports those that break a rule.
 *
 * Exit code 1 if a rule was broken. See tools/ledger/README.md.
 */
import { endWithParent } from "../../src/cli/local/parent.ts";
import { createClient } from "../../sdk/client.ts";
import * as schedules from "../../sdk/schedules.ts";
import * as sdk from "../../sdk/sdk.ts";
import { projectDir } from "../../src/cli/local/project.ts";
import { previousSdk } from "../previous-release.ts";
import type { Sdk } from "./program/types.ts";
import type { Case } from "./case.ts";
import { drawCase, drawUpgradeCase } from "./draw/draw.ts";
import { drawChannelCase } from "./draw/channels.ts";
import { ruleNames } from "./judge.ts";
import { explain, trialOf } from "./ledger.ts";
import { drawPythonCase } from "./python/draw.ts";
import { Interpreter } from "./python/interpreter.ts";
import { reportOf } from "./report.ts";
import { Summary } from "./summary.ts";
import { choiceFlag, numberFlag, parseFlags } from "../../scripts/flags.ts";

const usage = `usage: npm run ledger -- [flags]

  --from N     first seed (1)
  --seeds N    number of seeds to play (100)
  --seed N     play only this seed, and print its program and its story
  --case JSON  the same for a case that was printed before
  --rule R     with --seed or --case: shrink the case first, while it breaks this rule
  --channels   each seed draws a program with channels
  --python     draw programs in Python, with today's workers only. $PYTHON names the interpreter (python3)
  --upgrade    workers of the previous release begin each story, and today's finish it
`;
const { values: flags } = parseFlags(usage, {
  options: {
    from: { type: "string", default: "1" },
    seeds: { type: "string", default: "100" },
    seed: { type: "string" },
    case: { type: "string" },
    rule: { type: "string" },
    channels: { type: "boolean" },
    python: { type: "boolean" },
    upgrade: { type: "boolean" },
  },
});
const first = numberFlag("from", flags.from, [0, 1e9]);
const count = numberFlag("seeds", flags.seeds, [1, 1e8]);
const seed = flags.seed === undefined ? undefined : numberFlag("seed", flags.seed, [0, 1e9]);
const rule = flags.rule === undefined ? undefined : choiceFlag("rule", flags.rule, ruleNames);

let interpreter: Interpreter | undefined;
const releases = {
  today: { ...sdk, ...schedules, createClient },
  previous: await previousSdk<Sdk>(),
  python: () => (interpreter ??= new Interpreter(process.env["PYTHON"] ?? "python3", projectDir)),
};
const mode = (["channels", "python", "upgrade"] as const).flatMap((name) => (flags[name] ? `--${name} ` : [])).join("");

function draw(seed: number): Case {
  const plain = flags.channels ? drawChannelCase : drawCase;
  if (flags.python) return drawPythonCase(seed, plain);
  return flags.upgrade ? drawUpgradeCase(seed, plain) : plain(seed);
}

async function playOne(played: Case): Promise<void> {
  const { history, verdict } = await trialOf(played, releases);
  const isShrunk = rule !== undefined && verdict.has(rule);
  say(isShrunk ? await explain(played, rule, releases) : reportOf(played, history, verdict));
  if (verdict.size > 0) process.exitCode = 1;
}

async function playMany(): Promise<void> {
  const summary = new Summary();
  for (let next = first; next < first + count; next++) {
    const { history, verdict } = await trialOf(draw(next), releases);
    summary.add(next, history, verdict);
    for (const [name, sentence] of verdict) say(`${mode}--seed ${next} --rule ${name}: ${sentence}`);
  }
  say(`\n${summary.text()}`);
  if (summary.hasViolations) process.exitCode = 1;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

endWithParent();
if (flags.case !== undefined) await playOne(JSON.parse(flags.case) as Case);
else if (seed !== undefined) await playOne(draw(seed));
else await playMany();
