import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { SlctError } from "../../../protocol/errors.ts";
import { keys } from "../../../select/keys.ts";
import type { Command } from "../../../select/command.ts";
import type { Committed, Waitable } from "../../../cluster/node.ts";
import type { Ref, State } from "../../../select/types.ts";
import { Engine, settled } from "../engine.ts";
import { create, createAndWait, openWaits, poll, select } from "./parked.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
});

const statusOf = (engine: Engine, id: string) => (engine.get(keys.state(id)) as State).status;
const kindOf = (promise: Promise<Committed>) =>
  promise.then(
    ({ outcome }) => (outcome.ok ? outcome.answer.kind : outcome.code),
    (error: unknown) => (error as SlctError).code,
  );
const never = new AbortController().signal;

describe("a wait", () => {
  it("is served at once when its first entry has a result", async () => {
    const { engine, waits } = openWaits();
    await engine.submit(create("a"));
    const response = await waits.submit(poll, { waitMs: 1000, signal: never });
    expect(response).toMatchObject({ outcome: { answer: { kind: "handOuts" } } });
    expect(waits.count).toBe(0);
  });

  it("gets a later result without a second entry", async () => {
    const { engine, waits, time } = openWaits();
    const response = waits.submit(poll, { waitMs: 1000, signal: never });
    await engine.submit(create("a"));
    expect(await response).toMatchObject({ index: 3, outcome: { answer: { handOuts: [{ state: { id: "a" } }] } } });
    expect(engine.commands).toHaveLength(2);
    expect(time.pending()).toBe(0);
  });

  it("gets a result that arrives before it knows that it is parked", async () => {
    const { engine, waits } = openWaits();
    engine.instant = false;
    const response = waits.submit(poll, { waitMs: 1000, signal: never });
    void engine.submit(create("a"));
    engine.commit();
    expect(await kindOf(response)).toBe("handOuts");
  });

  it("does not return a state whose lease is over because this process was stopped", async () => {
    const { engine, waits } = openWaits();
    const parked = waits.submit(poll, { waitMs: 60_000, signal: never });
    await settled();
    const created = engine.submit(create("a"));
    engine.nowMs += 30_000;
    await created;
    expect(await parked).toMatchObject({ outcome: { answer: { kind: "parked" } } });
    await engine.submit(create("b"));
    engine.instant = false;
    const late = waits.submit(poll, { waitMs: 60_000, signal: never });
    engine.commit();
    engine.nowMs += 30_000;
    expect(await late).toMatchObject({ outcome: { answer: { kind: "handOuts", handOuts: [] } } });
  });

  it("is withdrawn when its time is over", async () => {
    const { engine, waits } = openWaits();
    const response = waits.submit(poll, { waitMs: 1000, signal: never });
    await vi.advanceTimersByTimeAsync(999);
    expect(engine.machine.demandCount).toBe(1);
    await vi.advanceTimersByTimeAsync(1);
    expect(await kindOf(response)).toBe("parked");
    expect(engine.machine.demandCount).toBe(0);
  });

  it("gets a result that arrives while it is being withdrawn", async () => {
    const { engine, waits } = openWaits();
    const response = waits.submit(poll, { waitMs: 1000, signal: never });
    await settled();
    engine.instant = false;
    void engine.submit(create("a"));
    await vi.advanceTimersByTimeAsync(1000);
    engine.commit();
    expect(await kindOf(response)).toBe("handOuts");
    expect(statusOf(engine, "a")).toBe("running");
  });

  it.each([
    ["poll", poll, "parked"],
    ["recv", (ref: Ref) => select("recv", ref), "timeout"],
  ] as const)("of kind %s that cannot be withdrawn is withdrawn later", async (_, build, end) => {
    const { engine, waits, time } = openWaits();
    const response = kindOf(waits.submit<Waitable>(build, { waitMs: 1000, signal: never }));
    await settled();
    engine.outage = new SlctError("no_leader", "gone");
    await vi.advanceTimersByTimeAsync(1000);
    expect(await response).toBe(end);
    await vi.advanceTimersByTimeAsync(2000);
    engine.outage = undefined;
    await vi.advanceTimersByTimeAsync(500);
    expect(engine.commands.filter(({ kind }) => kind === "withdraw")).toHaveLength(1);
    expect(engine.machine.demandCount).toBe(0);
    expect(time.pending()).toBe(0);
  });

  it("gets a value that arrives before its withdrawal fails", async () => {
    const { engine, waits } = openWaits();
    const response = waits.submit((ref) => select("recv", ref), { waitMs: 1000, signal: never });
    await settled();
    engine.instant = false;
    await vi.advanceTimersByTimeAsync(1000);
    engine.instant = true;
    expect((await engine.submit(select("send"))).outcome.ok).toBe(true);
    engine.lose("timeout");
    expect(await kindOf(response)).toBe("result");
  });

  it("releases a state that arrives after its end", async () => {
    const { engine, waits } = openWaits();
    const response = kindOf(waits.submit(poll, { waitMs: 1000, signal: never }));
    await settled();
    engine.outage = new SlctError("timeout", "slow");
    await vi.advanceTimersByTimeAsync(1000);
    expect(await response).toBe("parked");
    engine.outage = undefined;
    await engine.submit(create("a"));
    await settled();
    expect(statusOf(engine, "a")).toBe("pending");
    expect((engine.get(keys.state("a")) as State).attempt).toBe(0);
  });
});

