/**
 * An entry that asks for much is applied in steps of a limited number of records. Nobody sees anything of it before the
 * last one.
 */
import { expect, test } from "vitest";
import type { Command } from "../../select/command.ts";
import type { SelectSpec } from "../../select/types.ts";
import { now, put, settings, TestEngine } from "./engine-fixture.ts";

const many = 1000;
const cases = 15;
/** Of a step: about 500 for its parts, and the last part as a whole. */
const recordsMax = 600;

const list = <T>(count: number, item: (n: number) => T): T[] => Array.from({ length: count }, (_, n) => item(n));
const selects = (chan: (select: number, at: number) => string): SelectSpec[] =>
  list(many, (n) => ({
    ...{ id: `${n}`, choice: "random" },
    cases: list(cases, (at) => ({ op: "recv", chan: chan(n, at) })),
  }));
const apart = selects((n, at) => `${n}-${at}`);
const together = selects(() => "one");
const spawn = list(many, (n) => ({ id: `child-${n}`, selects: [n % 2 === 0 ? now() : (apart[n] ?? now())] }));

function open(before: readonly Command[] = []): TestEngine {
  const engine = new TestEngine();
  engine.run({ kind: "configure", seed: new Uint8Array(16), settings: { ...settings, selectsMax: many } });
  for (const command of before) engine.respond(command);
  return engine;
}

const remove: Command = { kind: "delete", id: "a", force: true };
const lock: Command = { kind: "lock", id: "a", forMs: 1000 };

test.each<[string, Command, (readonly Command[])?]>([
  ["a state with many selects", put("a", apart)],
  ["many who wait on one channel", put("a", together)],
  ["many states", put("a", [], { spawn })],
  ["removing a state with many selects", remove, [put("a", apart)]],
  ["removing one that waits on one channel", remove, [put("a", together)]],
])("%s", (_, command, before) => {
  const [whole, stepped] = [open(before), open(before)];
  const expected = whole.run(command);
  const { view } = stepped;
  const records = view.entries();
  view.writes = 0;
  const steps = stepped.machine.steps({ index: ++stepped.index, nowMs: stepped.nowMs, command });
  let count = 1;
  view.reads = 0;
  for (let step = steps.next(); ; step = steps.next()) {
    expect(view.reads).toBeLessThanOrEqual(recordsMax);
    if (step.done === true) {
      expect(step.value).toEqual(expected);
      break;
    }
    expect(view.writes).toBe(0);
    view.reads = 0;
    count++;
  }
  expect(count).toBeGreaterThan(4);
  expect(records).not.toEqual(view.entries());
  expect(view.entries()).toEqual(whole.view.entries());
});

test("a commit that cancels many selects", () => {
  const engine = open([put("a", apart)]);
  const response = engine.respond(lock);
  const token = response.kind === "handOuts" ? response.handOuts[0]?.state.lock?.token : undefined;
  const command = put("a", [], { lock: token ?? "", cancel: apart.map(({ id }) => id) });
  const steps = [...engine.machine.steps({ index: ++engine.index, nowMs: engine.nowMs, command })];
  expect(steps.length).toBeGreaterThan(10);
  expect(engine.census()).toEqual({ s: 1, t: 1 });
});

test("an ordinary entry takes one step", () => {
  const engine = open();
  const command = put("a", apart.slice(0, 3));
  expect([...engine.machine.steps({ index: ++engine.index, nowMs: engine.nowMs, command })]).toEqual([]);
});
