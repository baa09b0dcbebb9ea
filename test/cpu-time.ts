/**
 * Measures the CPU time of each test file, for the report of cpu-report.ts. Vitest runs it before each file.
 */
import { existsSync, readFileSync } from "node:fs";
import { afterAll, TestRunner } from "vitest";

declare module "vitest" {
  interface TaskMeta {
    /** The CPU time of a file, with its imports and its child processes. */
    cpuMs?: number;
  }
}

/** Linux counts CPU time in hundredths of a second. */
const tickMs = 10;

// Files can share a process, and this module is evaluated again for each. So a global remembers the last reading.
const shared = globalThis as { cpuMsOfEarlierFiles?: number };
const { file } = TestRunner.getCurrentSuite();

// The first hook that is registered runs last, so the file has ended its processes by then.
afterAll(() => {
  const { user, system } = process.cpuUsage();
  const totalMs = (user + system) / 1000 + childrenMs();
  file.meta.cpuMs = totalMs - (shared.cpuMsOfEarlierFiles ?? 0);
  shared.cpuMsOfEarlierFiles = totalMs;
});

/** Only Linux tells the time of child processes. It counts a child when its parent has seen it end. */
function childrenMs(): number {
  if (!existsSync("/proc/self/stat")) return 0;
  const stat = readFileSync("/proc/self/stat", "utf8");
  // These fields begin with the third one of proc(5), and `cutime` and `cstime` are its 16th and 17th.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[13]) + Number(fields[14])) * tickMs;
}
