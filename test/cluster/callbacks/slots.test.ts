import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { CallbackSlots } from "../../../cluster/callbacks/slots.js";
import { SlctError } from "../../../protocol/errors.js";
import { keys } from "../../../select/keys.js";
import type { Command } from "../../../select/command.js";
import type { StateDelivery } from "../../../select/outcome.js";
import type { State } from "../../../select/types.js";
import { Engine, settled } from "../engine.js";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
});

const create = (id: string): Command => ({
  kind: "put",
  id,
  digest: id,
  callback: { type: 1, uri: "http://127.0.0.1/" },
  selects: [{ id: "1", cases: [{ op: "default" }], choice: "random" }],
});
const forget: Command = { kind: "forget", node: "n1", epoch: Number.MAX_SAFE_INTEGER };

function open(count = 3) {
  const engine = new Engine();
  const taken: StateDelivery[] = [];
  const untaken: StateDelivery[] = [];
  let seq = 0;
  const slots: CallbackSlots = new CallbackSlots({
    for: "callback",
    slots: count,
    leaseMs: 30_000,
    submit: engine.submit,
    newRef: () => ({ node: "n1", epoch: 1, seq: ++seq }),
    take: (deliveries) => taken.push(...deliveries),
  });
  engine.listen(({ effects }, { index, command }) => {
    for (const effect of effects) {
      const ref = effect.kind === "granted" ? effect.demand.holders[0] : undefined;
      if (effect.kind !== "granted" || ref === undefined) continue;
      if (!slots.onGranted(effect.demand, ref, effect.deliveries)) untaken.push(...effect.deliveries);
    }
    if (command.kind === "forget") slots.onForgotten(index);
  });
  /** Creates ten states, and tells how many of them this node gets. */
  const probe = async (prefix: string) => {
    const before = taken.length;
    for (let n = 0; n < 10; n++) await engine.submit(create(`${prefix}${n}`));
    await settled();
    return taken.length - before;
  };
  return { engine, slots, taken, untaken, probe };
}

it("takes as many states as it has slots, and more when slots become free", async () => {
  const { engine, slots, taken, probe } = open();
  slots.poll();
  await settled();
  expect(await probe("a")).toBe(3);
  slots.freed(2);
  await settled();
  expect(taken).toHaveLength(5);
  slots.freed(3);
  await settled();
  expect(taken).toHaveLength(8);
  expect(engine.machine.demandCount).toBe(0);
});

it("takes pending states at once, and none without slots", async () => {
  const { engine, slots, taken } = open(2);
  for (const id of ["a", "b", "c"]) await engine.submit(create(id));
  slots.poll();
  await settled();
  expect(taken.map(({ state }) => state.id)).toEqual(["a", "b"]);
  const off = open(0);
  off.slots.poll();
  await settled();
  expect(off.engine.commands).toEqual([]);
});

describe("no slot is lost", () => {
  it("when a poll is refused", async () => {
    const { engine, slots, probe } = open();
    engine.outage = new SlctError("no_leader", "gone");
    slots.poll();
    await vi.advanceTimersByTimeAsync(3000);
    engine.outage = undefined;
    await vi.advanceTimersByTimeAsync(1000);
    expect(await probe("a")).toBe(3);
  });

  it("when it is unknown whether a poll is parked", async () => {
    const { engine, slots, taken, probe } = open();
    engine.instant = false;
    slots.poll();
    const applied = engine.queue[0]?.command;
    engine.lose("timeout");
    await settled();
    engine.instant = true;
    if (applied) await engine.submit(applied);
    await engine.submit(create("early"));
    expect(taken).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(1000);
    expect(await probe("a")).toBe(2);
    expect(engine.machine.demandCount).toBe(0);
  });

  it("when the polls of the node end while a call runs", async () => {
    const { engine, slots, taken, probe } = open();
    slots.poll();
    await settled();
    await engine.submit(create("early"));
    await engine.submit(forget);
    await settled();
    expect(await probe("a")).toBe(2);
    slots.freed(3);
    await settled();
    expect(taken).toHaveLength(6);
  });

  it.each(["before", "after"])("when `forget` is applied in one batch with the poll, %s it", async (when) => {
    const { engine, slots, untaken, probe } = open();
    engine.instant = false;
    if (when === "before") void engine.submit(forget);
    slots.poll();
    if (when === "after") void engine.submit(forget);
    engine.instant = true;
    engine.commit();
    await settled();
    expect(engine.machine.demandCount).toBe(1);
    expect(await probe("a")).toBe(3);
    expect(untaken).toEqual([]);
  });
});

it("after stop() it takes no state, and its polls are withdrawn", async () => {
  const { engine, slots, taken, untaken } = open();
  slots.poll();
  await settled();
  engine.instant = false;
  slots.stop();
  void engine.submit(create("late"));
  engine.queue.reverse();
  engine.commit();
  await settled();
  expect(taken).toEqual([]);
  expect(untaken.map(({ state }) => state.id)).toEqual(["late"]);
  expect(engine.machine.demandCount).toBe(0);
  expect((engine.get(keys.state("late")) as State).status).toBe("running");
});
