/**
 * A channel where many wait is closed, or gets a buffer: one entry wakes a limited number of them.
 */
import { expect, test } from "vitest";
import { newestVersion } from "../../protocol/frozen/versions.ts";
import type { Chan, SelectSpec, State } from "../../select/types.ts";
import { releasedMax } from "../../select/select.ts";
import { now, poll, put, recv, ref, send, settings, TestEngine } from "./engine-fixture.ts";

const many = 2 * releasedMax + 50;
const close = { kind: "close", chan: "c" } as const;
const sender = (value: string): SelectSpec => ({
  ...{ id: "1", choice: "random" },
  cases: [{ op: "send", chan: "c", data: Buffer.from(value) }],
});

const statesOf = (engine: TestEngine) => engine.view.entries("s\0").map(([, state]) => state as State);
const resolved = (engine: TestEngine) => statesOf(engine).filter(({ selects }) => selects[0]?.result).length;

/** Applies one entry with the deadlines that are due. @returns what it says about closing */
function expire(engine: TestEngine) {
  const due = engine.view.entries("t\0").filter(([, one]) => (one as { kind: string }).kind === "wake");
  const { effects } = engine.run({ kind: "expire", keys: due.map(([key]) => key) });
  return effects.filter(({ kind }) => kind === "waking");
}

/** What users see of the results. */
const seen = (engine: TestEngine) =>
  statesOf(engine).map(({ status, version, selects }) => {
    const { ok, closed, error, data } = selects[0]?.result ?? {};
    return { status, version, ok, closed, error, data };
  });

test.each([
  ["receivers", () => recv("c")],
  ["senders", (n: number) => sender(`${n}`)],
])("many %s get the same results, in pieces", (_, select) => {
  const [few, after] = [new TestEngine(), new TestEngine()];
  few.respond(put("s0", [select(0)]));
  few.respond(close);
  for (let n = 0; n < many; n++) after.respond(put(`s${n}`, [select(n)]));

  const { effects } = after.run(close);
  expect(effects.filter(({ kind }) => kind === "waking")).toEqual([{ kind: "waking", chan: "c", over: false }]);
  expect(resolved(after)).toBe(releasedMax);
  expect(expire(after)).toEqual([{ kind: "waking", chan: "c", over: false }]);
  expect(resolved(after)).toBe(2 * releasedMax);
  expect(expire(after)).toEqual([{ kind: "waking", chan: "c", over: true }]);
  expect(seen(after)).toEqual(Array.from({ length: many }, () => seen(few)[0]));
  expect(after.census()).toEqual({ ...few.census(), s: many, p: many });
});

test("a restart first gives the old result to all who still wait for it", () => {
  const engine = new TestEngine();
  const chan = "job/result";
  const value = Buffer.from("1");
  for (let n = 0; n < many; n++) engine.respond(put(`s${n}`, [recv(chan)]));
  engine.respond(put("job", [], { own: [chan], close: [{ chan, value }] }));
  expect(resolved(engine)).toBe(releasedMax);
  engine.respond(put("job", [recv("c")], { own: [chan], reopen: [chan], ifEnded: "replace" }));
  expect(seen(engine).filter(({ data }) => data !== undefined)).toHaveLength(many);
  expect(expire(engine)).toEqual([{ kind: "waking", chan, over: true }]);
});

test("a select with many cases counts as many", () => {
  const engine = new TestEngine();
  const cases = Array.from(
    { length: releasedMax / 2 },
    (_, n) => ({ op: "recv", chan: n === 0 ? "c" : `${n}` }) as const,
  );
  for (let n = 0; n < 5; n++) engine.respond(put(`s${n}`, [{ ...recv("c"), cases }]));
  engine.respond(close);
  expect(resolved(engine)).toBe(2);
  expire(engine);
  expect(resolved(engine)).toBe(4);
  expect(expire(engine)).toEqual([{ kind: "waking", chan: "c", over: true }]);
});

test("a few are woken by the entry itself", () => {
  const engine = new TestEngine();
  for (let n = 0; n < releasedMax; n++) engine.respond(put(`s${n}`, [recv("c")]));
  expect(engine.run(close).effects.some(({ kind }) => kind === "waking")).toBe(false);
  expect(resolved(engine)).toBe(releasedMax);
});

