/**
 * Measures two subjects alternately in short rounds, so that other load on the machine affects both. The result is the
 * ratio of their medians.
 */
import { peerName, type Values } from "./figures.ts";
import { median, sum } from "./load/statistics.ts";

export interface Pair<Measured = Values> {
  readonly ours: () => Promise<Measured>;
  readonly peers: () => Promise<Measured>;
}

const compared = ["perSecond", "p50Ms", "p99Ms", "cpuMicrosPerOp", "syncsPerOp", "loadCores"];

export async function measureInTurns(pair: Pair, rounds: number): Promise<Values> {
  const { our, peer } = await alternate(pair, rounds);
  return compare(our, peer);
}

/** @returns the rounds of each subject */
export async function alternate<Measured>({ ours, peers }: Pair<Measured>, rounds: number) {
  const our: Measured[] = [];
  const peer: Measured[] = [];
  for (let round = 0; round < rounds; round++) {
    // The first measurement affects the caches and the disk for the second, so the order alternates.
    if (round % 2 === 0) our.push(await ours());
    peer.push(await peers());
    if (round % 2 === 1) our.push(await ours());
  }
  return { our, peer };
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
