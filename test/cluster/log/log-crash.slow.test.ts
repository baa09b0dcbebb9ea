/**
 * Crashes at every step of the log, in memory. Afterwards, the log has all acknowledged batches, and the last
 * unacknowledged one completely or not at all, and it takes new entries.
 */
import { describe, expect, test } from "vitest";
import { MemoryFiles } from "./memory-files.ts";
import {
  applied,
  emptyModel,
  expectWritable,
  matches,
  openLog,
  runCompactions,
  runScript,
  type Model,
} from "./log-script.ts";
import { Random } from "../../../tools/random.ts";
import { crashesAt } from "./tearing.ts";

interface Image {
  readonly name: string;
  readonly files: MemoryFiles;
  /** The contents that the log may have afterwards. */
  readonly allowed: readonly Model[];
}

/** A batch larger than a segment becomes durable in parts: the hard state, then more and more of the entries. */
function prefixes(model: Model, batch: Parameters<typeof applied>[1]): Model[] {
  const bytes = batch.entries.reduce((sum, { data }) => sum + data.length, 0);
  if (bytes < 50_000) return [model, applied(model, batch)];
  return [
    model,
    ...Array.from({ length: batch.entries.length + 1 }, (_, n) =>
      applied(model, { ...batch, entries: batch.entries.slice(0, n) }),
    ),
  ];
}

/** The files as crashes at every step of the script leave them. */
async function crashImages(script = runScript): Promise<Image[]> {
  const files = new MemoryFiles();
  const random = new Random(11);
  const images: Image[] = [];
  let allowed: readonly Model[] = [emptyModel];
  let steps = 0;
  files.onStep = (step) => {
    const name = `step ${++steps}, ${step.kind} ${step.path}`;
    for (const crash of crashesAt(files, step, random))
      images.push({ name: `${name}: ${crash.how}`, files: crash.files, allowed });
  };
  const log = await openLog(files);
  await script(log, {
    intent: (model, batch) => (allowed = prefixes(model, batch)),
    ack: (model) => {
      allowed = [model];
      images.push({ name: `acknowledged ${model.entries.length}`, files: files.crash({ synced: true }), allowed });
    },
  });
  await log.close();
  return images;
}

describe("a crash", () => {
  test.each([
    { when: "between compactions", script: runScript },
    { when: "during compactions", script: runCompactions },
  ])(
    "L1 L2 L3 at any step $when keeps acknowledged batches, and the last other one completely or not at all",
    async ({ script }) => {
      const images = await crashImages(script);
      expect(images.length).toBeGreaterThan(1000);
      for (const { name, files, allowed } of images) {
        const log = await openLog(files).catch((error: unknown) => {
          throw new Error(`${name}: refused`, { cause: error });
        });
        const found = allowed.some((model) => matches(log, model));
        expect(found, `${name}: ${log.firstIndex()}–${log.lastIndex()}`).toBe(true);
        await expectWritable(log, files);
      }
    },
  );

  test("L1 during the recovery from a crash loses nothing either", async () => {
    const images = (await crashImages()).filter(({ name }) => name.includes("torn")).filter((_, n) => n % 25 === 0);
    for (const { name, files, allowed } of images) {
      const again: MemoryFiles[] = [];
      const random = new Random(3);
      files.onStep = (step) => {
        for (const crash of crashesAt(files, step, random)) again.push(crash.files);
      };
      await (await openLog(files)).close();
      for (const crashed of again) {
        const log = await openLog(crashed);
        expect(
          allowed.some((model) => matches(log, model)),
          name,
        ).toBe(true);
        await log.close();
      }
    }
  });

  test("L1 after a killed process was started again finds the names that the killed one did not sync", async () => {
    const killed: MemoryFiles[] = [];
    const files = new MemoryFiles();
    files.onStep = ({ kind }) => {
      if (kind === "sync") killed.push(files.kill());
    };
    const first = await openLog(files);
    await runCompactions(first);
    await first.close();
    expect(killed.length).toBeGreaterThan(10);
    for (const [n, again] of killed.entries()) {
      const log = await openLog(again);
      const crashed: { readonly files: MemoryFiles; readonly last: number }[] = [];
      again.onStep = () => crashed.push({ files: again.crash({ synced: true }), last: log.lastIndex() });
      for (let count = 0; count < 10; count++)
        await log.append({ entries: [{ index: log.lastIndex() + 1, term: 1, data: Buffer.alloc(15_000) }] });
      await log.close();
      for (const { files: left, last } of crashed) {
        const found = await openLog(left).catch((error: unknown) => {
          throw new Error(`killed at sync ${n + 1}: refused`, { cause: error });
        });
        expect(found.lastIndex()).toBeGreaterThanOrEqual(last);
        await found.close();
      }
    }
  });
});
