/** The ports that a local cluster and an embedded node choose. */
import { expect, onTestFinished, test, vi } from "vitest";
import { freePorts } from "../../src/node/free-ports.ts";

test("a free port is above all ports that fetch refuses", async () => {
  let draws = 0;
  const random = vi.spyOn(Math, "random").mockImplementation(() => draws++ / 100_000);
  onTestFinished(() => random.mockRestore());
  const [lowest] = await freePorts(1, new Set());
  expect(lowest).toBeGreaterThan(10_080);
});
