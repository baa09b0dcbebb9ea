/** `npm run sim -- --bugs` takes too long for CI. One bug shows that a mutant compiles, runs and is caught. */
import { expect, test } from "vitest";
import { projectDir } from "../../src/cli/local/project.ts";
import { bugs } from "../../tools/sim/bugs/catalogue.ts";
import { hunt } from "../../tools/sim/bugs/hunt.ts";

test("the simulator finds a planted bug", async () => {
  const bug = bugs.find(({ name }) => name === "last-in-first-out") ?? expect.unreachable();
  const { seeds } = await hunt(bug, { root: projectDir, starts: 1, seedsMax: 20, firstSeed: 1 });
  expect(seeds).toEqual([expect.any(Number)]);
});
