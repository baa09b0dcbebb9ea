/**
 * `npm run sim`: runs seeds of the simulator, and reports those that break an invariant.
 *
 * Exit code 1 if an invariant was broken, or a planted bug was not found. See docs/internals/simulation.md.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { endWithParent } from "../../src/cli/local/parent.ts";
import { runBatch, shrinkApart } from "./batch.ts";
import { bugs } from "./bugs/catalogue.ts";
import { hunt, type Hunt } from "./bugs/hunt.ts";
import { buildMutant } from "./bugs/mutant.ts";
import { drawConfig, storeKinds } from "./config.ts";
import { bugTable, figuresOf, textOf } from "./report.ts";
import { replay, type Case } from "./shrink.ts";
import { simulate, type Result } from "./simulation.ts";
import type { Summary } from "./summary.ts";
import { choiceFlag, numberFlag, parseFlags } from "../../scripts/flags.ts";

const usage = `usage: npm run sim -- [flags]

  --seeds N      number of seeds to run (100)
  --seed S       first seed (1)
  --minutes M    start no seed after this time
  --store KIND   use real or simulated stores; by default the seed decides it
  --twice        run each seed twice and compare the traces
  --json FILE    write the figures to this file
  --shrink       reduce the first failing run and write it to test/sim/regressions
  --trace N      run one seed and print the last N lines of its trace
  --replay FILE  repeat a run from test/sim/regressions
  --bugs         plant each bug of test/sim/bugs and count the seeds until it is found
  --bug NAME,…   plant only these bugs; with --shrink and one bug: write a small run that finds it
  --starts N     number of searches for each bug, each from a different seed (3)
  --limit N      largest number of seeds in a search (1000)
  --jobs J       number of processes (one per core)
`;
const { values: flags } = parseFlags(usage, {
  options: {
    seeds: { type: "string" },
    minutes: { type: "string" },
    seed: { type: "string", default: "1" },
    jobs: { type: "string", default: String(cpus().length) },
    json: { type: "string" },
    store: { type: "string" },
    twice: { type: "boolean", default: false },
    trace: { type: "string" },
    shrink: { type: "boolean", default: false },
    replay: { type: "string" },
    bugs: { type: "boolean", default: false },
    bug: { type: "string" },
    starts: { type: "string", default: "3" },
    limit: { type: "string", default: "1000" },
  },
});
const first = numberFlag("seed", flags.seed, [0, 1e9]);
const count = numberFlag("seeds", flags.seeds ?? (flags.trace === undefined ? "100" : "1"), [1, 1e8]);
const endMs =
  flags.minutes === undefined ? Infinity : Date.now() + 60_000 * numberFlag("minutes", flags.minutes, [0.01, 1e5]);
const jobs = numberFlag("jobs", flags.jobs, [1, 256]);
const starts = numberFlag("starts", flags.starts, [1, 1000]);
const seedsMax = numberFlag("limit", flags.limit, [1, 1e8]);
const store = flags.store === undefined ? undefined : choiceFlag("store", flags.store, storeKinds);
const traceLines = numberFlag("trace", flags.trace ?? "0", [0, 1e9]);

async function main(): Promise<void> {
  if (flags.replay !== undefined) return show(await replayed(flags.replay, traceLines));
  if (flags.bugs || (flags.bug !== undefined && !flags.shrink)) return huntAll();
  if (flags.bug !== undefined) return shrinkMutant(flags.bug);
  if (flags.trace !== undefined) {
    return show(await simulate(drawConfig(first, store), { traceLines }));
  }
  const summaries = await runBatch({ first, count, jobs, store, endMs, onSummary: tell });
  if (flags.twice) await again(summaries);
  const figures = figuresOf(summaries, commit());
  say(textOf(figures));
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(figures, null, 2)}\n`);
  const failed = summaries.find(({ violation }) => violation !== undefined);
  if (failed !== undefined && flags.shrink) keep(await shrinkApart(failed), `seed-${failed.seed}`);
}

function tell({ seed, store, violation }: Summary): void {
  if (violation === undefined) return;
  say(`seed ${seed} at ${commit()}: ${violation.message}`);
  if (process.exitCode !== 1) say(`  config: ${JSON.stringify(drawConfig(seed, store))}`);
  say(`  again: npm run sim -- --seed ${seed} --store ${store} --trace 60`);
  process.exitCode = 1;
}

async function again(summaries: readonly Summary[]): Promise<void> {
  const second = await runBatch({ first, count, jobs, store });
  const others = new Map(second.map(({ seed, trace }) => [seed, trace]));
  for (const { seed, trace } of summaries) {
    if (others.get(seed) === trace) continue;
    process.exitCode = 1;
    say(`seed ${seed} gave two different traces: ${trace} and ${others.get(seed)}`);
  }
}

function show({ lines, violation, trace, events, simulatedMs, faults }: Result): void {
  for (const line of lines) say(line);
  say(`${events} events, ${Math.round(simulatedMs)} ms, ${faults.length} faults, trace ${trace}`);
  say(violation?.message ?? "no invariant was broken");
  if (violation !== undefined) process.exitCode = 1;
}

function replayed(file: string, traceLines: number): Promise<Result> {
  const kept = JSON.parse(readFileSync(file, "utf8")) as Case;
  return replay(kept, traceLines);
}

/** Prints each bug as soon as it is found, and all of them in a table at the end. */
async function huntAll(): Promise<void> {
  const wanted = flags.bug?.split(",");
  const chosen = bugs.filter(({ name }) => wanted === undefined || wanted.includes(name));
  const todo = [...chosen];
  const hunts = new Map<string, Hunt>();
  const options = { root: ".", starts, seedsMax, firstSeed: first };
  const next = async (): Promise<void> => {
    for (let bug = todo.shift(); bug !== undefined; bug = todo.shift()) {
      const found = await hunt(bug, options);
      const { seeds, message } = found;
      if (seeds.includes(undefined)) process.exitCode = 1;
      say(`${bug.name}: ${seeds.map((one) => one ?? "-").join(", ")} ${message}`);
      hunts.set(bug.name, found);
    }
  };
  await Promise.all(Array.from({ length: jobs }, next));
  say(`\n${bugTable(chosen, hunts)}`);
}

async function shrinkMutant(name: string): Promise<void> {
  const bug = bugs.find((one) => one.name === name);
  if (bug === undefined) throw new Error(`there is no bug ${name}`);
  const mutant = buildMutant(".", bug);
  try {
    const options = { first, count: seedsMax, jobs: 1, store: bug.store, stopAtFirst: true, worker: mutant.worker };
    const failed = (await runBatch(options)).find(({ violation }) => violation !== undefined);
    if (failed === undefined) throw new Error(`${name} is not found in ${seedsMax} seeds from ${first}`);
    const found = await shrinkApart(failed, mutant.worker);
    keep(found && { ...found, bug: name }, name);
  } finally {
    mutant.remove();
  }
}

function keep(found: Case | undefined, name: string): void {
  if (found === undefined) throw new Error(`${name} does not fail again`);
  const file = `test/sim/regressions/${name}.json`;
  writeFileSync(file, `${JSON.stringify(found, null, 2)}\n`);
  const { config, faults, message } = found;
  say(`${file}: ${config.nodes} nodes, ${config.requests} requests, ${faults.length} faults: ${message}`);
}

function commit(): string {
  return execFileSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).trim();
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

endWithParent();
await main();
