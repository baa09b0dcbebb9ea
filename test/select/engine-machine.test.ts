/**
 * What the transcripts do not show: the first commands, fencing of all commands with a lock, the cost of an entry, and
 * commands that make no sense.
 */
import { describe, expect, test } from "vitest";
import { keys } from "../../select/keys.ts";
import { Machine } from "../../select/machine.ts";
import type { Command } from "../../select/command.ts";
import type { SelectSpec } from "../../select/types.ts";
import { TestEngine, now, poll, put, recv, ref, send, settings } from "./engine-fixture.ts";
import { MapView } from "../../select/view.ts";

test("before the first `configure` everything is refused, and nothing is written", () => {
  const view = new MapView();
  const { outcome } = new Machine(view).apply({ index: 1, nowMs: 5, command: put("a", []) });
  expect(outcome).toMatchObject({ ok: false, code: "no_leader" });
  expect(view.size).toBe(0);
});

test("a later `configure` keeps the seed, and a refusal changes only log time", () => {
  const engine = new TestEngine();
  engine.run({ kind: "configure", seed: Uint8Array.of(1), settings: { ...settings, attemptsMax: 7 } });
  const before = engine.view.entries();
  engine.nowMs += 10;
  expect(engine.refusal({ kind: "delete", id: "nobody" }).code).toBe("not_found");
  const meta = engine.view.get(keys.meta);
  expect(meta).toMatchObject({ seed: new Uint8Array(16), nowMs: engine.nowMs, settings: { attemptsMax: 7 } });
  expect(engine.view.entries()).toEqual(before.map(([key]) => [key, meta]));
});

describe("locks", () => {
  test.each(["put", "patch", "unlock", "lock", "delete", "callbackFailed"] as const)(
    "%s needs the current lock",
    (kind) => {
      const engine = new TestEngine();
      engine.run(put("a", [now()]));
      const token = engine.hand();
      const command = (lock: string): Command => {
        const common = { id: "a", lock, digest: "other", forMs: 1000, delayMs: 0, error: "", pause: false };
        return { ...common, selects: [], kind };
      };
      const reason = (lock: string) => engine.refusal(command(lock)).details?.reason;
      expect(reason("nonsense")).toBe("stale");
      engine.nowMs += 5001;
      expect(reason(token)).toBe("expired");
      const leases = engine.deadlines().filter(([, d]) => (d as { kind: string }).kind === "lease");
      engine.run({ kind: "expire", keys: leases.map(([key]) => key) });
      expect(reason(token)).toBe("expired");
      const next = engine.hand();
      expect(reason(token)).toBe("stale");
      expect(engine.run(command(next)).outcome.ok).toBe(true);
    },
  );

  test("a heartbeat extends the lease and keeps the version", () => {
    const engine = new TestEngine();
    engine.run(put("a", [now()]));
    const lock = engine.hand();
    const old = engine.deadlines().map(([key]) => key);
    engine.nowMs += 4000;
    const details = new TextEncoder().encode('"half"');
    expect(engine.respond({ kind: "lock", id: "a", lock, forMs: 5000, details })).toMatchObject({
      untilMs: engine.nowMs + 5000,
    });
    engine.nowMs += 2000;
    engine.run({ kind: "expire", keys: old });
    expect(engine.view.get(keys.state("a"))).toMatchObject({ status: "running", version: 2, lock: { details } });
    engine.run({ kind: "unlock", id: "a", lock, delayMs: 0 });
    expect(engine.view.get(keys.state("a"))).toMatchObject({ attempt: 0, lastDetails: details });
  });
});

test("the number of selects of a state is limited, including those that stay", () => {
  const engine = new TestEngine();
  const four = ["1", "2", "3", "4"].map((id) => recv("c", id));
  expect(engine.refusal(put("a", four)).code).toBe("too_many");
  expect(engine.refusal(put("a", [], { spawn: [{ id: "b", selects: four }] })).code).toBe("too_many");
  engine.run(put("a", [now("0"), recv("c", "1"), recv("c", "2")]));
  const lock = engine.hand();
  const patch = { kind: "patch", id: "a", lock, digest: "" } as const;
  expect(engine.refusal({ ...patch, add: [recv("d", "3"), recv("d", "4")] }).code).toBe("too_many");
  expect(engine.respond({ ...patch, add: [recv("d", "3")] })).toMatchObject({ status: "waiting" });
});

test("an entry reads and writes the same number of records, whether 4 or 3,000 others wait", () => {
  const cost = (others: number) => {
    const engine = new TestEngine();
    const wide = { ...recv("x", "2"), cases: ["x", "y", "z"].map((chan) => ({ op: "recv", chan }) as const) };
    for (let n = 0; n < others; n += 1) engine.run(put(`s${n}`, [recv("c"), wide]));
    for (let n = 0; n < others; n += 1) engine.run(put(`t${n}`, [now()]));
    engine.run(put("a", [recv("c"), wide]));
    const steps: Command[] = [
      put("b", [recv("c"), wide]),
      send(),
      { kind: "delete", id: "a", force: true },
      { kind: "delete", id: "b", force: true },
      poll(ref(1), ""),
    ];
    return steps.map((command) => {
      [engine.view.reads, engine.view.writes] = [0, 0];
      engine.run(command);
      return [command.kind, engine.view.reads, engine.view.writes];
    });
  };
  const few = cost(4);
  expect(cost(3000)).toEqual(few);
  for (const [, reads, writes] of few) expect(Number(reads) + Number(writes)).toBeLessThan(50);
});

test("commands that make no sense are refused or ignored, and never throw", () => {
  const engine = new TestEngine();
  engine.run(put("a", [now()]));
  engine.run({ kind: "expire", keys: [keys.meta, keys.state("a"), "", "t\0", "t\0nonsense", keys.deadline(0, 0)] });
  engine.run({ ...poll(ref(1)), max: Number.NaN, leaseMs: -1 });
  engine.run(put("b", [{ id: "", choice: "random", cases: [] }]));
  const never = { op: "time", form: { kind: "after", afterMs: Number.MAX_VALUE } } as const;
  engine.run(put("c", [{ id: "1", choice: "order", cases: [never, { op: "recv", chan: null }] }]));
  expect(engine.view.get(keys.state("c"))).toMatchObject({
    status: "waiting",
    selects: [{ cases: [{ deadlineMs: Number.MAX_SAFE_INTEGER }, {}] }],
  });
  engine.run({ kind: "delete", id: "c", force: true });
  expect(engine.deadlines().filter(([key]) => key.includes("9007199254740991"))).toEqual([]);
  expect(engine.refusal(put("d", [now("1"), now("1")])).code).toBe("bad_request");
  const twice: SelectSpec = { id: "1", choice: "random", cases: [{ op: "default" }, { op: "default" }] };
  expect(engine.refusal(put("d", [twice])).code).toBe("bad_request");
});
