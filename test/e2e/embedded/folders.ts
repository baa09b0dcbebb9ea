/**
 * Temporary projects with an embedded folder, and the processes that use them. All of it ends with its test.
 */
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { readIdentity } from "../../../cluster/disk/identity.ts";
import { embed, type Embedded, type EmbedOptions } from "../../../src/embedded/embed.ts";
import { readEndpoint, type Endpoint } from "../../../src/embedded/endpoint-file.ts";
import { waitFor } from "../harness.ts";

/** A node that still runs in it ends by itself when the folder is deleted. */
export function newProject(parent = tmpdir()): { readonly project: string; readonly dir: string } {
  const project = realpathSync(mkdtempSync(join(parent, "slct-embedded-")));
  onTestFinished(() => rmSync(project, { recursive: true, force: true, maxRetries: 5 }));
  return { project, dir: join(project, ".slct-data") };
}

/** `embed` in the process of the test. */
export async function embedded(options: EmbedOptions): Promise<Embedded> {
  const opened = await embed(options);
  onTestFinished(opened.close);
  return opened;
}

export function endpointOf(dir: string): Endpoint {
  const endpoint = readEndpoint(dir);
  if (endpoint === undefined) throw new Error(`${dir} has no endpoint`);
  return endpoint;
}

/** How many nodes have opened the folder. */
export function startsOf(dir: string): number | undefined {
  return readIdentity(dir)?.epoch;
}

/** The lines of the node's log with this event. */
export function logged(dir: string, event: string): Record<string, unknown>[] {
  const lines = readFileSync(join(dir, "node.log"), "utf8").split("\n");
  const found = lines.filter((line) => line.includes(`"event":"${event}"`));
  return found.map((line) => JSON.parse(line) as Record<string, unknown>);
}

/** An orphan stays a zombie in a container whose first process does not wait for it. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return !existsSync("/proc") || !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

export interface Program {
  readonly child: ChildProcessWithoutNullStreams;
  /** Standard output and standard error. */
  output(): string;
  /** Waits for this output, and gives the first group of the pattern. */
  printed(pattern: RegExp, withinMs?: number): Promise<string>;
  /** The exit code or the signal. */
  readonly ended: Promise<number | string | null>;
}

/** Runs a program in its own process group, as a shell does. */
export function start(cwd: string, command: readonly string[], env: NodeJS.ProcessEnv = {}): Program {
  const [program = "", ...args] = command;
  const child = spawn(program, args, { cwd, env: { ...process.env, ...env }, detached: true });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (output += chunk.toString()));
  const ended = new Promise<number | string | null>((done) => child.once("close", (code, by) => done(code ?? by)));
  onTestFinished(async () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-(child.pid ?? NaN), "SIGKILL");
    await ended;
  });
  const printed = async (pattern: RegExp, withinMs?: number) => {
    const found = await waitFor(String(pattern), () => pattern.exec(output) ?? undefined, withinMs).catch(() => {
      throw new Error(`${command.join(" ")} did not print ${String(pattern)}, but:\n${output}`);
    });
    return found[1] ?? found[0];
  };
  return { child, output: () => output, printed, ended };
}
