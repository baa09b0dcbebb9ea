/** Opens the yardstick of the regression guard: three nodes of replica.ts. */
import { fork, type ChildProcess } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts, loopback } from "../../../src/cli/local/free-ports.js";
import { Connection } from "../load/connection.js";
import type { Subject } from "../load/workload.js";

const size = 3;
const program = fileURLToPath(new URL("replica.js", import.meta.url));

export async function openYardstick(dir: string): Promise<Subject<Connection>> {
  const home = join(dir, "yardstick");
  mkdirSync(home, { recursive: true });
  const [leaderPort = 0, ...ports] = await freePorts(size + 1, new Set());
  const nodes: ChildProcess[] = [];
  const stop = async () => {
    await Promise.all(nodes.map((node) => ended(node, () => node.kill("SIGKILL"))));
  };
  try {
    // Start the leader first, because the others connect to it.
    for (const [n, port] of ports.entries()) {
      const role = n === 0 ? ["leader"] : [];
      const node = fork(program, [join(home, `${n}`), `${port}`, `${leaderPort}`, ...role]);
      nodes.push(node);
      const gone = ended(node, () => undefined).then(() => Promise.reject(new Error("a node of the yardstick ended")));
      gone.catch(() => undefined);
      await Promise.race([new Promise((resolve) => node.once("message", resolve)), gone]);
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    name: "yardstick",
    pids: nodes.map(({ pid }) => pid ?? 0),
    stop,
    open: (worker) => Connection.open(`http://${loopback}:${ports[worker % size]}`),
    // The yardstick does not count synced writes.
    syncs: () => Promise.resolve(NaN),
  };
}

async function ended(node: ChildProcess, end: () => void): Promise<void> {
  if (node.exitCode !== null || node.signalCode !== null) return;
  const gone = new Promise((resolve) => node.once("exit", resolve));
  end();
  await gone;
}
