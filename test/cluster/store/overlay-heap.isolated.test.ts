/** The size of an overlay bounds the memory of a node, so it must not underestimate small records. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { Overlay } from "../../../cluster/store/overlay.ts";
import { keys } from "../../../select/keys.ts";

function heapBytes(): number {
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  return process.memoryUsage().heapUsed;
}

test("journal entries of one byte count for more than half of the heap that they take", () => {
  const [overlay, body] = [new Overlay(() => undefined), Buffer.alloc(100_000)];
  const before = heapBytes();
  for (let at = 0; at < body.length; at++) overlay.set(keys.entry(1, at), body.subarray(at, at + 1), true);
  const usedBytes = heapBytes() - before;
  expect(overlay.bytes / usedBytes).toBeGreaterThan(0.5);
});
