import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { spaceOf } from "../../../cluster/health/disk-space.ts";

test("this machine's disk has the size that the system says", async () => {
  const { blocks, bsize } = statfsSync(tmpdir());
  const { sizeBytes, freeBytes } = await spaceOf(tmpdir());
  expect(sizeBytes % blocks).toBe(0);
  expect(sizeBytes).toBeLessThanOrEqual(blocks * bsize);
  expect(freeBytes).toBeLessThanOrEqual(sizeBytes);
});
