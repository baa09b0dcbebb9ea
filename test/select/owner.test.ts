/**
 * Channels of states that are gone: they count as not there at once, and are removed in pieces.
 */
import { expect, test } from "vitest";
import { removedMax } from "../../select/channels/chan.ts";
import { dueOf, keys } from "../../select/keys.ts";
import type { Deadline } from "../../select/timers/timer.ts";
import type { Chan } from "../../select/types.ts";
import { put, recv, send, settings, TestEngine } from "./engine-fixture.ts";

const dayMs = 86_400_000;

function open(retentionMs = settings.retentionMs): TestEngine {
  const engine = new TestEngine();
  engine.run({ kind: "configure", seed: new Uint8Array(16), settings: { ...settings, retentionMs } });
  return engine;
}

/** One entry with the deadlines of this kind. */
function expire(engine: TestEngine, kind: Deadline["kind"]): void {
  const due = engine.deadlines().filter(([, one]) => (one as Deadline).kind === kind);
  engine.respond({ kind: "expire", keys: due.map(([key]) => key) });
}

test("many values go in several entries, and those of a new channel with the name stay", () => {
  const engine = open();
  const many = 2 * removedMax + 10;
  engine.respond(put("a", [recv("other")], { make: [{ chan: "c", buffer: many }], own: ["c"] }));
  for (let n = 0; n < many; n++) engine.respond(send());
  engine.respond({ kind: "delete", id: "a", force: true });
  engine.respond({ kind: "make", chan: "c", buffer: 1 });
  engine.respond(send());
  expect(engine.census()["v"]).toBe(many - removedMax + 1);
  expire(engine, "values");
  expire(engine, "values");
  expect(engine.census()).toMatchObject({ v: 1, c: 1 });
  expect(engine.view.get("m")).toMatchObject({ values: { sent: many + 1, buffered: 1, dropped: many } });
  engine.respond(put("b", [recv("c")]));
  expect(engine.census()["v"]).toBeUndefined();
});

test.each([0, 60_000])("with a retention of %d ms, channels of living states are not looked at all the time", (ms) => {
  const engine = open(ms);
  engine.respond(put("a", [recv("other")], { close: [{ chan: "c" }], own: ["c"] }));
  let looks = 0;
  for (const endMs = engine.nowMs + 10 * dayMs; engine.nowMs < endMs; looks++) {
    const [key = ""] = engine.deadlines()[0] ?? [];
    engine.nowMs = dueOf(key);
    expire(engine, "owned");
  }
  expect(looks).toBeLessThan(30);
  expect(engine.census()).toMatchObject({ c: 2, t: 1 });
  engine.respond({ kind: "delete", id: "a", force: true });
  engine.nowMs += dayMs;
  expire(engine, "owned");
  expect(engine.census()).toEqual({});
});

test("the channels that a new state owns under its ID need no deadlines, and go in the entry that removes it", () => {
  const engine = open();
  engine.respond(put("a", [], { close: [{ chan: "a/result" }], own: ["a/result", "a/cancel"] }));
  expect(engine.census()).toEqual({ s: 1, t: 1 });
  engine.nowMs += settings.retentionMs;
  expire(engine, "retain");
  expect(engine.census()).toEqual({});
});

test("a listed channel that has another owner gets its deadline when the state is removed", () => {
  const engine = open();
  engine.respond(put("a", [recv("other")], { close: [{ chan: "a/result" }], own: ["a/result"] }));
  engine.respond(put("b", [recv("another")], { own: ["a/result"] }));
  engine.respond({ kind: "delete", id: "a", force: true });
  expect(engine.census()).toEqual({ s: 1, c: 2, t: 1 });
  engine.respond({ kind: "delete", id: "b", force: true });
  engine.nowMs += settings.retentionMs;
  expire(engine, "owned");
  expect(engine.census()).toEqual({});
});

test("a state lists at most four channels", () => {
  const engine = open();
  engine.respond(put("a", [recv("other")], { own: ["a/1", "a/2", "a/3", "a/4", "a/5", "a/6"] }));
  expect(engine.census()).toEqual({ s: 1, c: 7, t: 2 });
});

test("a channel has at most 100 owners; those that are gone do not count", () => {
  const engine = open();
  const own = (n: number) => put(`s${n}`, [recv("other")], { own: ["c"] });
  for (let n = 0; n < 100; n++) engine.respond(own(n));
  expect(engine.refusal(own(100)).code).toBe("too_many");
  engine.respond({ kind: "delete", id: "s0", force: true });
  engine.respond(own(100));
});

test("the first owner that has ended makes room for a further one", () => {
  const engine = open();
  for (let n = 0; n < 150; n++) engine.respond(put(`s${n}`, n === 0 ? [recv("other")] : [], { own: ["c"] }));
  const owners = (engine.view.get(keys.chan("c")) as Chan).owners?.map(({ state }) => state);
  expect(owners).toEqual(["s0", ...Array.from({ length: 99 }, (_, n) => `s${n + 51}`)]);
});

test("W54 a shorter retention time counts for states that have ended, and for their channels", () => {
  const engine = open(10 * dayMs);
  const shorten = (settingsNow: object) =>
    engine.run({ kind: "configure", seed: new Uint8Array(16), settings: { ...settings, ...settingsNow } });
  engine.respond(put("a", [], { close: [{ chan: "c" }], own: ["c"] }));
  expire(engine, "retain");
  expire(engine, "owned");
  const [early] = engine.deadlines();
  expect(dueOf(early?.[0] ?? "")).toBe(engine.nowMs + 10 * dayMs);
  shorten({ retentionMs: 5000 });
  engine.nowMs += 1000;
  expire(engine, "owned");
  expire(engine, "retain");
  expect(engine.deadlines().map(([key]) => dueOf(key) - engine.nowMs)).toEqual([4000, 5000]);
  engine.nowMs += 5000;
  expire(engine, "retain");
  expire(engine, "owned");
  expect(engine.census()).toEqual({});
});
