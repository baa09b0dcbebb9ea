/**
 * The stored form of waiters, which existing stores have and which cannot change: a waiter that has always been alone is
 * part of the record of its channel, others have records of their own.
 */
import { describe, expect, test } from "vitest";
import { waitersIn } from "../../select/channels/chan.ts";
import { keys } from "../../select/keys.ts";
import type { CaseSpec, Chan, Waiter } from "../../select/types.ts";
import { TestEngine, put } from "./engine-fixture.ts";

type Side = Waiter["side"];
const sides: readonly Side[] = ["recv", "send"];
const one = (side: Side): CaseSpec =>
  side === "recv" ? { op: "recv", chan: "c" } : { op: "send", chan: "c", data: new Uint8Array(Buffer.from("1")) };
const select = (...cases: CaseSpec[]) => ({ id: "1", digest: "1", choice: "random" as const, cases });

function wait(engine: TestEngine, side: Side, ...ids: string[]): void {
  for (const id of ids) engine.respond(put(id, [select(one(side))]));
}

/** The states in the queue, and how many records their waiters have. */
function queue({ view }: TestEngine, side: Side): { readonly ids: readonly string[]; readonly records: number } {
  const chan = view.get(keys.chan("c")) as Chan | undefined;
  const waiters = chan === undefined ? [] : [...waitersIn(chan, side, (key) => view.get(key))];
  for (const waiter of waiters) expect(waiter).toMatchObject({ chan: "c", side, select: "1", case: 0 });
  return { ids: waiters.map(({ state }) => state), records: view.entries("w\0").length };
}

const drop = (engine: TestEngine, id: string) => engine.respond({ kind: "delete", id, force: true });

describe.each(sides)("%s", (side) => {
  const other = side === "recv" ? "send" : "recv";

  test("a single waiter has no record", () => {
    const engine = new TestEngine();
    wait(engine, side, "a");
    expect(queue(engine, side)).toEqual({ ids: ["a"], records: 0 });
    wait(engine, other, "b");
    expect(queue(engine, side)).toEqual({ ids: [], records: 0 });
    expect(engine.census()).toMatchObject({ s: 2, p: 2 });
  });

  test("with the second waiter both get records, and keep them until they leave", () => {
    const engine = new TestEngine();
    wait(engine, side, "a", "b", "c");
    expect(queue(engine, side)).toEqual({ ids: ["a", "b", "c"], records: 3 });
    drop(engine, "b");
    expect(queue(engine, side)).toEqual({ ids: ["a", "c"], records: 2 });
    wait(engine, other, "x");
    expect(queue(engine, side)).toEqual({ ids: ["c"], records: 1 });
    wait(engine, side, "d");
    expect(queue(engine, side)).toEqual({ ids: ["c", "d"], records: 2 });
    for (const id of ["d", "c"]) drop(engine, id);
    expect(queue(engine, side)).toEqual({ ids: [], records: 0 });
    wait(engine, side, "e");
    expect(queue(engine, side)).toEqual({ ids: ["e"], records: 0 });
  });

  test("a single waiter that leaves leaves no record", () => {
    const engine = new TestEngine();
    wait(engine, side, "a");
    drop(engine, "a");
    expect(engine.census()).toEqual({});
  });

  test("a close resolves a single waiter", () => {
    const engine = new TestEngine();
    wait(engine, side, "a");
    engine.respond({ kind: "close", chan: "c" });
    expect(queue(engine, side)).toEqual({ ids: [], records: 0 });
    expect(engine.census()).toMatchObject({ s: 1, c: 1, p: 1 });
  });

  test("older stores have a record for a single waiter, too", () => {
    const engine = new TestEngine();
    wait(engine, side, "a");
    const { sendq, recvq, ...chan } = engine.view.get(keys.chan("c")) as Chan;
    const { head = "", sole } = side === "send" ? sendq : recvq;
    engine.view.put(head, { ...sole, chan: "c", side });
    const alone = { head, tail: head, count: 1 };
    engine.view.put(keys.chan("c"), {
      ...chan,
      sendq: side === "send" ? alone : sendq,
      recvq: side === "recv" ? alone : recvq,
    });
    wait(engine, side, "b");
    expect(queue(engine, side)).toEqual({ ids: ["a", "b"], records: 2 });
    wait(engine, other, "x", "y");
    expect(queue(engine, side)).toEqual({ ids: [], records: 0 });
    expect(engine.census()).toMatchObject({ s: 4, p: 4 });
  });
});

test("two cases of one select in one queue have records, and leave together", () => {
  const engine = new TestEngine();
  engine.respond(put("a", [select(one("recv"), one("recv"))]));
  expect(engine.view.entries("w\0")).toHaveLength(2);
  wait(engine, "send", "x");
  expect(engine.census()).toMatchObject({ s: 2, p: 2 });
  expect(engine.view.entries("w\0")).toHaveLength(0);
});
