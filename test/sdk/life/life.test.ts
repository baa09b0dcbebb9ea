/**
 * The model test of runs (docs/simulation.md). `LIFE_SEED` sets the first seed, `LIFE_SEEDS` how many run, and `LIFE_VERSION`
 * the only cluster version. Without `LIFE_SEEDS` it plays only a short part, to keep `npm test` quick.
 * `LIFE_MENDED` is a pattern for the names of known faults that count as mended.
 */
import { expect, test } from "vitest";
import { drawActions, drawSetting } from "./draw.js";
import { knownFaults } from "./known-faults.js";
import { pinned } from "./pinned.js";
import { play, replay } from "./play.js";
import { reportOf } from "./report.js";
import { shrink } from "./shrink.js";

const { LIFE_SEED = "1", LIFE_SEEDS, LIFE_VERSION, LIFE_MENDED = "^$" } = process.env;
const versions = LIFE_VERSION ? [Number(LIFE_VERSION)] : [2, 3];
const isQuick = LIFE_SEEDS === undefined;
const seeds = Array.from({ length: Number(LIFE_SEEDS ?? 1) }, (_, at) => Number(LIFE_SEED) + at);
const actionsMax = isQuick ? 40 : 150;
/** To shrink a story, the test plays it about a hundred times. */
const timeout = 1_800_000;

for (const clusterVersion of versions) {
  const faults = knownFaults.filter(
    ({ name, versions }) => versions.includes(clusterVersion) && !new RegExp(LIFE_MENDED).test(name),
  );

  test.for(isQuick && clusterVersion !== versions.at(-1) ? [] : seeds)(
    `version ${clusterVersion}: seed %i keeps all invariants`,
    { timeout },
    async (seed) => {
      const conditions = { clusterVersion, faults };
      const outcome = await play(drawSetting(seed), drawActions(seed, actionsMax), conditions);
      if (outcome.violation) expect.fail(reportOf(await shrink(outcome, conditions)));
    },
  );

  // The quick test plays a story at the highest version, and at the highest one that has its fault.
  const stories = Object.entries(pinned).filter(([name]) => {
    const faulty = knownFaults.find((fault) => fault.name === name)?.versions ?? [];
    return !isQuick || clusterVersion === versions.at(-1) || clusterVersion === faulty.at(-1);
  });

  test.for(stories)(`version ${clusterVersion}: the story of fault %s`, async ([name, story]) => {
    const others = faults.filter((fault) => fault.name !== name);
    const outcome = await replay(story, { clusterVersion, faults: others });
    const isKnown = others.length < faults.length;
    if (isKnown && outcome.violation === undefined)
      expect.fail(
        `This fault is mended. Remove version ${clusterVersion} from its row in known-faults.ts, or delete the row.`,
      );
    expect(outcome.violation?.rule, reportOf(outcome)).toBe(isKnown ? story.breaks : undefined);
  });
}
