/**
 * Three nodes of etcd from the Debian package, with put and linearizable get over gRPC.
 *
 * The JSON gateway of etcd would be slower: it is a gRPC client inside the server, and encodes base64 on the measured
 * cores.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { freePorts, loopback } from "../../../src/cli/local/free-ports.js";
import { GrpcConnection } from "./grpc.js";
import { startPeer, untilSuccess, type PeerProcess } from "./peer-process.js";
import { sum } from "../load/statistics.js";
import { metric } from "../load/usage.js";
import { expectResponse, freshPrefix, contains, textOf, type Subject, type Workload } from "../load/workload.js";

const size = 3;
/** The largest size that etcd recommends, so that the database does not become full during a run. */
const quotaBytes = 8 * 2 ** 30;

const put = "/etcdserverpb.KV/Put";
const txn = "/etcdserverpb.KV/Txn";
const range = "/etcdserverpb.KV/Range";

/** @throws Error that says how to install etcd */
export function etcdVersion(): string {
  try {
    return /etcd Version: (\S+)/.exec(execFileSync("etcd", ["--version"], { encoding: "utf8" }))?.[1] ?? "unknown";
  } catch {
    throw new Error("etcd is not installed. On Debian: apt-get install --no-install-recommends etcd-server");
  }
}

export async function openEtcd(dir: string): Promise<Subject<GrpcConnection>> {
  etcdVersion();
  const ports = await freePorts(2 * size, new Set());
  const names = Array.from({ length: size }, (_, n) => `e${n + 1}`);
  const clientUrls = names.map((_, n) => `http://${loopback}:${ports[n]}`);
  const peerUrls = names.map((_, n) => `http://${loopback}:${ports[size + n]}`);
  const token = freshPrefix("bench");
  const members = names.map((name, n) => `${name}=${peerUrls[n]}`).join(",");
  const nodes: PeerProcess[] = [];
  const stop = async () => void (await Promise.all(nodes.map((node) => node.stop())));
  try {
    for (const [n, name] of names.entries()) {
      const [client = "", peer = ""] = [clientUrls[n], peerUrls[n]];
      const flags = {
        name,
        "data-dir": join(dir, "etcd", name),
        "listen-client-urls": client,
        "advertise-client-urls": client,
        "listen-peer-urls": peer,
        "initial-advertise-peer-urls": peer,
        "initial-cluster": members,
        "initial-cluster-state": "new",
        "initial-cluster-token": token,
        "quota-backend-bytes": quotaBytes,
      };
      const command = ["etcd", ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)];
      nodes.push(await startPeer({ dir: join(dir, "etcd"), name, command }));
    }
    for (const url of clientUrls) await untilSuccess(`${url}/health`, nodes);
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    name: `etcd ${etcdVersion()}`,
    pids: nodes.map(({ pid }) => pid),
    stop,
    open: (worker) => GrpcConnection.open(clientUrls[worker % size] ?? ""),
    syncs: async () => {
      const texts = clientUrls.map(async (url) => (await fetch(`${url}/metrics`)).text());
      const counts = (await Promise.all(texts)).map((one) => metric(one, "etcd_disk_wal_fsync_duration_seconds_count"));
      return sum(counts);
    },
  };
}

/** Each operation puts a new key, as each create of slct makes a new state. */
export function etcdPut(name: string, bytes: number, workers: number): Workload<GrpcConnection> {
  const value = field(2, Buffer.from(textOf(bytes)));
  const prefix = freshPrefix("put");
  return {
    name,
    workers,
    independent: true,
    step: async (connection, worker, round) => {
      const key = field(1, Buffer.from(`${prefix}-${worker}-${round}`));
      const response = await connection.call(put, Buffer.concat([key, value]));
      // A PutResponse begins with field 1, the header with the revision.
      expectResponse(response[0] === 0x0a && response.length > 10, name, response);
      return 1;
    },
  };
}

/** Each request is a transaction that puts `count` new keys with 256 bytes. */
export function etcdPutMany(count: number, workers: number): Workload<GrpcConnection> {
  const name = `transaction of ${count}`;
  const value = field(2, Buffer.from(textOf(256)));
  const prefix = freshPrefix("txn");
  return {
    name,
    workers,
    step: async (connection, worker, round) => {
      const keys = Array.from({ length: count }, (_, n) => field(1, Buffer.from(`${prefix}-${worker}-${round}-${n}`)));
      // Field 2 of a transaction is an operation, and field 2 of that is a put.
      const puts = keys.map((key) => field(2, field(2, Buffer.concat([key, value]))));
      const response = await connection.call(txn, Buffer.concat(puts));
      expectResponse(response[0] === 0x0a && response.length > 6 * count, name, response);
      return count;
    },
  };
}

export function etcdGet(name: string, bytes: number, workers: number): Workload<GrpcConnection> {
  const key = field(1, Buffer.from(freshPrefix("get")));
  const data = Buffer.from(textOf(bytes));
  return {
    name,
    workers,
    readsOnly: true,
    independent: true,
    setup: async (connection) => void (await connection.call(put, Buffer.concat([key, field(2, data)]))),
    step: async (connection) => {
      const response = await connection.call(range, key);
      expectResponse(contains(response, data), name, response);
      return 1;
    },
  };
}

/** A bytes field of a Protocol Buffers message. */
function field(number: number, bytes: Buffer): Buffer {
  const head = [(number << 3) | 2];
  let length = bytes.length;
  for (; length > 127; length >>>= 7) head.push((length & 127) | 128);
  return Buffer.concat([Buffer.from([...head, length]), bytes]);
}
