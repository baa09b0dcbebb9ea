/**
 * Runs that failed once, because of a real or a planted bug, pass with the present code.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { replay, type Case } from "../../tools/sim/shrink.ts";

const directory = "test/sim/regressions";

test.each(readdirSync(directory))("%s", { timeout: 300_000 }, async (file) => {
  const kept = JSON.parse(readFileSync(`${directory}/${file}`, "utf8")) as Case;
  const { violation } = await replay(kept);
  expect(violation, `npm run sim -- --replay ${directory}/${file} --trace 60`).toBeUndefined();
});
