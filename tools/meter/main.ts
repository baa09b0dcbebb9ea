/** `npm run meter`: counts what one unit of work costs a node and a worker, and fails if that exceeds a budget. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { endWithParent } from "../../src/cli/local/parent.ts";
import { budgets } from "./budgets.ts";
import { columns, excesses, perUnit, shown, type Column, type Counts } from "./counts.ts";
import type { Reading } from "./probe.ts";
import { Rig } from "./rig.ts";
import { play, workloads, type WorkloadName } from "./workloads.ts";

const allNames = Object.keys(workloads) as WorkloadName[];

const usage = `npm run meter -- [--only bytes|calls] [--top N] [WORKLOAD…]

  WORKLOAD      ${allNames.join(", ")} (default: all)
  --only KIND   bytes: kB, records and requests; calls: calls of functions (default: both)
  --top N       also list the N functions of the node and of the worker with the most bytes or calls
`;

/** Calls are counted without V8's optimizer, which removes many allocations. So each pass has processes of its own. */
const passes = {
  bytes: ["nodeKb", "workerKb", "records", "requests"],
  calls: ["nodeCalls", "workerCalls"],
} as const satisfies Record<string, readonly Column[]>;

type Pass = keyof typeof passes;

interface Options {
  readonly names: readonly WorkloadName[];
  readonly passes: readonly Pass[];
  readonly top: number;
}

/** With the wait for a flush, the idle span covers whole periods of the node's and the worker's timers. */
const idleMs = 7500;
/** A node syncs its log, so its data must not be in a /tmp that is in memory. */
const parentDir = "bench-out";

async function main(options: Options): Promise<void> {
  mkdirSync(parentDir, { recursive: true });
  const dir = mkdtempSync(join(process.cwd(), parentDir, "meter-"));
  process.once("exit", () => rmSync(dir, { recursive: true, force: true }));
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
  const found = new Map<WorkloadName, Counts>();
  for (const pass of options.passes)
    for await (const [name, counts] of measure(join(dir, pass), pass, options))
      found.set(name, { ...found.get(name), ...counts });
  const over = [...found].flatMap(([name, counts]) => excesses(name, counts, budgets[name]));
  const verdict =
    over.length === 0
      ? "All budgets hold."
      : "`--top 30` shows where they come from. The budgets are in tools/meter/budgets.ts.";
  process.stdout.write(`${[table(found), "", ...over, verdict].join("\n")}\n`);
  if (over.length > 0) process.exitCode = 1;
}

async function* measure(dir: string, pass: Pass, { names, top }: Options): AsyncGenerator<[WorkloadName, Counts]> {
  const rig = await Rig.open(dir, pass === "bytes" && top === 0 ? "none" : pass);
  try {
    // V8 optimizes a function for all workloads that it has seen, so the bytes need a warm-up with each of them.
    await rig.measure(async () => {
      for (const name of pass === "bytes" ? allNames : (["run"] as const)) await play(workloads[name], rig.target);
    });
    const idle = await rig.measure(() => sleep(idleMs));
    for (const name of names) {
      const span = await rig.measure(() => play(workloads[name], rig.target));
      const units = workloads[name].runs * workloads[name].unitsPerRun;
      const counts = perUnit(span, { idle, units });
      for (const who of ["node", "worker"] as const)
        for (const line of costliest(span[who], { units, top })) process.stdout.write(`${name}, ${who}: ${line}\n`);
      yield [name, Object.fromEntries(passes[pass].map((column) => [column, counts[column]]))];
    }
  } finally {
    await rig.close();
  }
}

function costliest({ functions }: Reading, { units, top }: { readonly units: number; readonly top: number }): string[] {
  const rows = Object.entries(functions).sort(([, one], [, other]) => other - one);
  return rows.slice(0, top).map(([name, count]) => {
    const place = name.replace(/(file:\S+)@(\d+)$/, (_, url: string, offset: string) => lineOf(url, Number(offset)));
    return `${shown(count / units).padStart(7)} ${place.replace(`${pathToFileURL(".").href}/`, "")}`;
  });
}

function lineOf(url: string, offset: number): string {
  return `${url}:${readFileSync(new URL(url), "utf8").slice(0, offset).split("\n").length}`;
}

/** Each cell has a count, and its budget in brackets. */
function table(found: ReadonlyMap<WorkloadName, Counts>): string {
  const rows = [...found].map(([name, counts]) => [
    `${name}, per ${workloads[name].unit}`,
    ...(Object.keys(columns) as Column[]).map((column) => {
      const [count, budget] = [counts[column], budgets[name][column]];
      return count === undefined || budget === undefined ? "-" : `${shown(count)} (${budget})`;
    }),
  ]);
  const line = ([first = "", ...cells]: string[]) => first.padEnd(20) + cells.map((one) => one.padStart(15)).join("");
  return [["workload", ...Object.values(columns)], ...rows].map(line).join("\n");
}

/** @returns undefined for `--help` */
function parseOptions(): Options | undefined {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { only: { type: "string" }, top: { type: "string", default: "0" }, help: { type: "boolean", short: "h" } },
  });
  if (values.help) return undefined;
  const unknown = positionals.find((name) => !Object.hasOwn(workloads, name));
  if (unknown !== undefined) throw new Error(`There is no workload ${unknown}. Choose from ${allNames.join(", ")}.`);
  const chosen = (Object.keys(passes) as Pass[]).filter((pass) => (values.only ?? pass) === pass);
  if (chosen.length === 0) throw new Error("--only takes bytes or calls.");
  if (!/^\d+$/.test(values.top)) throw new Error("--top takes a whole number.");
  const names = allNames.filter((name) => positionals.length === 0 || positionals.includes(name));
  return { names, passes: chosen, top: Number(values.top) };
}

endWithParent();
try {
  const options = parseOptions();
  if (options === undefined) process.stdout.write(usage);
  else await main(options);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  // The client may still retry its requests to a node that has ended.
  process.exit(1);
}
