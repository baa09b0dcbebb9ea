import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Sign } from "../../../cluster/callbacks/sign.ts";
import { systemTime } from "../../../cluster/environment.ts";
import { SlctError } from "../../../protocol/errors.ts";
import type { Command } from "../../../select/command.ts";
import { Engine, settled } from "../engine.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
});

const forget: Command = { kind: "forget", node: "n1", epoch: Number.MAX_SAFE_INTEGER };

function open() {
  const engine = new Engine();
  let seq = 0;
  const newRef = () => ({ node: "n1", epoch: 1, seq: ++seq });
  const sign = new Sign({ leaseMs: () => 30_000, submit: engine.submit, newRef, time: systemTime });
  engine.listen((_, { index, command }) => {
    if (command.kind === "forget") sign.onForgotten(index);
  });
  const parked = () => [engine.machine.callers, engine.machine.demandCount];
  return { engine, sign, parked };
}

describe("the node has exactly one sign in the log", () => {
  const one = [["n1"], 1];

  it("after its poll was refused", async () => {
    const { engine, sign, parked } = open();
    engine.outage = new SlctError("no_leader", "gone");
    sign.start();
    await vi.advanceTimersByTimeAsync(3000);
    engine.outage = undefined;
    await vi.advanceTimersByTimeAsync(1000);
    expect(parked()).toEqual(one);
  });

  it("after its poll was parked without a response", async () => {
    const { engine, sign, parked } = open();
    engine.instant = false;
    sign.start();
    const poll = engine.queue[0]?.command as Command;
    engine.lose("timeout");
    engine.instant = true;
    await engine.submit(poll);
    await vi.advanceTimersByTimeAsync(1000);
    expect(parked()).toEqual(one);
  });

  it("after the leader has ended its waits", async () => {
    const { engine, sign, parked } = open();
    sign.start();
    await settled();
    await engine.submit(forget);
    await settled();
    expect(parked()).toEqual(one);
  });

  it.each(["before", "after"])("when `forget` is applied in one batch with the poll, %s it", async (when) => {
    const { engine, sign, parked } = open();
    engine.instant = false;
    if (when === "before") void engine.submit(forget);
    sign.start();
    if (when === "after") void engine.submit(forget);
    engine.instant = true;
    engine.commit();
    await settled();
    expect(parked()).toEqual(one);
  });
});

it.each(["before", "after"])("a stop withdraws the sign, even if it is applied %s the poll", async (when) => {
  const { engine, sign, parked } = open();
  engine.instant = false;
  sign.start();
  sign.stop();
  if (when === "before") engine.queue.reverse();
  engine.instant = true;
  engine.commit();
  await settled();
  expect(parked()).toEqual([[], 0]);
});
