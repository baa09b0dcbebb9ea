/** In cluster version 1 the log chooses the states, and `Dispatcher.take` queues them. Later versions: claims.test.ts. */
import { afterEach, describe, expect, it } from "vitest";
import { accepted, deliver, lockUntil, openDispatcher, put, sum } from "./dispatcher-fixture.js";
import { cleanUp } from "../cleanup.js";
import { receive } from "./receiver.js";

afterEach(cleanUp);

it("a state keeps its slot until its result is in the log, unless its lease is over", async () => {
  const receiver = await receive((_, response) => response.end("{}"));
  const fixture = openDispatcher({}, () => accepted, { now: () => 1_000_000 });
  const left = (id: string, ms: number) => deliver(id, receiver.url, { lock: lockUntil(id, 1_000_000 + ms) });
  fixture.dispatcher.take([left("over", 0), left("nearly", 100), left("fresh", 59_000)]);
  expect(fixture.freed).toEqual([1]);
  await fixture.until(() => sum(fixture.freed) === 3);
  expect([...fixture.ends].sort()).toEqual(["givenBack", "lost", "put"]);
  expect(fixture.proposed).toEqual([
    { kind: "unlock", id: "nearly", lock: "lock-nearly", delayMs: 0 },
    put("fresh", "{}"),
  ]);
});

describe("a host that does not respond", () => {
  it("gets a quarter of the slots; states that wait for it take none, and other hosts are called", async () => {
    const hung = await receive(() => undefined);
    const alive = await receive((_, response) => response.end("{}"));
    const fixture = openDispatcher({ slots: 8 });
    fixture.dispatcher.take(Array.from({ length: 8 }, (_, n) => deliver(`hung-${n}`, hung.url)));
    expect(fixture.freed).toEqual([6]);
    await hung.until(2);

    fixture.dispatcher.take(Array.from({ length: 6 }, (_, n) => deliver(`alive-${n}`, alive.url)));
    await fixture.until(() => fixture.ends.length === 6);
    expect(new Set(fixture.ends)).toEqual(new Set(["put"]));
    await fixture.until(() => sum(fixture.freed) === 12);
    expect(hung.calls).toHaveLength(2);
  });

  it("gets its calls one after the other, in order", async () => {
    const responses: (() => void)[] = [];
    const slow = await receive((_, response) => responses.push(() => response.end("{}")));
    const fixture = openDispatcher({ slots: 4 });
    fixture.dispatcher.take(Array.from({ length: 4 }, (_, n) => deliver(`s${n}`, slow.url)));
    for (let n = 1; n <= 4; n++) {
      await slow.until(n);
      expect(slow.calls).toHaveLength(n);
      responses.shift()?.();
    }
    await fixture.until(() => fixture.ends.length === 4);
    expect(slow.calls.map(({ body }) => (JSON.parse(body.toString()) as { ID: string }).ID)).toEqual([
      "s0",
      "s1",
      "s2",
      "s3",
    ]);
    await fixture.until(() => sum(fixture.freed) === 4);
  });

  it("has a queue of bounded length; more states are released", async () => {
    const hung = await receive(() => undefined);
    const fixture = openDispatcher({ slots: 1 });
    fixture.dispatcher.take(Array.from({ length: 7 }, (_, n) => deliver(`h${n}`, hung.url)));
    await fixture.until(() => fixture.ends.length === 2);
    expect(fixture.proposed).toEqual([
      { kind: "unlock", id: "h5", lock: "lock-h5", delayMs: 6250 },
      { kind: "unlock", id: "h6", lock: "lock-h6", delayMs: 6250 },
    ]);
    await fixture.until(() => sum(fixture.freed) === 6);
  });

  it("states whose lease ends before their turn are released", async () => {
    const responses: (() => void)[] = [];
    const slow = await receive((_, response) => responses.push(() => response.end("{}")));
    let nowMs = 1_000_000;
    const fixture = openDispatcher({ slots: 1 }, () => accepted, { now: () => nowMs });
    const until = (id: string) => ({ lock: lockUntil(id, 1_060_000) });
    fixture.dispatcher.take([deliver("a", slow.url, until("a")), deliver("b", slow.url, until("b"))]);
    await slow.until(1);
    nowMs += 45_000;
    responses.shift()?.();
    await fixture.until(() => fixture.ends.length === 2);
    expect(fixture.proposed).toEqual([put("a", "{}"), { kind: "unlock", id: "b", lock: "lock-b", delayMs: 6250 }]);
  });

  it("is not called for a while after five refused connections, then tried once", async () => {
    const receiver = await receive((_, response) => response.end("{}"));
    const { url } = receiver;
    await receiver.close();
    let nowMs = 1_000_000;
    const fixture = openDispatcher({ slots: 8 }, () => accepted, { now: () => nowMs });
    for (let n = 1; n <= 5; n++) {
      fixture.dispatcher.take([deliver(`a${n}`, url)]);
      await fixture.until(() => fixture.ends.length === n);
    }
    expect(fixture.proposed.every(({ kind }) => kind === "callbackFailed")).toBe(true);
    fixture.dispatcher.take([deliver("b", url), deliver("c", url)]);
    await fixture.until(() => fixture.ends.length === 7);
    // The first pause is 100 ms. With the random number 0.5 it is 75 ms for the host, and 94 ms for the states.
    expect(fixture.proposed.slice(5)).toEqual([
      { kind: "unlock", id: "b", lock: "lock-b", delayMs: 94 },
      { kind: "unlock", id: "c", lock: "lock-c", delayMs: 94 },
    ]);
    nowMs += 80;
    fixture.dispatcher.take([deliver("d", url), deliver("e", url)]);
    await fixture.until(() => fixture.ends.length === 9);
    expect(fixture.proposed.slice(7).map(({ kind }) => kind)).toEqual(["callbackFailed", "unlock"]);
  });
});

describe("close", () => {
  it("waits for a call that is about to end, releases what waits, and asks for no more", async () => {
    const responses: (() => void)[] = [];
    const slow = await receive((_, response) => responses.push(() => response.end("{}")));
    const fixture = openDispatcher({ slots: 1 });
    fixture.dispatcher.take([deliver("a", slow.url), deliver("b", slow.url)]);
    await slow.until(1);
    const announced = fixture.freed.length;
    const closed = fixture.dispatcher.close();
    responses.shift()?.();
    await closed;
    expect(fixture.proposed).toEqual([{ kind: "unlock", id: "b", lock: "lock-b", delayMs: 0 }, put("a", "{}")]);
    fixture.dispatcher.take([deliver("c", slow.url)]);
    await fixture.until(() => fixture.ends.length === 3);
    expect(fixture.proposed.at(-1)).toMatchObject({ kind: "unlock", id: "c" });
    expect(fixture.freed).toHaveLength(announced);
  });
});
