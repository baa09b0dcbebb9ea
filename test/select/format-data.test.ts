/**
 * The stored form of the data of a state, which existing stores have and which cannot change: small data is part of the
 * record of the state, large data has a record of its own.
 */
import { describe, expect, test } from "vitest";
import { dataInStateMax, dataOf } from "../../select/states/data.ts";
import { keys } from "../../select/keys.ts";
import type { Raw, State } from "../../select/types.ts";
import { TestEngine, now, put } from "./engine-fixture.ts";

const of = (bytes: number): Raw => new Uint8Array(Buffer.from(`"${"x".repeat(bytes - 2)}"`));
const sizes = { none: undefined, small: of(dataInStateMax), large: of(dataInStateMax + 1) } as const;
type Size = keyof typeof sizes;
const names = Object.keys(sizes) as Size[];
const bodyOf = (size: Size) => (sizes[size] === undefined ? {} : { data: sizes[size] });

function expectAt({ view }: TestEngine, size: Size): void {
  const state = view.get(keys.state("a")) as State;
  expect(state.data).toBe(size === "large" ? undefined : (sizes[size] ?? null));
  expect(view.get(keys.data("a"))).toBe(size === "large" ? sizes.large : undefined);
  expect(dataOf(view, state)).toBe(sizes[size]);
}

function handed(engine: TestEngine): { readonly token: string; readonly data: Raw | undefined } {
  const data = dataOf(engine.view, engine.view.get(keys.state("a")) as State);
  return { token: engine.hand(), data };
}

describe("data", () => {
  test.each(names.flatMap((from) => names.map((to) => [from, to] as const)))("%s, then %s", (from, to) => {
    const engine = new TestEngine();
    engine.respond(put("a", [now()], bodyOf(from)));
    expectAt(engine, from);
    const { token, data } = handed(engine);
    expect(data).toBe(sizes[from]);
    engine.respond(put("a", [now("2")], { lock: token, ...bodyOf(to) }));
    expectAt(engine, to);
    engine.respond({ kind: "delete", id: "a", force: true });
    expect(engine.census()).toEqual({});
  });

  test.each(names)("%s: a PATCH without data leaves it where it is", (size) => {
    const engine = new TestEngine();
    engine.respond(put("a", [now()], bodyOf(size)));
    const lock = engine.hand();
    engine.respond({ kind: "patch", id: "a", digest: "", lock, add: [now("2")] });
    expectAt(engine, size);
  });

  test.each(names)("older stores have a record for small data, too; then %s", (to) => {
    const engine = new TestEngine();
    engine.respond(put("a", [now()]));
    engine.view.put(keys.state("a"), { ...(engine.view.get(keys.state("a")) as State), data: undefined });
    engine.view.put(keys.data("a"), sizes.small);
    const { token, data } = handed(engine);
    expect(data).toBe(sizes.small);
    engine.respond(put("a", [now("2")], { lock: token, ...bodyOf(to) }));
    expectAt(engine, to);
  });

  test("small data needs no further record", () => {
    const engine = new TestEngine();
    const before = engine.view.writes;
    engine.respond(put("a", [now()]));
    const without = engine.view.writes - before;
    engine.respond(put("b", [now()], bodyOf("small")));
    expect(engine.view.writes - before - without).toBe(without);
  });
});
