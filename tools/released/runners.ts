/**
 * Runs test files of a release with vitest or pytest, and reads the result of each test.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { failureOfFile, type Result } from "./reporter.js";
import { python, type TestFile } from "./selection.js";
import type { Places } from "./workspace.js";

interface Runner {
  readonly name: "vitest" | "pytest";
  /** Prepares a run that appends its results to `report`, and returns its command. */
  readonly prepare: (places: Places, files: readonly TestFile[], report: string) => readonly string[];
}

/** A runner that takes longer than this hangs. */
const runMsMax = 60 * 60_000;
const logLinesMax = 30;

const vitest: Runner = {
  name: "vitest",
  prepare(places, files, report) {
    const config = join(places.root, "released.config.mjs");
    // After SIGINT vitest ends at once, and a worker that is in a test would finish its file.
    const guard = `globalThis.guard ??= process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));`;
    writeFileSync(join(places.root, "released.setup.ts"), guard);
    writeFileSync(config, configOf(places, files, report));
    const program = join(places.repository, "node_modules/vitest/vitest.mjs");
    return [process.execPath, program, "run", "--config", config, "--configLoader", "native"];
  },
};

const pytest: Runner = {
  name: "pytest",
  prepare({ repository }, files, report) {
    return [python, join(repository, "tools/released/report.py"), report, ...files.map(({ path }) => path)];
  },
};

/** Both runners work at the same time, because Python's tests wait a lot. */
export async function runTests(places: Places, files: readonly TestFile[], signal: AbortSignal): Promise<Result[]> {
  signal.throwIfAborted();
  const ofPython = files.filter(({ tier }) => tier === "python");
  const others = files.filter((file) => !ofPython.includes(file));
  const results = await Promise.all([run(vitest, places, others, signal), run(pytest, places, ofPython, signal)]);
  signal.throwIfAborted();
  return results.flat();
}

async function run(runner: Runner, places: Places, files: readonly TestFile[], signal: AbortSignal): Promise<Result[]> {
  if (files.length === 0) return [];
  const report = join(places.root, `${runner.name}.jsonl`);
  const log = join(places.root, `${runner.name}.log`);
  writeFileSync(report, "");
  const [program = "", ...args] = runner.prepare(places, files, report);
  const output = openSync(log, "w");
  // After SIGINT both runners still stop what they have started.
  const child = spawn(program, args, {
    cwd: places.root,
    env: variables(),
    stdio: ["ignore", output, output],
    timeout: runMsMax,
    killSignal: "SIGINT",
  });
  closeSync(output);
  signal.addEventListener("abort", () => child.kill("SIGINT"));
  const [code] = (await once(child, "exit")) as [number | null];
  const lines = readFileSync(report, "utf8").split("\n").filter(Boolean);
  const results = lines.map((line) => JSON.parse(line) as Result);
  const tail = readFileSync(log, "utf8").split("\n").slice(-logLinesMax).join("\n");
  for (const { path } of files) {
    if (!results.some(({ file }) => file === path)) results.push(failureOfFile(path, `No test of it ran.\n${tail}`));
  }
  // With the exit code 1 both runners only say that tests have failed.
  const isExplained = code === 0 || (code === 1 && results.some(({ status }) => status === "failed"));
  return isExplained ? results : [...results, failureOfFile(`(${runner.name})`, tail)];
}

function variables(): NodeJS.ProcessEnv {
  // A node refuses variables that it does not know, and with REWRITE the tests would accept each new transcript.
  const unwanted = /^(SLCT_.*|REWRITE|NODE_EXTRA_CA_CERTS)$/;
  const inherited = Object.entries(process.env).filter(([name]) => !unwanted.test(name));
  return { ...Object.fromEntries(inherited), CI: "1", NO_COLOR: "1" };
}

function configOf({ root, today }: Places, files: readonly TestFile[], report: string): string {
  // The tier `quick` of a release has the files that may share a process, and `e2e` those that depend on real time.
  const shared = files.filter(({ tier }) => tier === "quick").map(({ path }) => path);
  const alone = files.filter(({ tier }) => tier === "e2e").map(({ path }) => path);
  const isolated = files.filter(({ tier }) => tier !== "quick" && tier !== "e2e").map(({ path }) => path);
  const setupFiles = ["released.setup.ts", "test/setup.ts"].filter((path) => existsSync(join(root, path)));
  const json = JSON.stringify;
  return `
    import { reporter } from ${json(new URL("reporter.js", import.meta.url))};

    const cacheDir = ${json(join(root, ".vite"))};
    const test = {
      provide: { excused: [] },
      setupFiles: ${json(setupFiles)},
      maxWorkers: ${availableParallelism()},
      testTimeout: 300_000,
      hookTimeout: 120_000,
      // Node.js loads today's package itself, as it does for a user.
      server: { deps: { external: [${json(`${today}/`)}, /\\.js$/] } },
    };
    const projects = [
      { cacheDir, test: { ...test, name: "shared", include: ${json(shared)}, isolate: false } },
      { cacheDir, test: { ...test, name: "isolated", include: ${json(isolated)} } },
      { cacheDir, test: { ...test, name: "alone", include: ${json(alone)}, maxWorkers: 1, fileParallelism: false } },
    ];
    export default { cacheDir, test: { projects, reporters: ["default", reporter(${json(report)})] } };
  `;
}
