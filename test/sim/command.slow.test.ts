/** A simulated run depends only on its seed, not on the memory or the optimizations of the JavaScript engine. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const script = join(import.meta.dirname, "../../tools/sim/main.ts");
const flags = [[], ["--max-semi-space-size=1", "--stack-size=600"], ["--no-opt"]];

test("a seed has the same trace with all flags of Node.js", async () => {
  const traces = await Promise.all(
    flags.map(async (some) => {
      const { stdout } = await promisify(execFile)(process.execPath, [
        ...some,
        script,
        "--seed",
        "1003",
        "--trace",
        "1",
      ]);
      return /trace ([0-9a-f]+)/.exec(stdout)?.[1];
    }),
  );
  expect(traces[0]).toMatch(/^[0-9a-f]{8}$/);
  expect(new Set(traces).size).toBe(1);
});
