/** The nodes of a peer, as child processes. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import { poll } from "../../../src/cli/local/cluster-status.ts";
import { logTail, stop } from "../../../src/cli/local/node-process.ts";

const readyMs = 90_000;
const requestMs = 5000;

export interface PeerProcess {
  readonly pid: number;
  readonly logFile: string;
  /** Sends SIGINT, later SIGKILL if needed, and waits for the end of the process. */
  stop(): Promise<void>;
}

export interface PeerLaunch {
  readonly dir: string;
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  /** Ends it at once when the benchmark exits. Default SIGKILL. */
  readonly killSignal?: NodeJS.Signals;
}

/** Starts a peer, whose output goes to a file in `dir`. @throws Error when there is no such program */
export async function startPeer({ dir, name, command, env, user, killSignal }: PeerLaunch): Promise<PeerProcess> {
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const logFile = join(dir, `${name}.log`);
  const log = openSync(logFile, "a", 0o600);
  const [program = "", ...flags] = command;
  const child = spawn(program, flags, {
    stdio: ["ignore", log, log],
    cwd: dir,
    env: { ...process.env, ...env },
    ...user,
  });
  closeSync(log);
  const ended = new Promise((resolve) => child.once("close", resolve));
  await once(child, "spawn");
  // This listener runs first, so the node ends before another listener removes its directory.
  const kill = () => child.kill(killSignal ?? "SIGKILL");
  process.prependOnceListener("exit", kill);
  void ended.then(() => process.removeListener("exit", kill));
  return { pid: child.pid ?? 0, logFile, stop: () => stop(child, ended) };
}

/**
 * Repeats a request until it succeeds: a GET, or a POST with `body`.
 * @throws Error with the logs of the nodes after 90 s
 */
export async function untilSuccess(url: string, nodes: readonly PeerProcess[], body?: object): Promise<void> {
  const headers = { "content-type": "application/json" };
  const post = body && { method: "POST", headers, body: JSON.stringify(body) };
  const done = await poll(async () => {
    const signal = AbortSignal.timeout(requestMs);
    const isOk = await fetch(url, { ...post, signal }).then(
      ({ ok }) => ok,
      () => false,
    );
    return isOk || undefined;
  }, readyMs);
  if (done === undefined) throw new Error(`${url} does not succeed:\n${nodes.map((node) => logTail(node)).join("\n")}`);
}
