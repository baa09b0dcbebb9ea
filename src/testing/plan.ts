/**
 * The faults of one run of an exploration, as data: made at random, shortened, written and read.
 *
 * `7!3b,5a` means the random schedule 7, a worker that dies before its third commit arrives, and one that dies after
 * the fifth is stored.
 */
import { Random } from "../../runs/format/random.ts";

/** What can go wrong, by the character that a plan has for it. `what` is for example `"step charge" of order/17`. */
export const faultTexts = {
  // These faults happen at a commit.
  b: (what: string) => `the worker dies after ${what}, before that is stored`,
  a: (what: string) => `the worker dies after ${what}, when that is stored`,
  d: (what: string) => `the request that stores ${what} is lost`,
  l: (what: string) => `the response to the request that stores ${what} is lost`,
  c: (what: string) => `the run is cancelled after ${what}`,
  // These faults happen at an attempt of a step.
  s: (what: string) => `a worker that was taken for dead does ${what} while the next one does it`,
  f: (what: string) => `${what} fails once`,
  e: (what: string) => `${what} fails at every attempt`,
} as const;
export type FaultCode = keyof typeof faultTexts;

export interface Plan {
  /** Seed for the choice among ready cases, the order of requests, and the use of the cache. 0: no randomness. */
  readonly seed: number;
  /** Each with the number of its commit or attempt, from 1, such as `3b`. */
  readonly faults: readonly string[];
}

/** The most faults of a random plan. */
const faultsMax = 5;

export function randomPlan(seed: number, commits: number, codes: string): Plan {
  const random = chanceOf(seed, "plan");
  const below = (end: number) => Math.floor(random.next() * end);
  // Faults cause further commits, so some are placed after those of a run without faults.
  const draw = () => `${1 + below(commits * 1.5)}${codes[below(codes.length)]}`;
  const faults = Array.from({ length: below(faultsMax + 1) }, draw);
  return { seed, faults: faults.sort((a, b) => Number.parseInt(a) - Number.parseInt(b)) };
}

/** Random numbers for one purpose. */
export function chanceOf(seed: number, purpose: string): Random {
  return new Random((seed >>> 0).toString(16).padStart(32, "0"), purpose);
}

export function writePlan({ seed, faults }: Plan): string {
  return faults.length === 0 ? String(seed) : `${seed}!${faults.join(",")}`;
}

/** @throws RangeError if `text` is not a plan */
export function readPlan(text: string): Plan {
  const [, seed = "", rest] = /^(\d+)(?:!((?:\d+[badlcsfe])(?:,\d+[badlcsfe])*))?$/.exec(text) ?? [];
  if (seed === "") throw new RangeError(`not a plan of an exploration: ${JSON.stringify(text)}`);
  return { seed: Number(seed), faults: rest?.split(",") ?? [] };
}

/** Simpler plans, the simplest first. */
export function simplerPlans({ seed, faults }: Plan): Plan[] {
  // A death is simpler than a lost request, and a schedule without randomness simpler than any other.
  const withDeaths = faults.flatMap((fault, at) => {
    const death = fault.replace("d", "b").replace("l", "a");
    return death === fault ? [] : [{ seed, faults: faults.with(at, death) }];
  });
  return [
    ...(faults.length > 0 ? [{ seed, faults: [] }] : []),
    ...faults.map((_, at) => ({ seed, faults: faults.toSpliced(at, 1) })),
    ...(seed === 0 ? [] : [{ seed: 0, faults }]),
    ...withDeaths,
  ];
}
