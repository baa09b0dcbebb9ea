/**
 * The log in a process that is killed, or whose system calls fail.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { SegmentLog } from "../../../../cluster/log/segment-log.ts";
import { run, type Ended } from "../../../cluster/disk/child.ts";
import { Random } from "../../../../tools/random.ts";
import { needs } from "../../../needs.ts";

const program = join(import.meta.dirname, "../../../cluster/disk/program.ts");
let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "slct-process-"));
});
afterEach(() => rm(dir, { recursive: true }));

const logOptions = { clusterId: "c1", nodeId: "n1", segmentBytes: 256 * 1024 };

function ackedOf({ lines }: Ended): number[] {
  return lines.flatMap((line) => (line.startsWith("acked ") ? [Number(line.slice(6))] : []));
}

/** Expects entries 1 to `acked` in the log, with their content. */
async function expectLog(path: string, acked: number): Promise<void> {
  const log = await SegmentLog.open({ ...logOptions, dir: path });
  expect(log.lastIndex()).toBeGreaterThanOrEqual(acked);
  // The next one may have been written without an acknowledgement.
  expect(log.lastIndex()).toBeLessThanOrEqual(acked + 1);
  const entries = log.entries(1, log.lastIndex() + 1, Infinity);
  expect(entries.map(({ index }) => index)).toEqual(Array.from({ length: log.lastIndex() }, (_, n) => n + 1));
  for (const { index, data } of entries)
    expect(Buffer.alloc(2000 + (index % 7) * 1000, index % 251).equals(data)).toBe(true);
  const term = Math.floor(acked / 5) * 5;
  expect([term, term + 5]).toContain(log.hardState.currentTerm);
  await log.close();
}

describe("kill -9", () => {
  test("L1 at 12 random moments loses no acknowledged entry", async () => {
    for (let round = 0; round < 12; round++) {
      const killAt = 1 + new Random(round).below(250);
      const path = join(dir, String(round));
      const ended = await run([process.execPath, program, "log", path, "100000"], (line, child) => {
        if (line === `acked ${killAt}`) child.kill("SIGKILL");
      });
      expect(ended.signal, ended.errors).toBe("SIGKILL");
      await expectLog(path, ackedOf(ended).at(-1) ?? 0);
    }
  }, 60_000);
});

describe.runIf(needs("strace"))("a write that fails with EIO", () => {
  test("L12 ends the program, and nothing is acknowledged after it", async () => {
    const path = join(dir, "log");
    const log = [process.execPath, program, "log", path, "100000"];
    const inject = [
      "-f",
      "-qq",
      "-o",
      join(dir, "trace"),
      "-e",
      "trace=pwritev",
      "-e",
      "inject=pwritev:error=EIO:when=40",
    ];
    const ended = await run(["strace", ...inject, ...log]);
    expect(ended.code, ended.errors).toBe(1);
    expect(ended.lines.at(-1)).toMatch(/^failed a write to the log failed .*offset \d+, after index \d+/);
    const acked = ackedOf(ended);
    expect(acked.length).toBeGreaterThan(10);
    await expectLog(path, acked.at(-1) ?? 0);
  });
});
