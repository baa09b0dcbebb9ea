/**
 * After a failed write, Linux shows the new data to readers although the disk has the old: the page is marked as clean.
 * A restarted node must not take such data for durable (Rebello et al., "Can Applications Recover from fsync
 * Failures?").
 */
import { expect, test } from "vitest";
import { MemoryFiles, type Step } from "./memory-files.ts";
import { openLog, runCompactions, runScript } from "./log-script.ts";

/** What the disk holds where a write failed. */
interface Stale {
  readonly file: Buffer;
  readonly position: number;
  readonly bytes: Buffer;
}

/** Lets the write number `failing` fail. @returns what the disk has there, kept up to date with later writes */
function failWrite(files: MemoryFiles, failing: number): () => Stale | undefined {
  let stale: Stale | undefined;
  let writes = 0;
  files.onStep = (step: Step) => {
    if (step.kind !== "write") return;
    const { path, data, position } = step;
    const file = files.bytes(path);
    if (++writes === failing) {
      stale = { file, position, bytes: Buffer.from(file.subarray(position, position + data.length)) };
      data.copy(file, position);
      throw Object.assign(new Error("EIO: i/o error, write"), { code: "EIO" });
    }
    if (stale?.file !== file) return;
    const from = Math.max(position, stale.position);
    const to = Math.min(position + data.length, stale.position + stale.bytes.length);
    if (from < to) data.copy(stale.bytes, from - stale.position, from - position, to - position);
  };
  return () => stale;
}

test.each([{ script: runScript }, { script: runCompactions }])(
  "what is read back after a failed write is on disk before the node acknowledges it ($script.name)",
  async ({ script }) => {
    for (let failing = 1; ; failing++) {
      const files = new MemoryFiles();
      const staleOf = failWrite(files, failing);
      const first = await openLog(files).catch(() => undefined);
      await (first && script(first).catch(() => undefined));
      await first?.close();
      const stale = staleOf();
      if (stale === undefined) {
        expect(failing).toBeGreaterThan(30);
        return;
      }
      const again = await openLog(files);
      const { hardState } = again;
      const index = again.lastIndex() + 1;
      await again.append({ entries: [{ index, term: 9, data: Buffer.from("next") }] });
      await again.close();
      stale.bytes.copy(stale.file, stale.position);
      const last = await openLog(files).catch((error: unknown) => {
        throw new Error(`write ${failing}: refused`, { cause: error });
      });
      expect([last.lastIndex(), last.hardState], `write ${failing}`).toEqual([index, hardState]);
      await last.close();
    }
  },
);
