/**
 * Measures two subjects alternately in short rounds, so that other load on the machine affects both. The result is the
 * ratio of their medians.
 */
import { peerName, type Values } from "./figures.js";
import { median, sum } from "./load/statistics.js";

export interface Pair {
  readonly ours: () => Promise<Values>;
  readonly peers: () => Promise<Values>;
}

const compared = ["perSecond", "p50Ms", "p99Ms", "cpuMicrosPerOp", "syncsPerOp", "loadCores"];

export async function measureInTurns({ ours, peers }: Pair, rounds: number): Promise<Values> {
  const our: Values[] = [];
  const peer: Values[] = [];
  for (let round = 0; round < rounds; round++) {
    // The first measurement affects the caches and the disk for the second, so the order alternates.
    if (round % 2 === 0) our.push(await ours());
    peer.push(await peers());
    if (round % 2 === 1) our.push(await ours());
  }
  return compare(our, peer);
}

/** @returns the medians of both, and the ratio of their median rates */
export function compare(our: readonly Values[], peer: readonly Values[]): Values {
  const middle = (rounds: readonly Values[], name: string) =>
    median(rounds.map((one) => sum([one[name] ?? NaN].flat())));
  const pairs = compared.flatMap((name) => [
    [name, middle(our, name)] as const,
    [peerName(name), middle(peer, name)] as const,
  ]);
  return { ratio: middle(our, "perSecond") / middle(peer, "perSecond"), ...Object.fromEntries(pairs) };
}
