/**
 * Runs one node of a local cluster as a child process.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { urlHost } from "../../../api/wire/addresses.ts";
import { ownValuesName } from "../../../cluster/disk/directory.ts";
import { fallbackVariable, localValuesOf } from "../../node/stores.ts";
import type { ClusterFile, ClusterMember } from "./cluster-file.ts";
import { loopback } from "../../node/free-ports.ts";
import { builtFile } from "./project.ts";
import type { Address } from "../../../raft/types.ts";

export interface NodeProcess {
  readonly id: string;
  /** Base URL of the API. */
  readonly api: string;
  readonly pid: number;
  readonly logFile: string;
  /** Resolves with a text that has the exit code or signal. */
  readonly ended: Promise<string>;
  /** Sends a message over the IPC channel. Resolves when the node has responded or ended. */
  ask(message: object): Promise<void>;
  /** Ends the node with SIGKILL. */
  kill(): void;
  /** Sends SIGINT, and SIGKILL after 8 seconds. Resolves when the process has ended. */
  stop(): Promise<void>;
}

/** Options to run a node in another way. */
export interface Launch {
  /** The command before the flags of the node. By default this Node.js with its own flags, and `src/main.js`. */
  readonly command?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Default variables. Those of the user and all flags take precedence. */
const defaults = { SLCT_CALLBACK_ALLOW: "127.0.0.0/8,::1,localhost" };

export const mainFile = builtFile("src/main.js");
/** A node promises to end within 5 s. */
const stopMs = 8000;

export function apiOf(member: ClusterMember): string {
  return `${member.scheme ?? "http"}://${urlHost(member.host ?? loopback)}:${member.apiPort}`;
}

export function startNode(
  dir: string,
  cluster: ClusterFile,
  member: ClusterMember,
  nodeFlags: readonly string[],
  launch: Launch = {},
): NodeProcess {
  const dataDir = join(dir, member.id);
  const logFile = join(dataDir, "node.log");
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const log = openSync(logFile, "a", 0o600);
  // The IPC channel tells the node when its parent has ended. Options of Node.js itself, such as --cpu-prof, are passed on.
  const { command = [process.execPath, ...process.execArgv, mainFile], env } = launch;
  const [program = "", ...before] = command;
  // `slct dev` makes this folder. Other commands that start its cluster need the values too.
  const values = existsSync(join(dir, ownValuesName)) && { [fallbackVariable]: localValuesOf(dir) };
  const child = spawn(program, [...before, ...flagsOf(cluster, member, dataDir), ...nodeFlags], {
    stdio: ["ignore", log, log, "ipc"],
    env: { ...defaults, ...values, SLCT_CALLBACK_SECRETS: cluster.webhookSecret, ...process.env, ...env },
  });
  closeSync(log);
  const ended = new Promise<string>((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("exit", (code, signal) => resolve(signal === null ? `exit code ${code}` : `signal ${signal}`));
  });
  return {
    id: member.id,
    api: apiOf(member),
    pid: child.pid ?? 0,
    logFile,
    ended,
    ask: async (message) => {
      const responded = new Promise((resolve) => child.once("message", resolve));
      // Ignores the error that `send` reports if the node has ended.
      child.send(message, () => undefined);
      await Promise.race([responded, ended]);
    },
    kill: () => void child.kill("SIGKILL"),
    stop: () => stop(child, ended),
  };
}

/** The last lines of a node's log. */
export function logTail(node: Pick<NodeProcess, "logFile">, lines = 12): string {
  return readFileSync(node.logFile, "utf8").trimEnd().split("\n").slice(-lines).join("\n");
}

/** The first members of the cluster, without nodes that were added later. */
export function membersOf(cluster: ClusterFile): Address[] {
  return cluster.members.filter(({ joined }) => joined === undefined).map(addressesOf);
}

function addressesOf(member: ClusterMember): Address {
  return { id: member.id, peer: `${urlHost(member.host ?? loopback)}:${member.peerPort}`, api: apiOf(member) };
}

function flagsOf(cluster: ClusterFile, member: ClusterMember, dataDir: string): string[] {
  const known = member.joined ? [addressesOf(member)] : membersOf(cluster);
  const members = known.map(({ id, peer, api }) => `${id}=${peer}=${api}`);
  return [
    "--id",
    member.id,
    "--cluster-id",
    cluster.clusterId,
    "--data-dir",
    dataDir,
    "--members",
    members.join(","),
    ...(member.joined ? ["--join"] : []),
    "--host",
    member.host ?? loopback,
    // Only the chaos tool gives a host, in a network of its own.
    ...(member.host === undefined ? [] : ["--open"]),
    "--port",
    String(member.apiPort),
  ];
}

/** Sends SIGINT, after which a node does not wait for a load balancer, and SIGKILL after 8 seconds. */
export async function stop(child: ChildProcess, ended: Promise<unknown>): Promise<void> {
  // On Windows every signal kills. A node also stops cleanly when its IPC channel is closed.
  if (process.platform === "win32" && child.connected) child.disconnect();
  else child.kill("SIGINT");
  const patience = setTimeout(() => child.kill("SIGKILL"), stopMs);
  await ended;
  clearTimeout(patience);
}
