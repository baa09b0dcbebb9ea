/** The functions that the guard replaces during a turn, in a program that replaces or freezes them too. */
import { expect, test } from "vitest";
import { Swap, SwapGroup } from "../../../sdk/workflow/guard/swap.ts";

function swapped() {
  const [first, second] = [{ read: () => "first" }, { read: () => "second" }];
  const guarded = (owner: object) => new Swap(owner, "read", (real) => () => `guarded ${String(real())}`);
  const swaps = { first: guarded(first), second: guarded(second) };
  const group = new SwapGroup(swaps, {
    isUnchanged: () => first.read === swaps.first.functions[0] && second.read === swaps.second.functions[0],
    assign: (which) => Object.values(swaps).forEach((swap) => (swap.holder["read"] = swap.functions[which])),
  });
  const read = () => [first.read(), second.read()];
  const inTurn = (code?: () => void) => {
    group.apply();
    code?.();
    const seen = read();
    group.restore();
    return seen;
  };
  inTurn();
  return { first, second, read, inTurn };
}

test("a function that the program has replaced between two turns is guarded, and comes back", () => {
  const { second, read, inTurn } = swapped();
  second.read = () => "fake";
  expect(inTurn()).toEqual(["guarded first", "guarded fake"]);
  expect(read()).toEqual(["first", "fake"]);
});

test("an object that is frozen between two turns keeps its function, and the others are guarded", () => {
  const { second, read, inTurn } = swapped();
  Object.freeze(second);
  for (let turn = 0; turn < 2; turn++) expect(inTurn()).toEqual(["guarded first", "second"]);
  expect(read()).toEqual(["first", "second"]);
});

test("an object that is frozen during a turn does not keep the others from getting their functions back", () => {
  const { first, second, inTurn } = swapped();
  inTurn(() => Object.freeze(first));
  expect(second.read()).toBe("second");
});
