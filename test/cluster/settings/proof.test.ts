import { expect, test } from "vitest";
import { openMemory } from "../../../cluster/object-store/memory.ts";
import { Proof } from "../../../cluster/settings/proof.ts";

test.for([
  { isAlone: false, ageMs: 0, waits: true },
  { isAlone: false, ageMs: 5000, waits: false },
  { isAlone: true, ageMs: 0, waits: false },
])("a node that has heard of no member waits for a check: %j", ({ isAlone, ageMs, waits }) => {
  let nowMs = 0;
  const names = { clusterId: "c", mark: "m", self: "n1" };
  const time = { nowMs: () => nowMs };
  const proof = new Proof({ ...names, store: openMemory(), time, isAlone: () => isAlone, onWritten: () => undefined });
  proof.tick(new Map());
  nowMs = ageMs;
  expect(proof.hasUnchecked).toBe(waits);
});
