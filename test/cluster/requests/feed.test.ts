import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Feed } from "../../../cluster/requests/feed.ts";
import type { SlctError } from "../../../protocol/errors.ts";
import type { State } from "../../../select/types.ts";
import { countedTime } from "../counted-time.ts";
import { settled } from "../engine.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
});

const never = new AbortController().signal;
const state = (id: string, version: number) => ({ id, version, status: "pending" }) as State;

function open(eventsMax = 100, floor = 0, waitsMax?: number) {
  const time = countedTime();
  const feed = new Feed(eventsMax, { floor, events: [] }, waitsMax, time);
  const put = (index: number, ...ids: string[]) => {
    for (const id of ids) feed.onEffect({ kind: "chan", type: "chan.made", id }, index, 1000 + index);
    feed.onProgress();
  };
  const events = (query: { after?: number; prefix?: string; waitMs?: number; limit?: number; signal?: AbortSignal }) =>
    feed.events({ prefix: "", waitMs: 0, limit: 100, signal: never, ...query }).then(
      (found) => found.map(({ index, id }) => `${index} ${id}`),
      (error: unknown) => [(error as SlctError).code],
    );
  return { feed, put, events, time };
}

describe("events", () => {
  it("after an index come in order, filtered and limited", async () => {
    const { put, events } = open();
    put(1, "a", "b");
    put(2, "ab");
    put(4, "b");
    expect(await events({})).toEqual(["1 a", "1 b", "2 ab", "4 b"]);
    expect(await events({ after: 1 })).toEqual(["2 ab", "4 b"]);
    expect(await events({ prefix: "a" })).toEqual(["1 a", "2 ab"]);
    expect(await events({ after: 9 })).toEqual([]);
  });

  it("of one entry stay together, even above the limit", async () => {
    const { put, events } = open();
    put(1, "a", "b", "c");
    put(2, "d");
    expect(await events({ limit: 1 })).toEqual(["1 a", "1 b", "1 c"]);
    expect(await events({ limit: 4 })).toEqual(["1 a", "1 b", "1 c", "2 d"]);
  });

  it("older than the window, or than the start, are compacted", async () => {
    const { put, events } = open(3, 10);
    expect(await events({ after: 9 })).toEqual(["compacted"]);
    put(11, "a", "b");
    put(12, "c");
    expect(await events({ after: 10 })).toEqual(["11 a", "11 b", "12 c"]);
    put(13, "d");
    expect(await events({ after: 10 })).toEqual(["compacted"]);
    expect(await events({ after: 11 })).toEqual(["12 c", "13 d"]);
    expect(await events({})).toEqual(["12 c", "13 d"]);
  });

  it("have the new status and version of a state", async () => {
    const { feed } = open();
    feed.onEffect({ kind: "state", type: "state.resolved", id: "s", state: state("s", 2) }, 1, 1001);
    feed.onEffect({ kind: "state", type: "state.deleted", id: "s" }, 2, 1002);
    expect(await feed.events({ after: 0, prefix: "", waitMs: 0, limit: 9, signal: never })).toEqual([
      { index: 1, atMs: 1001, type: "state.resolved", id: "s", status: "pending", version: 2 },
      { index: 2, atMs: 1002, type: "state.deleted", id: "s" },
    ]);
  });
});

