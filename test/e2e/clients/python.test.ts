/**
 * Runs the tests of the Python package. They start three nodes, and python-callers.ts for their workflows.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { test } from "vitest";
import { needs } from "../../needs.js";
import { root } from "../../tidy/sources.js";

const limitMs = 400_000;

test.runIf(needs("pytest", "openssl", "curl"))("pytest", { timeout: limitMs + 30_000 }, async () => {
  // After SIGINT pytest still stops what it has started.
  const options = { cwd: root, timeout: limitMs, killSignal: "SIGINT", maxBuffer: 2 ** 26 } as const;
  await promisify(execFile)("pytest", ["python", "-q", "--tb=short"], options).catch((error: unknown) => {
    const { stdout = "", stderr = "" } = error as { stdout?: string; stderr?: string };
    throw new Error(`pytest has failed:\n${stdout}${stderr}`);
  });
});
