/**
 * Finds the longest steps of a node: the CPU time of its main thread during which it did nothing else.
 *
 * A node that is started with {@link watchFlags} loads this file before its program. Every millisecond, a timer
 * measures the CPU time since its last run and writes long ones to a file. Time spent waiting for a core does not
 * count.
 */
import { createWriteStream, existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const variable = "BENCH_LONG_STEPS";
const everyMs = 1;
/** Shorter steps are not recorded. */
const longMs = 2;

/** The flags of Node.js and the variable that make a node write its long steps to `file`. */
export const watchFlags = ["--import", fileURLToPath(import.meta.url)] as const;
export const watchVariables = (file: string) => ({ [variable]: file });

/** The longest step that ended in the window, which is in `Date.now()`; 0 if no step was long. */
export function longestStepMs(file: string, { fromMs, toMs }: { fromMs: number; toMs: number }): number {
  const lines = existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n") : [];
  const steps = lines.map((line) => line.split(" ").map(Number) as [atMs: number, cpuMs: number]);
  return Math.max(0, ...steps.filter(([atMs]) => atMs >= fromMs && atMs <= toMs).map(([, cpuMs]) => cpuMs));
}

function mainThreadCpuMs(): number {
  // Linux updates the numbers of a running thread when a process asks for its own CPU time.
  process.cpuUsage();
  return Number(readFileSync(`/proc/self/task/${process.pid}/schedstat`, "utf8").split(" ")[0]) / 1e6;
}

function watch(file: string): void {
  // A stream, so that the node does not wait for the disk.
  const out = createWriteStream(file, { flags: "a" });
  let before = mainThreadCpuMs();
  const look = () => {
    const now = mainThreadCpuMs();
    if (now - before >= longMs) out.write(`${Date.now()} ${(now - before).toFixed(2)}\n`);
    before = now;
  };
  setInterval(look, everyMs).unref();
}

const file = process.env[variable];
if (file !== undefined) watch(file);
