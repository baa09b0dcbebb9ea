import { execFile, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { readFigures } from "../../tools/bench/figures.ts";
import { childrenOf } from "../../tools/bench/load/usage.ts";
import { isAlive, waitFor } from "./harness.ts";

const script = join(import.meta.dirname, "../../tools/bench/main.ts");

/**
 * Whether the process already runs its own program and not that of its parent. Node.js waits without doing anything
 * else until a new process gets this far, so a test must not stop it before.
 */
function hasProgram(pid: number): boolean {
  return !readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(script);
}

test("workflows are measured on a real node and worker", async () => {
  const dir = mkdtempSync(join(tmpdir(), "slct-bench-test-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const flags =
    "--only W2,signal,W5 --nodes 1 --connections 2 --rounds 1 --seconds 0.01 --warmup 0.01 --python none".split(" ");
  await promisify(execFile)(process.execPath, [script, ...flags, "--data", dir, "--out", dir]);
  const figures = readFigures(join(dir, "figures.json"));
  expect(figures.map(({ name }) => name.split(",")[0])).toEqual(["W2 ten steps", "W4 signal", "W5 children"]);
  for (const { values } of figures)
    for (const name of ["perSecond", "requests", "entries", "syncs"]) expect(values[name], name).toBeGreaterThan(0);
});

test("a benchmark that is stopped while it waits for its nodes leaves no processes and no files", async () => {
  const dir = mkdtempSync(join(tmpdir(), "slct-bench-test-"));
  const bench = spawn(process.execPath, [script, "--only", "create 256 B", "--data", dir, "--out", dir]);
  const ended = new Promise<number | null>((resolve) => bench.once("exit", resolve));
  const nodes: number[] = [];
  try {
    nodes.push(
      ...(await waitFor("three nodes", () => {
        const found = childrenOf(bench.pid ?? 0);
        return found.length === 3 && found.every(hasProgram) && found;
      })),
    );
    const [first = 0, ...others] = nodes;
    // The other nodes do not respond, so the benchmark has to wait for them.
    for (const pid of others) process.kill(pid, "SIGSTOP");
    process.kill(first, "SIGKILL");
    await waitFor("the end of the first", () => !isAlive(first));
    bench.kill("SIGTERM");
    expect(await ended).toBe(143);
    await waitFor("the end of the others", () => !others.some(isAlive));
    expect(readdirSync(dir)).toEqual([]);
  } finally {
    for (const pid of [bench.pid ?? 0, ...nodes]) if (isAlive(pid)) process.kill(pid, "SIGKILL");
    rmSync(dir, { recursive: true, force: true });
  }
});
