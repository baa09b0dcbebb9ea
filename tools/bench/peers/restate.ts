/** Nodes of Restate, with replication 2 if there are several, and one service that runs in Node.js. */
import { join, resolve } from "node:path";
import { freePorts, loopback } from "../../../src/node/free-ports.ts";
import { startWorker, type WorkerProcess } from "../workflows/worker-process.ts";
import { install } from "./packages.ts";
import { startPeer, untilSuccess, type PeerProcess } from "./peer-process.ts";
import { freshPrefix } from "../load/workload.ts";

const versions = {
  "@restatedev/restate-server": "1.8.1",
  "@restatedev/restate-sdk": "1.18.4",
  "@restatedev/restate-sdk-clients": "1.18.4",
};
const serviceFile = new URL("restate-service.ts", import.meta.url);

export interface Restate {
  readonly pids: readonly number[];
  /** The folder with its packages. */
  readonly home: string;
  readonly apis: readonly string[];
  readonly service: WorkerProcess;
  stop(): Promise<void>;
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
    for (const url of urls(ingress)) await untilSuccess(`${url}/bench/ping`, nodes, {});
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    pids: nodes.map(({ pid }) => pid),
    home,
    apis: urls(ingress),
    service,
    stop,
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
