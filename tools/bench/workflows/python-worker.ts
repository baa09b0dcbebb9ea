/** The Python worker of the benchmark, as a child process. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { projectDir } from "../../../src/cli/local/project.ts";
import type { RunningWorker } from "./worker-process.ts";

export function canRunWorkflows(python: string): boolean {
  return spawnSync(python, ["-c", "import sys, httpx; assert sys.version_info >= (3, 11)"]).status === 0;
}

export function startPythonWorker(python: string, endpoints: readonly string[]): RunningWorker {
  const program = join(projectDir, "tools/bench/workflows/python_worker.py");
  const env = { ...process.env, PYTHONPATH: join(projectDir, "python") };
  const child = spawn(python, [program, ...endpoints], { env, stdio: ["pipe", "ignore", "inherit"] });
  const failed = once(child, "exit").then(([code, signal]): never => {
    throw new Error(`the Python worker has ended with ${code ?? signal}`);
  });
  const stop = async () => {
    child.stdin.end();
    await failed.catch(() => undefined);
  };
  return { workerPid: child.pid ?? 0, failed, stop };
}
