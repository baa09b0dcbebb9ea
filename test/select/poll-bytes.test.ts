/**
 * Large states in one poll: it takes as many as fit.
 */
import { expect, test } from "vitest";
import { pollBytesMax } from "../../select/leases/demand.ts";
import { now, poll, put, ref, TestEngine } from "./engine-fixture.ts";

const data = Buffer.from(JSON.stringify("订".repeat(pollBytesMax / 8)));

test("a poll takes states until it has reached its limit of bytes", () => {
  // The last one may go beyond the limit, so that one is always taken.
  const taken = [3, 3, 3, 1];
  const engine = new TestEngine();
  for (let n = 0; n < 10; n++) engine.respond(put(`s${n}`, [now()], { data }));
  const counts: number[] = [];
  for (let n = 1; n <= taken.length; n++) {
    const response = engine.respond({ ...poll(ref(n)), max: 100, park: false });
    counts.push(response.kind === "handOuts" ? response.handOuts.length : 0);
  }
  expect(counts).toEqual(taken);
});

test("a poll that waits has the same limit", () => {
  const engine = new TestEngine();
  engine.respond({ ...poll(ref(1)), max: 100 });
  const spawn = Array.from({ length: 10 }, (_, n) => ({ id: `s${n}`, data, selects: [now()] }));
  expect(engine.effects(put("parent", [], { spawn }))).toMatchObject([{ deliveries: { length: 3 } }]);
});
