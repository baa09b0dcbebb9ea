/**
 * What a checkpoint writes.
 */
import { expect, test } from "vitest";
import { cancelSelect } from "../../protocol/frozen/names.ts";
import { keys } from "../../select/keys.ts";
import { changesOf } from "../../select/states/history.ts";
import type { PutResponse, State } from "../../select/types.ts";
import { now, put, recv, TestEngine } from "./engine-fixture.ts";

function held(selects = [now()]) {
  const engine = new TestEngine();
  engine.respond(put("a", selects));
  const lock = engine.hand();
  const checkpoint = () =>
    engine.respond({ kind: "patch", id: "a", lock, digest: String(engine.index), hold: true }) as PutResponse;
  return { engine, checkpoint, state: () => engine.view.get(keys.state("a")) as State };
}

test("the lease moves when a twentieth of it has passed, and the response has its true end", () => {
  const { engine, checkpoint, state } = held();
  const startMs = engine.nowMs;
  const ends = [0, 249, 250, 499, 4000].map((afterMs) => {
    engine.nowMs = startMs + afterMs;
    expect(checkpoint().lease?.untilMs).toBe(state().lock?.untilMs);
    return (state().lock?.untilMs ?? 0) - startMs;
  });
  expect(ends).toEqual([5000, 5000, 5250, 5250, 9000]);
});

test.each([
  ["a plain state", [now()], ["changed", "handed_out"]],
  ["a run", [now(), recv("cancel", cancelSelect)], ["handed_out", "default"]],
])("the history of %s after a checkpoint", (_, selects, kinds) => {
  const { engine, checkpoint, state } = held(selects);
  checkpoint();
  const newest = changesOf(engine.view, state()).slice(0, 2);
  expect(newest.map(([kind]) => kind)).toEqual(kinds);
});
