/**
 * States with a callback: how long they are tried, and what users are told.
 */
import { describe, expect, test } from "vitest";
import type { Command } from "../../select/command.ts";
import { keys } from "../../select/keys.ts";
import type { State } from "../../select/types.ts";
import { now, put, recv, settings, TestEngine } from "./engine-fixture.ts";

const callback = { type: 1, uri: "http://x/" } as const;
const dayMs = 86_400_000;

/** What the state says itself. */
interface Own {
  readonly retryMs?: number;
  readonly attemptsMax?: number;
}

/** An engine with the state `a`. */
function open(more: object = {}, { retryMs, ...own }: Own = {}): TestEngine {
  const engine = new TestEngine();
  engine.run({ kind: "configure", seed: new Uint8Array(16), settings: { ...settings, ...more } });
  engine.run(put("a", [now()], { ...own, callback: retryMs === undefined ? callback : { ...callback, retryMs } }));
  return engine;
}

const stateOf = ({ view }: TestEngine) => view.get(keys.state("a")) as State;

/** Delivers the state to a dispatcher. @returns its lock */
function deliver(engine: TestEngine): string {
  engine.run({ kind: "claim", ids: ["a"], leaseMs: 5000 });
  return stateOf(engine).lock?.token ?? "";
}

function expire(engine: TestEngine): void {
  const due = engine.deadlines().map(([key]) => key);
  engine.run({ kind: "expire", keys: due });
}

/** The call fails, and the next one is `delayMs` later. */
function fail(engine: TestEngine, delayMs = 0, pause = false): string[] {
  const lock = deliver(engine);
  const command: Command = { kind: "callbackFailed", id: "a", lock, error: "answered 500", delayMs, pause };
  const { effects } = engine.run(command);
  engine.nowMs += delayMs;
  expire(engine);
  return effects.flatMap((effect) => (effect.kind === "state" ? [effect.type] : []));
}

test("a state that a failure pauses has the event `state.paused`", () => {
  const engine = open();
  expect([fail(engine), fail(engine)]).toEqual([["state.released"], ["state.paused"]]);
  engine.run({ kind: "resume", id: "a" });
  expect(fail(engine, 0, true)).toEqual(["state.paused"]);
});

describe("a callback that fails is tried", () => {
  test.each<[string, object, Own, number]>([
    ["for callbackRetryMs", { attemptsMax: 10, callbackRetryMs: dayMs }, {}, 25],
    ["attemptsMax times, if that is all that is set", { attemptsMax: 3, callbackRetryMs: null }, {}, 3],
    ["as long as the state says", { callbackRetryMs: null }, { retryMs: 5 * 3_600_000, attemptsMax: 0 }, 6],
    ["once, if the state says so", { attemptsMax: 10, callbackRetryMs: dayMs }, { retryMs: 0 }, 1],
    ["as often as the state says", { callbackRetryMs: dayMs }, { attemptsMax: 4 }, 4],
    ["for ever, if the state says so", { callbackRetryMs: dayMs }, { attemptsMax: 0 }, 100],
  ])("%s", (_, more, own, calls) => {
    const engine = open(more, own);
    let made = 0;
    for (; stateOf(engine).status !== "paused" && made < 100; made++) fail(engine, 3_600_000);
    expect(made).toBe(calls);
    const paused = calls < 100 && { reason: "attempts" };
    expect(stateOf(engine)).toMatchObject({ lastError: "answered 500", ...(paused && { paused }) });
  });

  test("the time starts again after a commit and after a resume", () => {
    const engine = open({ callbackRetryMs: dayMs });
    fail(engine, dayMs - 1);
    engine.run(put("a", [now("2")], { lock: deliver(engine), callback }));
    expect(fail(engine, dayMs)).toEqual(["state.released"]);
    expect(fail(engine)).toEqual(["state.paused"]);
    engine.run({ kind: "resume", id: "a" });
    expect(fail(engine)).toEqual(["state.released"]);
  });
});

test("a state that its receiver accepts and does not commit says so, and is called less and less often", () => {
  const engine = open({ callbackRetryMs: dayMs });
  const pauses: number[] = [];
  for (let n = 0; n < 3; n++) {
    deliver(engine);
    engine.nowMs += 5000;
    expire(engine);
    pauses.push((stateOf(engine).delayed?.untilMs ?? 0) - engine.nowMs);
    engine.nowMs += 60_000;
    expire(engine);
  }
  expect(pauses).toEqual([1000, 2000, 4000]);
  expect(stateOf(engine)).toMatchObject({
    lastError: "its worker did not answer before the lease ended",
    lastErrorAtMs: engine.nowMs - 60_000,
  });
});

describe("the callback of a paused state", () => {
  const other = { type: 1, uri: "http://y/" } as const;
  const patch = (more: object = {}): Command => ({ kind: "patch", id: "a", digest: "", callback: other, ...more });
  const paused = () => {
    const engine = open();
    fail(engine, 0, true);
    return engine;
  };

  test("can be corrected without a lock; the state stays paused", () => {
    const engine = paused();
    expect(engine.respond(patch())).toMatchObject({ kind: "put", status: "paused" });
    expect(stateOf(engine)).toMatchObject({ callback: other, lastError: "answered 500", attempt: 1 });
    expect(engine.refusal(patch({ data: Uint8Array.of(0x31) })).code).toBe("lock_error");
    expect(engine.refusal(patch({ ifVersion: 1 })).code).toBe("version_mismatch");
  });

  test("can be corrected when the state is resumed", () => {
    const engine = paused();
    engine.respond({ kind: "resume", id: "a", callback: other });
    expect(stateOf(engine)).toMatchObject({ callback: other, status: "pending" });
    engine.respond({ kind: "resume", id: "a", callback: other });
    expect(engine.refusal({ kind: "resume", id: "a", callback }).code).toBe("busy");
    engine.run({ kind: "pause", id: "a", reason: "requested" });
    engine.respond({ kind: "resume", id: "a", callback: null });
    expect(stateOf(engine).callback).toBeUndefined();
    expect(engine.hand()).not.toBe("");
  });
});

describe("a node that commits the response of a callback", () => {
  const commit = (lock: string, selects = [now("2")]): Command =>
    put("a", selects, { lock, callback, again: { leaseMs: 5000 } });

  test("takes the state again in the same entry, if it is pending", () => {
    const engine = open();
    const response = engine.respond(commit(deliver(engine)));
    const { lock } = stateOf(engine);
    expect(response).toMatchObject({ kind: "handOuts", handOuts: [{ state: { lock, attempt: 1 } }] });
    expect(engine.respond(commit(lock?.token ?? "", [recv("c", "3")]))).toMatchObject({
      kind: "put",
      status: "waiting",
    });
    expect(engine.machine.demandCount).toBe(0);
  });
});
