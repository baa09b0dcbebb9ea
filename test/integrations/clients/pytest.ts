/**
 * Runs tests of the Python package. They start their own nodes, and python-callers.ts for TypeScript workflows.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { root } from "../../tidy/sources.ts";

/** Ends a pytest that hangs. The longest one takes minutes, and many times as long on a busy machine. */
const limitMs = 2_700_000;
export const pytestOptions = { timeout: limitMs + 30_000 };

/** These files take about half the time of all tests of workflows. */
export const secondHalf = "python/tests/test_workflow_[l-z]*.py";

export async function pytest([program = "", ...words]: readonly string[]): Promise<void> {
  // After SIGINT pytest still stops what it has started.
  const options = { cwd: root, timeout: limitMs, killSignal: "SIGINT", maxBuffer: 2 ** 26 } as const;
  await promisify(execFile)(program, [...words, "-q", "--tb=short"], options).catch((error: unknown) => {
    const { stdout = "", stderr = "" } = error as { stdout?: string; stderr?: string };
    throw new Error(`pytest has failed:\n${stdout}${stderr}`);
  });
}
