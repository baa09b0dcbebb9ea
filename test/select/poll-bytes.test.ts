/**
 * Large states in one poll: from cluster version 2 on, it takes as many as fit.
 */
import { expect, test } from "vitest";
import { newestVersion } from "../../protocol/frozen/features.js";
import { pollBytesMax } from "../../select/leases/poll.js";
import { now, poll, put, ref, TestEngine } from "./engine-fixture.js";

const data = Buffer.from(JSON.stringify("订".repeat(pollBytesMax / 8)));

test.each([
  [1, [10]],
  // The last one may go beyond the limit, so that one is always taken.
  [2, [3, 3, 3, 1]],
  [newestVersion, [3, 3, 3, 1]],
])("in cluster version %i, polls for ten states get %j", (version, taken) => {
  const engine = new TestEngine(version);
  for (let n = 0; n < 10; n++) engine.respond(put(`s${n}`, [now()], { data }));
  const counts: number[] = [];
  for (let n = 1; n <= taken.length; n++) {
    const response = engine.respond({ ...poll(ref(n)), max: 100, park: false });
    counts.push(response.kind === "handOuts" ? response.handOuts.length : 0);
  }
  expect(counts).toEqual(taken);
});
