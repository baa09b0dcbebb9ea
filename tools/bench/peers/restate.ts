/** Nodes of Restate, with replication 2 if there are several, and one service that runs in Node.js. */
import type { ChildProcess } from "node:child_process";
import { join, resolve } from "node:path";
import { freePorts, loopback } from "../../../src/cli/local/free-ports.js";
import { Connection } from "../load/connection.js";
import { startWorker, type WorkerProcess } from "../workflows/worker-process.js";
import { install } from "./packages.js";
import { startPeer, untilSuccess, type PeerProcess } from "./peer-process.js";
import type { Awaiting } from "./restate-service.js";
import { expectResponse, freshPrefix, textOf, type Subject, type Workload } from "../load/workload.js";

const versions = {
  "@restatedev/restate-server": "1.7.12",
  "@restatedev/restate-sdk": "1.17.2",
  "@restatedev/restate-sdk-clients": "1.17.2",
};
const serviceFile = new URL("restate-service.js", import.meta.url);

export interface Restate extends Subject<Connection> {
  /** The folder with its packages. */
  readonly home: string;
  readonly apis: readonly string[];
  readonly service: WorkerProcess;
  /** The ID of the awakeable that the invocation with this key waits for. */
  awaiting(key: string): Promise<string>;
}

export interface RestateOptions {
  /** The directory for the data of the nodes. */
  readonly dir: string;
  /** Where the packages are installed. */
  readonly cache: string;
  /** The number of nodes. Default 3. */
  readonly size?: number;
}

export async function openRestate({ dir, cache, size = 3 }: RestateOptions): Promise<Restate> {
  const home = resolve(cache, "restate");
  install(home, versions);
  const [servicePort = 0, ...ports] = await freePorts(3 * size + 1, new Set());
  const [fabric, ingress, admin] = [ports.slice(0, size), ports.slice(size, 2 * size), ports.slice(2 * size)];
  const urls = (list: readonly number[]) => list.map((port) => `http://${loopback}:${port}`);
  const nodes: PeerProcess[] = [];
  const env = { ...process.env, RESTATE_LOGGING: "WARN" };
  const service = await startWorker(serviceFile, [home, `${servicePort}`], { env });
  const awakeables = new Awakeables(service.child);
  const stop = async () => {
    await service.stop();
    await Promise.all(nodes.map((node) => node.stop()));
  };
  try {
    const name = freshPrefix("bench");
    for (let n = 0; n < size; n++) {
      const place = { fabric: urls(fabric), ingress: ingress[n] ?? 0, admin: admin[n] ?? 0 };
      nodes.push(await startNode({ home, dir: join(dir, "restate"), cluster: name, n, ...place }));
    }
    await untilSuccess(`${urls(admin)[0]}/deployments`, nodes, { uri: `http://${loopback}:${servicePort}` });
    for (const url of urls(ingress)) await untilSuccess(`${url}/bench/nap`, nodes, { key: "ready" });
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    name: `Restate ${versions["@restatedev/restate-server"]}`,
    pids: nodes.map(({ pid }) => pid),
    home,
    apis: urls(ingress),
    service,
    stop,
    open: (worker) => Connection.open(urls(ingress)[worker % size] ?? ""),
    // Restate does not count synced writes.
    syncs: () => Promise.resolve(NaN),
    awaiting: (key) => awakeables.awaiting(key),
  };
}

interface NodeLaunch {
  readonly home: string;
  readonly dir: string;
  readonly cluster: string;
  readonly n: number;
  readonly fabric: readonly string[];
  readonly ingress: number;
  readonly admin: number;
}