describe("a long poll", () => {
  it("ends with all matching events of one entry", async () => {
    const { put, events, time } = open();
    const found = events({ prefix: "a", waitMs: 1000 });
    put(1, "b");
    put(2, "a", "ab");
    expect(await found).toEqual(["2 a", "2 ab"]);
    expect(time.pending()).toBe(0);
  });

  it("ignores events up to its index", async () => {
    const { put, events } = open();
    const found = events({ after: 2, waitMs: 1000 });
    put(1, "a");
    put(2, "b");
    put(3, "c");
    expect(await found).toEqual(["3 c"]);
  });

  it("goes on when the window has passed its index, because it has seen all events", async () => {
    const { put, events } = open(3);
    const found = events({ prefix: "x", waitMs: 1000 });
    for (let index = 1; index < 50; index++) put(index, "a");
    put(50, "x");
    expect(await found).toEqual(["50 x"]);
  });

  it("is compacted when one batch is larger than the window", async () => {
    const { put, events } = open(3);
    const found = events({ prefix: "x", waitMs: 1000 });
    put(1, "x", "a", "a", "a");
    expect(await found).toEqual(["compacted"]);
  });

  it("finds events from before a restart, with the index from which they are complete", async () => {
    const { feed, put } = open(3, 10);
    put(11, "a", "b");
    put(12, "c");
    put(13, "d");
    expect(feed.end()).toMatchObject({ floor: 11, events: [{ id: "b" }, { id: "c" }, { id: "d" }] });
    const next = new Feed(3, feed.end());
    const read = (after: number) => next.events({ after, prefix: "", waitMs: 0, limit: 9, signal: never });
    expect((await read(11)).map(({ id }) => id)).toEqual(["c", "d"]);
    await expect(read(10)).rejects.toMatchObject({ code: "compacted" });
    const many = new Feed(50_000, { floor: 0, events: [] });
    for (let i = 1; i <= 20_000; i++) many.onEffect({ kind: "chan", type: "chan.made", id: "c" }, i, i);
    const { floor, events } = many.end();
    expect([floor, events.length, events[0]?.index]).toEqual([10_000, 10_000, 10_001]);
  });

  it("is refused by a node that stops, so that a stream does not ask again and again", async () => {
    const { feed, put, events } = open();
    put(1, "a");
    feed.close();
    expect(await events({ after: 0, waitMs: 1000 })).toEqual(["1 a"]);
    expect(await events({ after: 1 })).toEqual([]);
    expect(await events({ after: 1, waitMs: 1000 })).toEqual(["no_leader"]);
  });

  it.each(["time", "abort", "close"] as const)("ends on %s and leaves nothing behind", async (how) => {
    const { feed, put, events, time } = open();
    const gone = new AbortController();
    const found = events({ waitMs: 1000, signal: gone.signal });
    await settled();
    if (how === "time") await vi.advanceTimersByTimeAsync(1000);
    if (how === "abort") gone.abort();
    if (how === "close") feed.close();
    expect(await found).toEqual([]);
    expect(time.pending()).toBe(0);
    put(1, "a");
  });
});

describe("a watch", () => {
  it("ends when its condition is true, at once or later", async () => {
    const { feed, time } = open();
    const isDone = (one: State | undefined) => (one?.version ?? 0) >= 3;
    const options = { waitMs: 1000, signal: never };
    await feed.watch("s", state("s", 3), isDone, options);
    const watched = feed.watch("s", state("s", 1), isDone, options);
    feed.onEffect({ kind: "state", type: "state.changed", id: "s", state: state("s", 2) }, 1, 1);
    feed.onEffect({ kind: "state", type: "state.changed", id: "t", state: state("t", 3) }, 2, 2);
    await settled();
    expect(time.pending()).toBe(1);
    feed.onEffect({ kind: "state", type: "state.changed", id: "s", state: state("s", 3) }, 3, 3);
    await watched;
    expect(time.pending()).toBe(0);
  });

  it("counts against the limit together with long polls", async () => {
    const { feed, events } = open(100, 0, 2);
    const options = { waitMs: 1000, signal: never };
    const watched = feed.watch("s", undefined, () => false, options);
    const polled = events({ waitMs: 1000 });
    await settled();
    await expect(feed.watch("s", undefined, () => false, options)).rejects.toMatchObject({ code: "overloaded" });
    expect(await events({ waitMs: 1000 })).toEqual(["overloaded"]);
    feed.close();
    await Promise.all([watched, polled]);
    await feed.watch("s", undefined, () => false, options);
  });
});
