/** The pairs of operations, one of slct and one of a peer, that are compared. */
import { etcdGet, etcdPut, etcdPutMany, openEtcd } from "./etcd.js";
import type { Found } from "../figures.js";
import { measure } from "../measure.js";
import { isChosen, type BenchOptions } from "../options.js";
import type { SlctCluster } from "../slct.js";
import { openRestate, restatePairs, restateSteps, restateTimers } from "./restate.js";
import { measureInTurns, type Pair } from "../turns.js";
import { batchSize, create, createMany, reads, rendezvous, steps, timers } from "../load/workloads.js";

interface NamedPair extends Pair {
  readonly name: string;
  /** An earlier pair that does the same work with one request for each operation. */
  readonly single?: string;
}

interface Comparison {
  readonly pairs: readonly NamedPair[];
  readonly stop: () => Promise<void>;
}

export async function comparePeer(
  cluster: SlctCluster,
  dir: string,
  options: BenchOptions,
  found: Found,
): Promise<void> {
  const open = options.peers.includes("etcd") ? compareEtcd : compareRestate;
  const { pairs, stop } = await open(cluster, dir, options);
  try {
    const rates = new Map<string, number>();
    for (const pair of pairs.filter(({ name }) => isChosen(name, options.only))) {
      const values = await measureInTurns(pair, options.rounds);
      const [rate, single] = [Number(values.perSecond), rates.get(pair.single ?? "")];
      rates.set(pair.name, rate);
      found(pair.name, single === undefined ? values : { ...values, singleRatio: rate / single });
    }
  } finally {
    await stop();
  }
}

async function compareEtcd(cluster: SlctCluster, dir: string, options: BenchOptions): Promise<Comparison> {
  const etcd = await openEtcd(dir);
  const pairs = options.connections.flatMap((connections): NamedPair[] => {
    const sizes = [["10 KB", 10 * 1024] as const, ["256 B", 256] as const];
    const puts = sizes.map(([size, bytes]): NamedPair => ({
      name: `put ${size}, c=${connections}`,
      ours: () => measure(cluster, create(`create ${size}`, bytes, connections), options),
      peers: () => measure(etcd, etcdPut(`put ${size}`, bytes, connections), options),
    }));
    const gets = sizes.map(([size, bytes]): NamedPair => ({
      name: `linearizable get ${size}, c=${connections}`,
      ours: () => measure(cluster, reads(`get ${size}`, bytes, connections), options),
      peers: () => measure(etcd, etcdGet(`get ${size}`, bytes, connections), options),
    }));
    const many: NamedPair = {
      name: `batch of ${batchSize}, c=${connections}`,
      single: `put 256 B, c=${connections}`,
      ours: () => measure(cluster, createMany(connections), options),
      peers: () => measure(etcd, etcdPutMany(batchSize, connections), options),
    };
    return [...puts, ...gets, many];
  });
  return { pairs, stop: () => etcd.stop() };
}

/** More calls sleep at the same time than slct has connections, so that the sleep time does not limit the rate. */
const timersPerConnection = 4;

async function compareRestate(cluster: SlctCluster, dir: string, options: BenchOptions): Promise<Comparison> {
  const restate = await openRestate({ dir, cache: options.peerCache });
  const pairs = options.connections.flatMap((connections): NamedPair[] => [
    {
      name: `rendezvous : awakeable 256 B, c=${connections}`,
      ours: () => measure(cluster, rendezvous(connections), options),
      peers: () => measure(restate, restatePairs(restate, connections), options),
    },
    {
      name: `process step : object call 10 KB, c=${connections}`,
      ours: () => measure(cluster, steps(connections), options),
      peers: () => measure(restate, restateSteps(10 * 1024, connections), options),
    },
    {
      name: `timer : sleep 100 ms, c=${connections}`,
      ours: () => measure(cluster, timers(connections), options),
      peers: () => measure(restate, restateTimers(connections * timersPerConnection), options),
    },
  ]);
  return { pairs, stop: () => restate.stop() };
}
