/**
 * `npm run soak`: all features at once, while nodes and workers are killed. Exit code 1 after a violation. See docs/internals/chaos.md.
 */
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { endWithParent } from "../../src/cli/local/parent.ts";
import { soak } from "./soak.ts";
import { numberFlag, parseFlags } from "../../scripts/flags.ts";

const usage = `usage: npm run soak -- [--minutes M] [--rate R] [--kill-seconds S] [--python PATH] [--seed S] [--data DIR] [--store URL]

  --minutes M       duration of the load (60)
  --rate R          orders, chats and bursts that begin in a second (1)
  --kill-seconds S  mean pause between two kills (15)
  --python PATH     Python 3.11 or newer, with httpx (python3)
  --seed S          decides the pauses (random)
  --data DIR        a folder on a disk, for data and logs. They stay after a violation (bench-out)
  --store URL       a bucket for the backup and the large values, which stay there (a folder in DIR)
`;

const { values: flags } = parseFlags(usage, {
  options: {
    minutes: { type: "string", default: "60" },
    rate: { type: "string", default: "1" },
    "kill-seconds": { type: "string", default: "15" },
    python: { type: "string", default: "python3" },
    seed: { type: "string", default: String(randomInt(2 ** 31)) },
    data: { type: "string", default: "bench-out" },
    store: { type: "string" },
  },
});
const options = {
  minutes: numberFlag("minutes", flags.minutes, [0.1, 1440]),
  // Above this, the backlog at the limits of the workflows would grow.
  rate: numberFlag("rate", flags.rate, [0.1, 3]),
  killSeconds: numberFlag("kill-seconds", flags["kill-seconds"], [1, 600]),
  seed: numberFlag("seed", flags.seed, [0, 2 ** 31]),
  python: flags.python,
  print: (line: string) => void process.stderr.write(`${new Date().toISOString()} ${line}\n`),
};
if (spawnSync(flags.python, ["-c", "import sys, httpx; assert sys.version_info >= (3, 11)"]).status !== 0) {
  process.stderr.write(`${flags.python} is not Python 3.11 or newer with httpx. Give another Python with --python.\n`);
  process.exit(2);
}

endWithParent();
mkdirSync(flags.data, { recursive: true });
const dir = mkdtempSync(resolve(flags.data, "soak-"));
options.print(`seed ${options.seed}, data and logs in ${dir}`);
const report = await soak({ ...options, dir, store: flags.store ?? `file:${resolve(dir, "store")}` });
const isClean = report.violations.length === 0;
if (isClean) rmSync(dir, { recursive: true });
process.stdout.write(`${JSON.stringify(report, null, 2)}\n`, () => process.exit(isClean ? 0 : 1));
