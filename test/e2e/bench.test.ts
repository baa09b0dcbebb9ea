import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { childrenOf } from "../../tools/bench/load/usage.js";
import { isAlive, waitFor } from "./harness.js";

const script = join(import.meta.dirname, "../../dist/scripts/bench.js");

/**
 * Whether the process already runs its own program and not that of its parent. Node.js waits without doing anything
 * else until a new process gets this far, so a test must not stop it before.
 */
function hasProgram(pid: number): boolean {
  return !readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(script);
}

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
    // The other nodes do not answer, so the benchmark has to wait for them.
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
