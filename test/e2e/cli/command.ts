/**
 * Runs the command `slct` as a shell does: arguments and input go in, output and the exit code come out.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { emptyHome, invoke, type Ran } from "../../cli/invoke.ts";

export type { Ran };

export interface Started extends PromiseLike<Ran> {
  readonly child: ChildProcess;
  /** What it has printed so far. */
  readonly printed: Pick<Ran, "out" | "err">;
}

export const program = fileURLToPath(new URL("../../../dist/src/main.js", import.meta.url));

/** With one of these words, a command works on this machine, or loads a module. */
const needsProcess =
  /^(check|completion|console|dev|edit|embed|host|init|restore|serve|verify|--codec|--data-dir|--version)$/;

/**
 * Calls the command in this process if it only talks to a cluster, because a process takes 0.7 s of CPU to start.
 * @param input without it, the command has no standard input
 */
export function slct(
  endpoints: string,
  args: readonly string[],
  input?: string | Uint8Array,
  variables: Readonly<Record<string, string>> = {},
): PromiseLike<Ran> {
  const isLocal = !endpoints.startsWith("http://") || args.some((word) => needsProcess.test(word));
  if (isLocal) return spawnSlct(endpoints, args, input, variables);
  return invoke(args, { input, env: { SLCT_ENDPOINTS: endpoints, ...variables } });
}

/** Starts the command in a process of its own, for tests of signals and pipes. */
export function spawnSlct(
  endpoints: string,
  args: readonly string[],
  input?: string | Uint8Array,
  variables: Readonly<Record<string, string>> = {},
): Started {
  const env = { PATH: process.env["PATH"], HOME: emptyHome, SLCT_ENDPOINTS: endpoints, ...variables };
  const child = spawn(process.execPath, [program, ...args], { env });
  child.stdin.on("error", () => undefined).end(input);
  const printed = { out: "", err: "" };
  child.stdout.setEncoding("utf8").on("data", (text: string) => (printed.out += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (printed.err += text));
  const done = new Promise<Ran>((resolve) => child.on("close", (code) => resolve({ code, ...printed })));
  return { child, printed, then: (...next) => done.then(...next) };
}

/** Variables for a shell that has `slct` in its path, and its home in `dir`. */
export function shellVariables(dir: string): Record<string, string> {
  const bin = join(dir, "bin");
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, "slct"), `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"\n`, { mode: 0o755 });
  return { PATH: `${bin}:${process.env["PATH"]}`, HOME: dir };
}