test("the response shows a channel where nobody waits", () => {
  const engine = new TestEngine();
  for (let n = 0; n < many; n++) engine.respond(put(`s${n}`, [recv("c")]));
  expect(engine.respond(close)).toMatchObject({ chan: { recvq: { count: 0 }, sendq: { count: 0 }, closed: {} } });
  expect((engine.view.get("c\0c") as Chan).recvq.count).toBe(many - releasedMax);
});

test("for all others the channel is closed at once", () => {
  const engine = new TestEngine();
  engine.respond({ kind: "make", chan: "c", buffer: 1 });
  engine.respond(send());
  for (let n = 0; n < many; n++) engine.respond(put(`s${n}`, [sender(`${n}`)]));
  engine.respond(close);
  expect(engine.refusal(close).code).toBe("closed");
  expect(engine.refusal({ kind: "drop", chan: "c" }).code).toBe("busy");
  // The value in the buffer is still received. Those of senders that wait are not.
  engine.respond(put("first", [recv("c")]));
  engine.respond(put("second", [recv("c")]));
  engine.respond(put("third", [sender("late")]));
  const resultOf = (id: string) => (engine.view.get(`s\0${id}`) as State).selects[0]?.result;
  expect(resultOf("first")).toMatchObject({ ok: true });
  expect(resultOf("second")).toMatchObject({ ok: false, closed: true });
  expect(resultOf("third")).toMatchObject({ ok: false, error: "closed" });
  while (expire(engine).every((one) => one.kind === "waking" && !one.over));
  expect(resolved(engine)).toBe(many + 3);
});

test("several channels closed by one entry share its limit", () => {
  const engine = new TestEngine();
  for (const chan of ["a", "b", "c"])
    for (let n = 0; n < 150; n++) engine.respond(put(`${chan}${n}`, [{ ...recv(chan) }]));
  engine.respond(put("x", [now()], { close: ["a", "b", "c"].map((chan) => ({ chan })) }));
  expect(resolved(engine)).toBe(releasedMax + 1);
  expire(engine);
  expect(resolved(engine)).toBe(2 * releasedMax + 1);
  expect(expire(engine)).toEqual([{ kind: "waking", chan: "c", over: true }]);
  expect(resolved(engine)).toBe(451);
});

test("many senders fill a new buffer in pieces, and nobody overtakes them", () => {
  const engine = new TestEngine();
  for (let n = 0; n < many; n++) engine.respond(put(`s${n}`, [sender(`${n}`)]));
  engine.respond({ kind: "make", chan: "c", buffer: many, keepWaiters: true });
  expect(resolved(engine)).toBe(releasedMax);
  engine.respond(put("late", [sender(`${many}`)]));
  expect(engine.refusal(send()).code).toBe("not_ready");
  engine.respond(put("first", [recv("c")]));
  while (expire(engine).every((one) => one.kind === "waking" && !one.over));
  expect(resolved(engine)).toBe(many + 2);
  const values = engine.view.entries("v\0").map(([, value]) => String((value as { data: Uint8Array }).data));
  expect(values).toEqual(Array.from({ length: many }, (_, n) => `${n + 1}`));
});

test("those who stop waiting meanwhile leave nothing behind", () => {
  const engine = new TestEngine();
  for (let n = 0; n < many; n++) engine.respond(put(`s${n}`, [recv("c")]));
  engine.respond(close);
  for (let n = 0; n < many; n++) engine.respond({ kind: "delete", id: `s${n}`, force: true });
  engine.respond({ kind: "drop", chan: "c" });
  engine.respond(put("new", [recv("c")]));
  expect(expire(engine)).toEqual([{ kind: "waking", chan: "c", over: true }]);
  expect(resolved(engine)).toBe(0);
  expect(engine.respond({ ...poll(ref(1)), park: false })).toEqual({ kind: "handOuts", handOuts: [] });
});

test("the cluster version never falls", () => {
  const engine = new TestEngine();
  engine.run({ kind: "configure", seed: new Uint8Array(16), settings: { ...settings, attemptsMax: 7 } });
  expect(engine.view.get("m")).toMatchObject({ settings: { attemptsMax: 7, version: newestVersion } });
});
