/** What finished runs cost the store. It counts records and reads, so the figures do not depend on the machine. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { countStates } from "../../../cluster/reading/search.ts";
import { LevelStore } from "../../../cluster/store/level-store.ts";
import { Db } from "../../../cluster/store/level/level.ts";
import { ValueReader } from "../../../cluster/store/value-files/reader.ts";
import { keys } from "../../../select/keys.ts";
import { Machine } from "../../../select/machine.ts";
import { fillStore } from "../../../tools/bench/full/fill.ts";
import { recordTape, tapeRuns } from "../../../tools/bench/full/tape.ts";
import type { Run } from "../../../tools/bench/workflows/workloads.ts";

type Start = (programs: Parameters<Run>[0]) => Promise<unknown>;

const id = () => crypto.randomUUID();

/** The records that a run leaves, and the reads of LevelDB and of value files that remove them. */
const kinds: readonly (readonly [name: string, start: Start, records: number, reads: number, fileReads: number])[] = [
  ["one step", (programs) => programs.chain(id(), { seed: 1, count: 1 }), 2, 2, 0],
  ["ten steps", (programs) => programs.chain(id(), { seed: 1, count: 10 }), 2, 2, 0],
  ["a journal", (programs) => programs.chain(id(), { seed: 1, count: 60 }), 63, 63, 0],
  ["a signal", (programs) => programs.signalled(id(), { seed: 1, signal: 2 }), 6, 6, 0],
  ["two children", (programs) => programs.fanOut(id(), { seed: 1, count: 2 }), 10, 10, 2],
];

test.each(kinds)("a run with %s", async (_, start, ...bounds) => {
  const run: Run = async (programs) => void (await start(programs));
  const dir = await mkdtemp(join(tmpdir(), "slct-finished-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const filled = await fillStore(dir, await recordTape(run), (runs) => runs >= tapeRuns);
  const store = await LevelStore.open({ dir, overlayBytesMax: 2 ** 24, onError: () => undefined });
  onTestFinished(() => store.close());
  // All runs share a bounded number of generations.
  const isShared = (key: string) => key === keys.meta || key.startsWith(keys.generation(0).slice(0, -1));
  const all = () => store.range({ gte: "a", lt: "z", limit: 10_000 });
  const records = (await all()).filter(([key]) => !isShared(key)).length;
  const [reads, fileReads] = [vi.spyOn(Db.prototype, "getSync"), vi.spyOn(ValueReader.prototype, "readSync")];
  onTestFinished(() => [reads, fileReads].forEach((spy) => spy.mockRestore()));
  const machine = new Machine(store);
  // A channel that a parent has shared goes with a later entry, and so does a part of many journals.
  for (const later of [1, 2, 3]) {
    const due = [
      ...(await store.range({ gte: keys.removals, lt: "f", limit: 10_000 })),
      ...(await store.range({ gte: "t", lt: "u", limit: 10_000 })),
    ];
    const nowMs = filled.dueMs + later * 10_000;
    machine.apply({ index: filled.index + later, nowMs, command: { kind: "expire", keys: due.map(([key]) => key) } });
    store.advance(filled.index + later, 1);
  }
  await store.flush();
  // The search index reads a few counts for each batch. Their keys end with a status or a minute.
  const ofRecords = reads.mock.calls.filter(([key]) => !isShared(key) && !/^[cm]\0.*\0/.test(key)).length;
  const counts = [records, ofRecords, fileReads.mock.calls.length].map((count) => count / tapeRuns);
  expect(counts).toEqual(bounds);
  expect((await all()).filter(([key]) => !isShared(key))).toEqual([]);
  expect((await countStates(store, { prefix: "" }, 0)).counts.done).toBe(0);
  await store.verify();
});
