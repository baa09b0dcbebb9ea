/**
 * Runs the cluster script as a child process, for the tour and the end-to-end tests.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";

export interface RunningMember {
  readonly id: string;
  /** Base URL of the API. */
  readonly api: string;
  readonly pid: number;
}

export interface ClusterChild {
  readonly nodes: readonly RunningMember[];
  /** The leader when the script was ready. */
  readonly leader: string;
  readonly pid: number;
  /** Everything the script printed so far, line by line. */
  readonly stdout: readonly string[];
  readonly stderr: readonly string[];
  /** Resolves when the script has ended. */
  readonly ended: Promise<Ended>;
  /** SIGTERM; resolves when the script and its nodes have ended. */
  stop(): Promise<Ended>;
}

export interface Ended {
  readonly code: number | null;
  readonly signal: string | null;
}

export const clusterScript = join(import.meta.dirname, "cluster.ts");

/**
 * Starts the script and waits for READY. The script itself gives up after 60 s.
 * @param within a command that runs the script, such as `nsenter …`
 * @throws Error with the output of the script when it ends before it is ready
 */
export async function startCluster(flags: readonly string[], within: readonly string[] = []): Promise<ClusterChild> {
  const [program = "", ...rest] = [...within, process.execPath, clusterScript, ...flags];
  const child = spawn(program, rest, { stdio: ["ignore", "pipe", "pipe"] });
  const stdout: string[] = [];
  const stderr: string[] = [];
  const ended = new Promise<Ended>((resolve) => child.once("close", (code, signal) => resolve({ code, signal })));
  createInterface({ input: child.stderr }).on("line", (line) => stderr.push(line));
  const ready = new Promise<string>((resolve) => {
    createInterface({ input: child.stdout }).on("line", (line) => {
      stdout.push(line);
      if (line.startsWith("READY ")) resolve(line.slice("READY ".length));
    });
  });
  const first = await Promise.race([ready, ended]);
  if (typeof first !== "string") {
    throw new Error(`the cluster script ended with code ${first.code}:\n${[...stdout, ...stderr].join("\n")}`);
  }
  const { nodes, leader } = JSON.parse(first) as Pick<ClusterChild, "nodes" | "leader">;
  return { nodes, leader, pid: child.pid ?? 0, stdout, stderr, ended, stop: () => stop(child, ended) };
}

function stop(child: ChildProcess, ended: Promise<Ended>): Promise<Ended> {
  child.kill("SIGTERM");
  return ended;
}
