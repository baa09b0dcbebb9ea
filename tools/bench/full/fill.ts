/**
 * Fills a store with real runs: the engine applies the commands of a tape in memory, and the store gets the records that remain.
 * One run ends in each millisecond of log time, so the store itself says how many it has.
 */
import { randomBytes } from "node:crypto";
import { mkdirSync } from "node:fs";
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises";
import { LevelStore } from "../../../cluster/store/level-store.ts";
import type { Command } from "../../../select/command.ts";
import { keys } from "../../../select/keys.ts";
import { Machine } from "../../../select/machine.ts";
import type { Meta, State } from "../../../select/types.ts";
import { MapView } from "../../../select/view.ts";
import { tapeRuns, type Tape } from "./tape.ts";

export const filledTerm = 1;
const firstMs = Date.UTC(2026, 0, 1);
const overlayBytesMax = 32 * 2 ** 20;
const progressRuns = 100_000;

export interface Filled {
  readonly dir: string;
  readonly runs: number;
  readonly index: number;
  /** Log time at the end of the newest run. */
  readonly endedMs: number;
  /** Log time at which the oldest run is about to be removed. */
  readonly dueMs: number;
}

/** Adds runs until `isFull` accepts their number. */
export async function fillStore(dir: string, tape: Tape, isFull: (runs: number) => boolean): Promise<Filled> {
  mkdirSync(dir, { recursive: true });
  // A store that has failed also throws at the next call.
  const store = await LevelStore.open({ dir, overlayBytesMax, onError: () => undefined });
  try {
    let meta = (store.get(keys.meta) as Meta | undefined) ?? firstMeta(tape);
    let index = store.appliedIndex;
    assertNewKeys(tape, meta);
    // All keys are new. The search index would look for each on disk, and LevelDB merges its tables after such reads.
    store.get = (key) => (key === keys.meta ? meta : undefined);
    const beganMs = performance.now();
    while (!isFull(meta.nowMs - firstMs)) {
      const commands = tape.play();
      const records = applyAll(commands, meta, index);
      for (const [key, value] of records) store.put(key, value, key !== keys.meta);
      meta = records.get(keys.meta) as Meta;
      index += commands.length;
      store.advance(index, filledTerm);
      if ((meta.nowMs - firstMs) % progressRuns === 0)
        process.stderr.write(
          `${meta.nowMs - firstMs} runs after ${Math.round((performance.now() - beganMs) / 1000)} s\n`,
        );
      await nextTurn();
      while (store.congested) await pause(5);
    }
    return { dir, runs: meta.nowMs - firstMs, index, endedMs: meta.nowMs, dueMs: firstMs + meta.settings.retentionMs };
  } finally {
    await store.close();
  }
}

/** @throws Error when two plays of the tape leave a record under the same key, which would make the hash of the store wrong */
function assertNewKeys(tape: Tape, meta: Meta): void {
  const first = applyAll(tape.play(), meta, 0);
  for (const [key] of applyAll(tape.play(), first.get(keys.meta) as Meta, 0))
    if (key !== keys.meta && first.get(key) !== undefined)
      throw new Error(`all recorded runs write ${JSON.stringify(key)}`);
}

/** Responses are remembered as long as runs are kept, so that all records of a run are removed together. */
function firstMeta({ settings }: Tape): Meta {
  const view = new MapView();
  const kept = { ...settings, requestMemoryMs: settings.retentionMs };
  const command = { kind: "configure", seed: randomBytes(16), settings: kept } as const;
  new Machine(view).apply({ index: 0, nowMs: firstMs, command });
  return view.get(keys.meta) as Meta;
}

/** @throws Error when the engine refuses a command, or a run has not ended */
function applyAll(commands: readonly Command[], before: Meta, lastIndex: number): MapView {
  const view = new MapView();
  view.put(keys.meta, before);
  const machine = new Machine(view);
  const metaNow = () => view.get(keys.meta) as Meta;
  for (const [at, command] of commands.entries()) {
    const ended = at === commands.length - 1 ? tapeRuns : metaNow().counts.done - before.counts.done + 1;
    const nowMs = before.nowMs + Math.min(ended, tapeRuns);
    const { outcome } = machine.apply({ index: lastIndex + at + 1, nowMs, command: withLock(command, view) });
    if (!outcome.ok) throw new Error(`the engine refuses a recorded ${command.kind}: ${JSON.stringify(outcome)}`);
  }
  const { waiting, pending, running } = metaNow().counts;
  if (waiting + pending + running + machine.demandCount > 0) throw new Error("the recorded runs have not all ended");
  return view;
}

/** The engine has given the copy of a run another lock than the recorded one. */
function withLock(command: Command, view: MapView): Command {
  if (command.kind === "group") return { ...command, commands: command.commands.map((one) => withLock(one, view)) };
  if (!("lock" in command) || command.lock === undefined) return command;
  const state = view.get(keys.state(command.id)) as State | undefined;
  return { ...command, lock: state?.lock?.token ?? command.lock };
}
