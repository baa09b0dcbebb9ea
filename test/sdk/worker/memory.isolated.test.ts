/**
 * A worker forgets the steps of iterations that are over, also while it holds the run all the time.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const [steps, stepBytes] = [300, 200_000];

function heapBytes(): number {
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  return process.memoryUsage().heapUsed;
}

test("W26 the heap does not grow with the results of steps", async () => {
  const heaps: number[] = [];
  const { result } = await start((p) =>
    p.loop(0, async (n, p) => {
      await p.step("read", () => {
        if (n % steps === 20) heaps.push(heapBytes());
        return { text: "x".repeat(stepBytes) };
      });
      return heaps.length === 2 ? p.done() : n + 1;
    }),
  );
  await result();
  const [first = 0, last = Infinity] = heaps;
  expect(last - first).toBeLessThan((steps * stepBytes) / 4);
});