it("waits with the same Request-Id get the same result", async () => {
  const { engine, waits } = openWaits();
  const recv = (ref: Ref) => select("recv", ref, "r");
  const responses = [1, 2].map(() => kindOf(waits.submit(recv, { waitMs: 1000, signal: never })));
  await settled();
  await engine.submit(select("send"));
  expect(await Promise.all(responses)).toEqual(["result", "result"]);
  expect(engine.get(keys.chan("c"))).toBeUndefined();
});

describe("a client that goes away", () => {
  it.each(["before", "while"])("%s it is parked leaves nothing", async (when) => {
    const { engine, waits, time } = openWaits();
    const gone = new AbortController();
    engine.instant = false;
    const response = kindOf(waits.submit(poll, { waitMs: 1000, signal: gone.signal }));
    if (when === "before") gone.abort();
    engine.commit();
    await settled();
    if (when === "while") gone.abort();
    await settled();
    engine.commit();
    expect(await response).toBe("parked");
    expect([engine.machine.demandCount, time.pending()]).toEqual([0, 0]);
  });

  it.each(["at once", "later"])("N18 releases what it was delivered %s", async (when) => {
    const { engine, waits } = openWaits();
    const gone = new AbortController();
    engine.instant = false;
    if (when === "at once") void engine.submit(create("a"));
    const response = waits.submit(poll, { waitMs: 1000, signal: gone.signal });
    if (when === "later") void engine.submit(create("a"));
    gone.abort();
    engine.instant = true;
    engine.commit();
    await response;
    await settled();
    expect(statusOf(engine, "a")).toBe("pending");
  });

  it("does not take a state from another client that sent the same request", async () => {
    const { engine, waits } = openWaits();
    const gone = new AbortController();
    const put = (ref: Ref) => ({ ...createAndWait("a", ref), requestId: "r" });
    const first = kindOf(waits.submit(put, { waitMs: 1000, signal: gone.signal }));
    await settled();
    const second = kindOf(waits.submit(put, { waitMs: 1000, signal: never }));
    await settled();
    engine.instant = false;
    gone.abort();
    engine.instant = true;
    await engine.submit(select("send"));
    engine.commit();
    expect([await first, await second]).toContain("handOuts");
    await settled();
    expect(statusOf(engine, "a")).toBe("running");
  });
});

