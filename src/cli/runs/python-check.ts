/**
 * Runs the check of `slct run check` for a Python module: the user's interpreter loads it, and a node's host replays the runs.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { targetOf } from "../../../sdk/client/http/target.ts";
import type { CheckOptions, CheckReport } from "../../../sdk/sdk.ts";
import { UsageError } from "../errors.ts";

export interface PythonCheck extends Pick<CheckOptions, "client" | "types" | "ignore" | "samples" | "signal"> {
  readonly python?: string;
}

/** The `slct` of the Python package sets the variable to its own interpreter. A virtual environment on Windows has no `python3`. */
const usualPython = process.env["PYTHON_FOR_SLCT"] ?? (process.platform === "win32" ? "python" : "python3");

/** @returns the report, or the exit code of Python if it has printed an error in its place. @throws UsageError */
export async function checkPython(file: string, options: PythonCheck): Promise<CheckReport | number> {
  const { client, types = [], ignore = [], samples, signal, python = usualPython } = options;
  const { endpoints = [], headers = {}, tokenFile = "" } = targetOf(client) ?? {};
  const words = [
    ...["-m", "slct", "check", file, "--json", `--endpoints=${endpoints.join()}`],
    `--namespace=${client.namespace ?? ""}`,
    ...types.map((name) => `--type=${name}`),
    ...ignore.map((name) => `--ignore=${name}`),
    ...(samples === undefined ? [] : [`--samples=${samples}`]),
  ];
  // Other users can read the arguments of a process.
  const token = headers["authorization"]?.replace("Bearer ", "") ?? "";
  const env = { ...process.env, SLCT_TOKEN: token, SLCT_TOKEN_FILE: tokenFile };
  const child = spawn(python, words, { env, stdio: ["ignore", "pipe", "inherit"], signal });
  const advice = "Activate the environment that has the package slct, or give its interpreter with --python.";
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "close") as Promise<[number]>]).catch(
    (error: Error) => {
      signal?.throwIfAborted();
      throw new UsageError(`${python} cannot be started: ${error.message}`, advice);
    },
  );
  if (output.startsWith("{")) return JSON.parse(output) as CheckReport;
  // Python itself ends with 1 if it lacks the package, and here that code would be a verdict.
  if (code > 1) return code;
  throw new UsageError(`${python} has not checked ${file}`, advice);
}
