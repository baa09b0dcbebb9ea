/**
 * Judges the side effects of a soak test. Pure: each function gives the violations that it finds.
 */
import type { Effect } from "./effects.ts";

/** The steps of a run. Each begins when the result of the one before is stored. */
export interface Expected {
  readonly steps: readonly string[];
  readonly optional?: readonly string[];
  readonly atMostOnce?: readonly string[];
}

/** The caller has seen the end of the run. */
export const endStep = "end";

/** An attempt that was interrupted may run again, with the same key. A step must not, once a later one has begun. */
export function checkSteps(effects: readonly Effect[], expected: ReadonlyMap<string, Expected>): string[] {
  const found: string[] = [];
  const [reached, keys, users] = [new Map<string, number>(), new Map<string, string>(), new Map<string, string>()];
  for (const { run, step, key } of effects) {
    const { steps = [], atMostOnce = [] } = expected.get(run) ?? {};
    const [name, position] = [`${step} of ${run}`, [...steps, endStep].indexOf(step)];
    if (position < 0) found.push(`${name} was not expected`);
    else if (position < (reached.get(run) ?? 0)) found.push(`${name} ran after it had finished`);
    else if (keys.has(name) && atMostOnce.includes(step)) found.push(`${name} ran twice`);
    else if ((keys.get(name) ?? key) !== key) found.push(`${name} had two idempotency keys`);
    else if ((users.get(key) ?? name) !== name) found.push(`${name} had the idempotency key of ${users.get(key)}`);
    reached.set(run, Math.max(position, reached.get(run) ?? 0));
    keys.set(name, key);
    users.set(key, name);
  }
  for (const [run, { steps, optional = [] }] of expected)
    for (const step of steps)
      if (!keys.has(`${step} of ${run}`) && !optional.includes(step)) found.push(`${step} of ${run} did not run`);
  return found;
}

/** The first attempt of each step. */
export function firstAttempts(effects: readonly Effect[]): Effect[] {
  const seen = new Set<string>();
  return effects.filter(({ key }) => !seen.has(key) && seen.add(key));
}

/** A run holds its place at least from its step `open` to its step `close`. */
export function checkConcurrency(firsts: readonly Effect[], limit: number, keyOf: (run: string) => unknown): string[] {
  const open = new Set<string>();
  return firsts.flatMap(({ run, step }) => {
    if (step === "close") open.delete(run);
    if (step !== "open") return [];
    const together = [...open.add(run)].filter((other) => keyOf(other) === keyOf(run));
    return together.length > limit ? `${together.join(", ")} ran at the same time` : [];
  });
}

export function checkRate(starts: readonly Effect[], perSecond: number): string[] {
  return starts.flatMap(({ run, atMs }, at) => {
    const withinMs = atMs - (starts[at - perSecond]?.atMs ?? -Infinity);
    return withinMs < 1000 ? `${perSecond + 1} runs began in ${withinMs} ms, the last was ${run}` : [];
  });
}
