/**
 * The idempotency keys of a child that starts again. It keeps those of the old run, unless that has compensated its work.
 */
import { inRound, keySeed, Random } from "./random.js";
import { marks, type ChildKeys, type DoneData, type RunningData } from "./run.js";

/** The seed of the keys of the child that `op` starts, unless `childKeys` has another one. */
export function usualKeySeed({ seed, retried }: Pick<RunningData, "seed" | "retried">, op: string): string {
  return new Random(keySeed(seed), `seed ${inRound(op, retried?.keys)}`).hex();
}

/** @param data with its journal, if the run has kept that */
export function hasCompensated(done: DoneData, data: RunningData | undefined): boolean {
  return done.undone ?? data?.journal.slice(0, -1).some(({ op }) => op === marks.undo) ?? false;
}

/** Other keys for one run. `path` has the operations that lead to it, one for each level. */
export interface KeyChange {
  readonly path: readonly string[];
  readonly keys: ChildKeys[string];
}

/** @param changes those of a run come before those of its children */
export function withChildKeys(data: RunningData, changes: readonly KeyChange[]): RunningData {
  if (changes.length === 0) return data;
  return { ...data, minRelease: "0.4", childKeys: changes.reduce(changed, data.childKeys ?? {}) };
}

function changed(all: ChildKeys, { path: [op = "", ...path], keys }: KeyChange): ChildKeys {
  const own = path.length === 0 ? keys : { ...all[op], below: changed(all[op]?.below ?? {}, { path, keys }) };
  return { ...all, [op]: own };
}
