/**
 * A full disk: after the first failed write nothing is acknowledged, even when there is space again. Everything that
 * was acknowledged is there after a restart.
 */
import { execFileSync } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { SegmentLog } from "../../../../cluster/log/segment-log.ts";
import { LevelStore } from "../../../../cluster/store/level-store.ts";
import { run } from "../../../cluster/disk/child.ts";
import { needs } from "../../../needs.ts";

const mebibyte = 1024 * 1024;
const program = join(import.meta.dirname, "../../../cluster/disk/program.ts");
let root: string;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "slct-enospc-"));
});
afterAll(() => rm(root, { recursive: true }));

/** Runs the program on a file system of 8 MiB, half of it taken by a file that it may remove. */
async function onFullDisk(
  name: string,
  mode: "full-log" | "full-store",
  check: (dir: string, lines: readonly string[]) => Promise<void>,
) {
  const disk = join(root, name);
  await mkdir(disk);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=8m", "tmpfs", disk]);
  try {
    const filler = join(disk, "filler");
    await writeFile(filler, Buffer.alloc(4 * mebibyte));
    const ended = await run([process.execPath, program, mode, join(disk, "data"), filler]);
    expect(ended.code, ended.errors).toBe(0);
    await check(join(disk, "data"), ended.lines);
  } finally {
    execFileSync("umount", [disk]);
  }
}

function expectNothingAfterFailure(lines: readonly string[]): number {
  const failed = lines.findIndex((line) => line.startsWith("failed "));
  expect(failed).toBeGreaterThan(-1);
  expect(lines.slice(failed + 1).filter((line) => line !== "onError")).toEqual(
    Array.from({ length: 50 }, () => "refused"),
  );
  const acked = lines.slice(0, failed).filter((line) => line.startsWith("acked "));
  return acked.length;
}

describe.runIf(needs("mount"))("a full disk", () => {
  test(
    "L14 ends the log, and loses nothing",
    () =>
      onFullDisk("log", "full-log", async (dir, lines) => {
        const acked = expectNothingAfterFailure(lines);
        const log = await SegmentLog.open({ dir, clusterId: "c1", nodeId: "n1", segmentBytes: 256 * 1024 });
        expect(log.lastIndex()).toBeGreaterThanOrEqual(acked);
        expect(log.entries(1, acked + 1, Infinity)).toHaveLength(acked);
        await log.close();
      }),
    30_000,
  );

  test(
    "L14 ends the store, and loses nothing",
    () =>
      onFullDisk("store", "full-store", async (dir, lines) => {
        const acked = expectNothingAfterFailure(lines);
        expect(acked).toBeGreaterThan(100);
        expect(lines.filter((line) => line === "onError")).toHaveLength(1);
        const errors: unknown[] = [];
        const store = await LevelStore.open({ dir, overlayBytesMax: mebibyte, onError: (error) => errors.push(error) });
        expect(store.appliedIndex).toBeGreaterThanOrEqual(acked);
        for (let index = 1; index <= store.appliedIndex; index++) expect(store.get(`s\0${index}`)).toHaveLength(2000);
        await store.verify();
        expect(errors).toEqual([]);
        await store.close();
      }),
    30_000,
  );
});
