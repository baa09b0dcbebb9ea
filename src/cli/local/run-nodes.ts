/**
 * Runs the nodes of a local cluster until the user stops them. It does not restart a node that dies.
 */
import type { ClusterFile } from "./cluster-file.ts";
import { isReady, poll } from "./cluster-status.ts";
import { isFree } from "../../node/free-ports.ts";
import { logTail, startNode, type NodeProcess } from "./node-process.ts";
import { onOrphaned } from "./parent.ts";

interface Run {
  readonly dir: string;
  readonly cluster: ClusterFile;
  readonly flags: readonly string[];
  readonly stopped: Promise<void>;
  /** Start only this node. */
  readonly only?: string | undefined;
  /** Adds this node to the cluster, after its start. */
  readonly join?: (() => Promise<void>) | undefined;
}

const readyMs = 60_000;
/** An added node first copies all records, which can take long. */
const joinMs = 24 * 3_600_000;

/** Calls `use` when all nodes serve requests, and stops them when it has ended. */
export async function runNodes(run: Run, use: (nodes: readonly NodeProcess[]) => Promise<void>): Promise<void> {
  const nodes = await start(run);
  let stopping = false;
  for (const node of nodes) {
    void node.ended.then((how) => {
      if (!stopping) process.stderr.write(`node ${node.id} ended: ${how}; its log: ${node.logFile}\n`);
    });
  }
  try {
    await run.join?.();
    const serving = untilReady(nodes, run.join ? joinMs : readyMs).then(() => true);
    if (await Promise.race([serving, run.stopped])) await use(nodes);
  } finally {
    stopping = true;
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

/** Resolves on a signal, and `withParent` also at the end of the parent process. */
export function untilStopped({ withParent }: { readonly withParent: boolean }): Promise<void> {
  return new Promise((resolve) => {
    // A terminal and npm may both send a signal. The second one must not end this process before the nodes have stopped.
    for (const signal of ["SIGTERM", "SIGINT", "SIGHUP", "SIGBREAK"]) process.on(signal, () => resolve());
    if (withParent) onOrphaned(resolve);
  });
}

async function start({ dir, cluster, flags, only }: Run): Promise<NodeProcess[]> {
  const members = cluster.members.filter(({ id }) => only === undefined || id === only);
  if (members.length === 0) {
    throw new Error(`there is no node ${only}; the nodes are ${cluster.members.map(({ id }) => id).join(", ")}`);
  }
  for (const { id, apiPort, peerPort } of members) {
    for (const port of [apiPort, peerPort]) {
      if (!(await isFree(port)))
        throw new Error(`port ${port} of node ${id} is in use: is the cluster running already?`);
    }
  }
  return members.map((member) => startNode(dir, cluster, member, flags));
}

/**
 * Waits until all nodes are ready, which needs no token.
 * @throws Error with the last log lines of a node that does not become ready
 */
async function untilReady(nodes: readonly NodeProcess[], withinMs: number): Promise<void> {
  const deadline = performance.now() + withinMs;
  const waits = nodes.map(async (node) => {
    let end: string | undefined;
    void node.ended.then((how) => (end = how));
    const isOver = async () => end !== undefined || (await isReady(node.api)) || undefined;
    if ((await poll(isOver, deadline - performance.now())) && end === undefined) return;
    const why = end === undefined ? `is not ready after ${withinMs / 1000} s` : `ended at once (${end})`;
    throw new Error(`node ${node.id} ${why}; the end of ${node.logFile}:\n${logTail(node)}`);
  });
  await Promise.all(waits);
}