describe("refusals", () => {
  it.each(["no_leader", "overloaded"] as const)("with %s leave nothing to withdraw", async (code) => {
    const { engine, waits } = openWaits();
    engine.outage = new SlctError(code, "refused");
    expect(await kindOf(waits.submit(poll, { waitMs: 1000, signal: never }))).toBe(code);
    expect(waits.count).toBe(0);
    engine.outage = undefined;
    await vi.advanceTimersByTimeAsync(5000);
    expect(engine.commands).toEqual([]);
  });

  it("with timeout cause a withdrawal, as the request may be parked", async () => {
    const { engine, waits } = openWaits();
    engine.outage = new SlctError("timeout", "slow");
    expect(await kindOf(waits.submit(poll, { waitMs: 1000, signal: never }))).toBe("timeout");
    engine.outage = undefined;
    await vi.advanceTimersByTimeAsync(500);
    expect(engine.commands).toMatchObject([{ kind: "withdraw", refs: [{ node: "n1", epoch: 1, seq: 1 }] }]);
  });

  it("by the engine have the index of the entry", async () => {
    const { engine, waits } = openWaits();
    await engine.submit(create("a"));
    const put = waits.submit((ref) => createAndWait("a", ref), { waitMs: 10, signal: never });
    expect(await put).toMatchObject({ index: 3, outcome: { code: "lock_error" } });
  });

  it("above the limit leave the log alone", async () => {
    const { engine, waits } = openWaits(new Engine(), { waitsMax: 1 });
    const first = kindOf(waits.submit(poll, { waitMs: 1000, signal: never }));
    expect(await kindOf(waits.submit(poll, { waitMs: 1000, signal: never }))).toBe("overloaded");
    waits.close();
    expect(await first).toBe("parked");
    expect(engine.commands.map(({ kind }) => kind)).toEqual(["demand", "withdraw"]);
  });

  it("above the limit do not affect requests that do not wait", async () => {
    const { waits } = openWaits(new Engine(), { waitsMax: 0 });
    const found = waits.submit((ref) => ({ ...poll(ref), park: false }), { waitMs: 0, signal: never });
    expect(await kindOf(found)).toBe("handOuts");
  });
});

describe("a node that was forgotten", () => {
  const forget: Command = { kind: "forget", node: "n1", epoch: Number.MAX_SAFE_INTEGER };

  it("ends its waits without another entry", async () => {
    const { engine, waits } = openWaits();
    const response = kindOf(waits.submit(poll, { waitMs: 1000, signal: never }));
    await settled();
    await engine.submit(forget);
    expect(await response).toBe("parked");
    expect(engine.commands.map(({ kind }) => kind)).toEqual(["demand", "forget"]);
  });

  it("ends a wait whose entry came after the removal of the node", async () => {
    const { engine, waits } = openWaits();
    engine.instant = false;
    const response = kindOf(waits.submit(poll, { waitMs: 1000, signal: never }));
    engine.commit();
    waits.onForgotten(engine.index);
    expect(await response).toBe("parked");
    expect(engine.commands.map(({ kind }) => kind)).toEqual(["demand"]);
  });

  it.each([true, false])("keeps only waits that were parked after that entry: %s", async (behind) => {
    const { engine, waits } = openWaits();
    engine.instant = false;
    if (behind) void engine.submit(forget);
    const response = waits.submit((ref) => select("recv", ref), { waitMs: 1000, signal: never });
    if (!behind) void engine.submit(forget);
    engine.commit();
    await settled();
    engine.instant = true;
    const sent = await engine.submit(select("send"));
    expect(sent.outcome.ok).toBe(behind);
    expect(await kindOf(response)).toBe(behind ? "result" : "parked");
  });
});

describe("deliveries to an earlier run of the node", () => {
  it.each([
    ["stay if they are replayed, because they may have been delivered", 100, "running"],
    ["are released if they are new", 0, "pending"],
  ])("%s", async (_, replayedTo, status) => {
    const engine = new Engine();
    await engine.submit(poll({ node: "n1", epoch: 1, seq: 1 }));
    openWaits(engine, { epoch: 2, replayedTo });
    await engine.submit(create("a"));
    await settled();
    expect(statusOf(engine, "a")).toBe(status);
  });
});

it("closing ends all present and future waits", async () => {
  const { engine, waits, time } = openWaits();
  const first = kindOf(waits.submit(poll, { waitMs: 60_000, signal: never }));
  await settled();
  waits.close();
  const second = kindOf(waits.submit(poll, { waitMs: 60_000, signal: never }));
  await vi.advanceTimersByTimeAsync(0);
  expect([await first, await second]).toEqual(["parked", "parked"]);
  expect([waits.count, engine.machine.demandCount, time.pending()]).toEqual([0, 0, 0]);
});
