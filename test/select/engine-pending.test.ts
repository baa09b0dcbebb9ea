import { expect, test } from "vitest";
import { PendingStates } from "../../select/leases/pending.ts";
import { Random } from "../../tools/random.ts";

test("finds the oldest state under any prefix, as a scan would", () => {
  const random = new Random(1);
  const pending = new PendingStates();
  let naive: { id: string; seq: number }[] = [];
  const alphabet = ["a", "b", "c", "\u{1f600}"];
  const word = (length: number) => Array.from({ length }, () => random.pick(alphabet)).join("");
  for (let seq = 1; seq <= 5000; seq += 1) {
    const id = word(1 + random.below(5));
    const what = random.below(3);
    if (what === 0) {
      const prefix = word(random.below(4));
      const expected = naive.find((one) => one.id.startsWith(prefix));
      naive = naive.filter((one) => one !== expected);
      expect(pending.take(prefix)).toBe(expected?.id);
    } else if (what === 1 && naive.some((one) => one.id === id)) {
      naive = naive.filter((one) => one.id !== id);
      pending.remove(id);
    } else if (!naive.some((one) => one.id === id)) {
      naive.push({ id, seq });
      pending.add("poll", id, seq);
    }
    expect(pending.size).toBe(naive.length);
  }
  expect(naive.length).toBeGreaterThan(100);
});

test("states with a callback have their own queue", () => {
  const pending = new PendingStates();
  pending.add("callback", "a", 1);
  pending.add("poll", "b", 2);
  expect(pending.take("a")).toBeUndefined();
  expect(pending.called).toEqual(["a"]);
  pending.remove("a");
  expect(pending.take("")).toBe("b");
  expect(pending.size).toBe(0);
});

test("100,000 sorted IDs go in and out quickly", () => {
  const pending = new PendingStates();
  const id = (n: number) => `s${n.toString().padStart(6, "0")}`;
  for (let n = 0; n < 100_000; n += 1) pending.add("poll", id(n), n);
  for (let n = 0; n < 100_000; n += 1) {
    if (pending.take(n % 2 === 0 ? "" : "s0") !== id(n)) expect.fail(`not the oldest at ${n}`);
  }
  expect(pending.size).toBe(0);
});