/** Restate's defaults, except for names, addresses and the replication. */
function startNode({ home, dir, cluster, n, fabric, ingress, admin }: NodeLaunch): Promise<PeerProcess> {
  const name = `r${n + 1}`;
  // Start the program itself, because the npm command would start it as a child process.
  const platform = `${process.platform}-${process.arch}`;
  const binary = join(home, `node_modules/@restatedev/restate-server-${platform}/bin/restate-server`);
  const address = (port: number) => `${loopback}:${port}`;
  const env = {
    RESTATE_CLUSTER_NAME: cluster,
    RESTATE_NODE_NAME: name,
    RESTATE_BASE_DIR: join(dir, name),
    RESTATE_DEFAULT_REPLICATION: String(Math.min(2, fabric.length)),
    RESTATE_AUTO_PROVISION: String(n === 0),
    DO_NOT_TRACK: "1",
    RESTATE_LISTEN_MODE: "tcp",
    RESTATE_LOG_FILTER: "warn",
    RESTATE_DISABLE_TELEMETRY: "true",
    RESTATE_METADATA_CLIENT__TYPE: "replicated",
    RESTATE_METADATA_CLIENT__ADDRESSES: JSON.stringify(fabric),
    RESTATE_BIND_ADDRESS: new URL(fabric[n] ?? "").host,
    RESTATE_ADVERTISED_ADDRESS: `${fabric[n]}/`,
    RESTATE_INGRESS__BIND_ADDRESS: address(ingress),
    RESTATE_INGRESS__ADVERTISED_INGRESS_ENDPOINT: `http://${address(ingress)}/`,
    RESTATE_ADMIN__BIND_ADDRESS: address(admin),
    RESTATE_ADMIN__ADVERTISED_ADMIN_ENDPOINT: `http://${address(admin)}/`,
  };
  return startPeer({ dir, name, command: [binary], env });
}

/** IDs of awakeables, as the service reports them. */
class Awakeables {
  readonly #reported = new Map<string, string>();
  readonly #waiting = new Map<string, (awakeable: string) => void>();

  constructor(service: ChildProcess) {
    service.on("message", (message: Awaiting) => this.#on(message));
  }

  awaiting(key: string): Promise<string> {
    const reported = this.#reported.get(key);
    if (reported === undefined) return new Promise((resolve) => this.#waiting.set(key, resolve));
    this.#reported.delete(key);
    return Promise.resolve(reported);
  }

  /** Restate may try an invocation again. It then reports the same ID. */
  #on({ key, awakeable }: Awaiting): void {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) this.#reported.set(key, awakeable);
    this.#waiting.delete(key);
    waiting?.(awakeable);
  }
}

/** Worker 2n calls a handler that waits for an awakeable, and worker 2n+1 resolves it. */
export function restatePairs(restate: Restate, connections: number): Workload<Connection> {
  const text = textOf(256);
  const prefix = freshPrefix("pair");
  return {
    name: "awakeable 256 B",
    workers: Math.max(2, connections),
    step: async (connection, worker, round) => {
      const key = `${prefix}-${worker >> 1}-${round}`;
      const value = JSON.stringify({ key, text });
      if (worker % 2 === 0) {
        const got = await connection.request("POST", "/bench/pair", JSON.stringify({ key }));
        expectResponse(got.status === 200 && got.body.includes(value), "pair", got.body);
        return 1;
      }
      const awakeable = await restate.awaiting(key);
      const resolved = await connection.request("POST", `/restate/awakeables/${awakeable}/resolve`, value);
      expectResponse(resolved.status === 202 || resolved.status === 200, "resolve", resolved.body);
      return 0;
    },
  };
}

/** Each worker has its own object. A call reads the stored data and replaces it. */
export function restateSteps(bytes: number, connections: number): Workload<Connection> {
  const data = textOf(bytes);
  const prefix = freshPrefix("step");
  const body = JSON.stringify({ key: "", data });
  return {
    name: "object call 10 KB",
    workers: connections,
    step: async (connection, worker, round) => {
      const response = await connection.request("POST", `/store/${prefix}-${worker}/step`, body);
      const before = round === 0 ? 0 : bytes;
      expectResponse(response.status === 200 && response.body.toString() === `${before}`, "step", response.body);
      return 1;
    },
  };
}

export function restateTimers(connections: number): Workload<Connection> {
  const prefix = freshPrefix("timer");
  return {
    name: "sleep 100 ms",
    workers: connections,
    step: async (connection, worker, round) => {
      const key = `${prefix}-${worker}-${round}`;
      const response = await connection.request("POST", "/bench/nap", JSON.stringify({ key }));
      expectResponse(response.status === 200 && response.body.includes(key), "nap", response.body);
      return 1;
    },
  };
}
