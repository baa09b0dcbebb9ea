/**
 * Requests that wait: repeated, replaced, served, withdrawn, and after a restart.
 */
import { describe, expect, test } from "vitest";
import type { Command } from "../../select/command.ts";
import { TestEngine, now, poll, put, receive, recv, ref, send } from "./engine-fixture.ts";

describe("plain requests", () => {
  test("a repetition waits together with the first one, and both are served", () => {
    const engine = new TestEngine();
    expect(engine.respond(receive(ref(1), "r"))).toEqual({ kind: "parked" });
    expect(engine.run(receive(ref(2), "r")).outcome).toEqual({ ok: true, answer: { kind: "parked" }, repeated: true });
    const [effect] = engine.effects(send());
    expect(effect).toMatchObject({ kind: "answered", holders: [ref(1), ref(2)] });
    expect(engine.respond(receive(ref(3), "r"))).toMatchObject({ kind: "result", result: { ok: true, op: "recv" } });
    expect(engine.census()).toEqual({ r: 1, t: 1 });
  });

  test("it ends with the last request that waits for it, and is forgotten", () => {
    const engine = new TestEngine();
    engine.run(receive(ref(1), "r"));
    engine.run(receive(ref(2), "r"));
    engine.run({ kind: "withdraw", refs: [ref(1)] });
    expect(engine.census()).toEqual({ s: 1, c: 1, q: 1, r: 1 });
    engine.run({ kind: "withdraw", refs: [ref(1), ref(2), ref(77)] });
    expect(engine.census()).toEqual({});
  });

  test("when the time of one is up, all of them are served", () => {
    const engine = new TestEngine();
    engine.run(receive(ref(1), "r"));
    engine.run(receive(ref(2), "r"));
    expect(engine.effects({ kind: "withdraw", refs: [ref(2)], waited: true })).toEqual([
      { kind: "withdrawn", holders: [ref(1)] },
    ]);
    expect(engine.census()).toEqual({});
    expect(engine.respond(receive(ref(3), "r"))).toEqual({ kind: "parked" });
  });

  test("if an entry comes twice, the second one replaces the first", () => {
    const engine = new TestEngine();
    engine.run(receive(ref(1)));
    engine.run(receive(ref(1)));
    expect(engine.census()).toEqual({ s: 1, c: 1, w: 1, q: 1 });
    engine.run(poll(ref(2)));
    engine.run(poll(ref(2)));
    expect(engine.machine.demandCount).toBe(1);
  });

  test("a repetition without wait changes nothing for the first one", () => {
    const engine = new TestEngine();
    engine.run(receive(ref(1), "r"));
    const { kind, route, cases, choice } = receive(ref(2)) as Extract<Command, { kind: "select" }>;
    expect(engine.refusal({ kind, route, cases, choice, requestId: "r" }).code).toBe("not_ready");
    expect(engine.effects(send())).toHaveLength(1);
  });

  test("`forget` ends the requests from earlier epochs of a node", () => {
    const engine = new TestEngine();
    engine.run(receive(ref(1, 1)));
    engine.run(poll(ref(2, 2)));
    engine.run(receive(ref(3, 3)));
    engine.run({ kind: "forget", node: "other", epoch: 9 });
    expect(engine.view.entries("q\0")).toHaveLength(3);
    engine.restart();
    engine.run({ kind: "forget", node: "n", epoch: 3 });
    expect(engine.census()).toEqual({ s: 1, c: 1, w: 1, q: 1 });
    expect(engine.effects(send())).toMatchObject([{ holders: [ref(3, 3)] }]);
  });
});

describe("demands", () => {
  test("a poll gets all states that become pending in one entry, up to `max`", () => {
    const engine = new TestEngine();
    for (const id of ["a", "b", "c"]) engine.run(put(id, [recv("go")]));
    engine.run(poll(ref(1)));
    const effects = engine.effects({ kind: "close", chan: "go" });
    expect(effects).toMatchObject([{ kind: "granted", deliveries: [{ state: { id: "a" } }, { state: { id: "b" } }] }]);
    expect(engine.machine.pendingCount).toBe(1);
    expect(engine.machine.demandCount).toBe(0);
  });

  test("the oldest poll with a matching prefix is served", () => {
    const engine = new TestEngine();
    engine.run(poll(ref(1), "b"));
    engine.run(poll(ref(2), "a"));
    engine.run(poll(ref(3), ""));
    engine.run(poll(ref(4), "abc"));
    const served = (id: string) =>
      engine.effects(put(id, [now()])).map((e) => e.kind === "granted" && e.demand.holders);
    expect(served("abcd")).toEqual([[ref(2)]]);
    expect(served("abce")).toEqual([[ref(3)]]);
    expect(served("abcf")).toEqual([[ref(4)]]);
    expect(served("abcg")).toEqual([]);
  });

  test("after a restart pending states go to the right queue", () => {
    const engine = new TestEngine();
    engine.run(put("called", [now()], { callback: { type: 1, uri: "http://x" } }));
    engine.run(put("polled", [now()]));
    engine.restart();
    const response = engine.respond({ ...poll(ref(9)), max: 9, park: false });
    expect(response).toMatchObject({ handOuts: [{ state: { id: "polled" } }] });
    expect(engine.machine.pendingCallbacks).toEqual(["called"]);
  });

  test("PUT ?wait is served when its state is deleted", () => {
    const engine = new TestEngine();
    const wait = { ref: ref(1), leaseMs: 1000 };
    expect(engine.respond(put("a", [recv("c")], { wait, requestId: "r" }))).toMatchObject({ kind: "parked" });
    expect(engine.effects({ kind: "delete", id: "a", force: true })).toMatchObject([
      { kind: "granted", deliveries: [] },
    ]);
    expect(engine.respond(put("a", [recv("c")], { wait, requestId: "r" }))).toMatchObject({ kind: "put", version: 1 });
    expect(engine.census()).toEqual({ r: 1, t: 1 });
  });

  test("PUT ?wait does not wait for a state that is done", () => {
    const engine = new TestEngine();
    const wait = { ref: ref(1), leaseMs: 1000 };
    expect(engine.respond(put("a", [], { wait }))).toMatchObject({ kind: "put", status: "done" });
    expect(engine.machine.demandCount).toBe(0);
  });

  test("PUT ?wait gets a state that is pending at once, before an older poll", () => {
    const engine = new TestEngine();
    engine.run(poll(ref(1)));
    const wait = { ref: ref(2), leaseMs: 1000 };
    const response = engine.respond(put("a", [now()], { wait, requestId: "r" }));
    expect(response).toMatchObject({ kind: "handOuts", put: { version: 1, status: "running" } });
    expect(engine.run(put("a", [], { requestId: "r" })).outcome).toEqual({
      ok: true,
      answer: response,
      repeated: true,
    });
  });

  test("a repeated commit can wait again", () => {
    const engine = new TestEngine();
    engine.run(put("a", [now()]));
    const lock = engine.hand();
    const back = put("a", [recv("c")], { lock });
    const first = engine.respond(back);
    const repeat = engine.run({ ...back, wait: { ref: ref(5), leaseMs: 1000 } });
    expect(repeat.outcome).toEqual({ ok: true, answer: { kind: "parked", put: first }, repeated: true });
    expect(engine.effects(send())).toMatchObject([{ kind: "granted", demand: { holders: [ref(5)] } }]);
  });
});
