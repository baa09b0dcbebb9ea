import { describe, expect, it } from "vitest";
import { forward, heldTicks, open } from "./intake-fixture.ts";

describe("while the records are behind", () => {
  it("holds proposals, and accepts them in order when the records have caught up", () => {
    const { accept, wait, intake, world, elect, run } = open();
    elect();
    world.congested = true;
    expect(accept("n2", 1, 1, [forward(1)])).toEqual([]);
    expect(accept("n3", 1, 1, [forward(1, "other")])).toEqual([]);
    expect(wait(heldTicks - 1)).toEqual([]);
    expect(run()).toEqual([]);
    world.congested = false;
    // A new proposal must not overtake a held one, on which it may depend.
    expect(accept("n2", 1, 1, [forward(1), forward(2)])).toEqual([]);
    intake.release();
    expect(run()).toEqual(["1", "2", "other"]);
    expect(accept("n2", 1, 1, [forward(3)])).toEqual([]);
    expect(run()).toEqual(["1", "2", "other", "3"]);
  });

  it("refuses proposals that were held for too long, then counts from the start again", () => {
    const { accept, wait, world, elect, run } = open();
    elect();
    world.congested = true;
    accept("n2", 1, 1, [forward(1)]);
    wait(heldTicks - 1);
    accept("n3", 1, 1, [forward(9)]);
    expect(wait(1)).toEqual([
      { origin: "n2", seqs: [1], reason: "overloaded" },
      { origin: "n3", seqs: [9], reason: "overloaded" },
    ]);
    accept("n2", 1, 1, [forward(2)]);
    expect(wait(heldTicks - 1)).toEqual([]);
    expect(wait(1)).toEqual([{ origin: "n2", seqs: [2], reason: "overloaded" }]);
    expect(run()).toEqual([]);
  });

  it("refuses proposals when it holds too many bytes", () => {
    const { accept, world, elect, intake, run } = open({ uncommittedBytesMax: 1 << 30 });
    elect();
    world.congested = true;
    const large = (seq: number) => forward(seq, "x".repeat(15 * 1024 * 1024));
    expect(accept("n2", 1, 1, [large(1), large(2)])).toEqual([]);
    expect(accept("n3", 1, 1, [large(1), large(2)])).toEqual([]);
    expect(accept("n2", 1, 1, [large(3), forward(4)])).toEqual([{ seqs: [3, 4], reason: "overloaded" }]);
    world.congested = false;
    intake.release();
    expect(run()).toHaveLength(4);
  });
});

it("accepts no proposals while too many committed entries wait to be applied", () => {
  const { accept, wait, raft, world, elect, run } = open({ uncommittedBytesMax: 1 << 24 });
  elect();
  accept(
    "n2",
    1,
    1,
    Array.from({ length: 20_000 }, (_, n) => forward(n + 1, "")),
  );
  run();
  world.applied = raft.commitIndex - 16_385;
  accept("n2", 1, 1, [forward(20_001)]);
  expect(wait(heldTicks)).toEqual([{ origin: "n2", seqs: [20_001], reason: "overloaded" }]);
  world.applied += 1;
  expect(accept("n2", 1, 1, [forward(20_002)])).toEqual([]);
});
