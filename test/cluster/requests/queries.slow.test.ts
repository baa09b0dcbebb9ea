import { describe, expect, it } from "vitest";
import { listChans, listStates, readChan, readState, type Readable } from "../../../cluster/requests/queries.ts";
import type { Command } from "../../../select/command.ts";
import { Engine } from "../engine.ts";
import type { Store } from "../../../cluster/storage.ts";

function open() {
  const engine = new Engine();
  const asked: number[] = [];
  const store = {
    get: (key: string) => engine.get(key),
    range: (options: { gte: string; lt: string; limit: number }) => {
      asked.push(options.limit);
      return Promise.resolve(engine.range(options));
    },
  } as Store;
  return { engine, store, asked };
}

type Waiting = { readonly op: "default" } | { readonly op: "recv"; readonly chan: string };

const create = (id: string, one: Waiting = { op: "default" }): Command => ({
  ...{ kind: "put", id, digest: id, data: Buffer.from(JSON.stringify(id)) },
  selects: [{ id: "1", cases: [one], choice: "random" }],
});

async function fill(engine: Engine, ids: readonly string[], one?: Waiting) {
  for (const id of ids) await engine.submit(create(id, one));
}

/** The ids of the states on each page. */
async function pages(
  store: Store,
  query: { prefix?: string; limit: number; chan?: string; status?: "waiting" | "pending" },
) {
  const found: string[][] = [];
  for (let cursor: string | undefined; ;) {
    const page = await listStates(store, { prefix: "", ...query, ...(cursor !== undefined && { cursor }) });
    found.push(page.states.map(({ state }) => state.id));
    cursor = page.cursor;
    if (cursor === undefined) return found;
  }
}

describe("one record", () => {
  it("has the data of a state, or the oldest waiter of a channel", async () => {
    const { engine, store } = open();
    await engine.submit(create("a", { op: "recv", chan: "c" }));
    const record = readState(store, "a");
    expect([record?.state.id, Buffer.from(record?.data ?? []).toString()]).toEqual(["a", '"a"']);
    expect(readState(store, "b")).toBeUndefined();
    expect(readChan(store, "c")).toMatchObject({ chan: { recvq: { count: 1 } }, oldestWaiterMs: engine.nowMs });
    expect(readChan(store, "d")).toBeUndefined();
  });

  it("of a waiting request is not visible as a state", async () => {
    const { engine, store } = open();
    const cases = [{ op: "recv", chan: "c" }] as const;
    const ref = { node: "n", epoch: 1, seq: 1 };
    await engine.submit({ kind: "select", route: "recv", cases, choice: "random", wait: { ref } });
    const [carrier] = engine.range({ gte: "s\0", lt: "s\u0001", limit: 1 });
    const id = carrier?.[0].slice(2) ?? "";
    expect(id).not.toBe("");
    expect(readState(store, id)).toBeUndefined();
    expect(await pages(store, { limit: 10 })).toEqual([[]]);
    expect(await pages(store, { limit: 10, chan: "c" })).toEqual([[]]);
  });
});

describe("a list", () => {
  it("continues where the previous page ended", async () => {
    const { engine, store } = open();
    await fill(engine, ["e", "b", "d", "a", "c"]);
    expect(await pages(store, { limit: 2 })).toEqual([["a", "b"], ["c", "d"], ["e"]]);
  });

  it("has everything under a prefix and nothing else", async () => {
    const { engine, store } = open();
    const inside = ["ab", "ab\u{1F600}", "ab\u{10ffff}", "ab\u{10ffff}x", "ab\uff41", "abc"];
    await fill(engine, ["a", "aa", "ac", "b", ...inside]);
    expect((await pages(store, { prefix: "ab", limit: 100 })).flat().sort()).toEqual([...inside].sort());
    expect((await pages(store, { prefix: "ab\u{10ffff}", limit: 100 })).flat()).toEqual([
      "ab\u{10ffff}",
      "ab\u{10ffff}x",
    ]);
    expect((await pages(store, { limit: 3 })).flat()).toHaveLength(10);
  });

  it("has only records with the prefix, even if the cursor is before it", async () => {
    const { engine, store } = open();
    await fill(engine, ["a", "b1", "b2"]);
    for (const chan of ["a", "b1"]) await engine.submit({ kind: "make", chan, buffer: 1 });
    const chans = await listChans(store, { prefix: "b", cursor: "", limit: 10 });
    expect(chans.chans.map(({ chan }) => chan.id)).toEqual(["b1"]);
    const { states } = await listStates(store, { prefix: "b", cursor: "a", limit: 10 });
    expect(states.map(({ state }) => state.id)).toEqual(["b1", "b2"]);
  });

  it("filters by status, and reads a limited number of records for each page", async () => {
    const { engine, store } = open();
    const many = Array.from({ length: 12_000 }, (_, n) => `s${n.toString().padStart(6, "0")}`);
    await fill(engine, many);
    await fill(engine, ["t"], { op: "recv", chan: "c" });
    expect(await pages(store, { limit: 5, status: "waiting" })).toEqual([[], ["t"]]);
  });

  it("reads no more than a short page needs", async () => {
    const { engine, store, asked } = open();
    await fill(engine, ["a", "b", "c", "d"]);
    await listStates(store, { prefix: "", limit: 2 });
    expect(asked).toEqual([2]);
  });

  it("has shorter pages of large states, and still has each of them", async () => {
    const { engine, store } = open();
    const large = Buffer.from(JSON.stringify("x".repeat(3_000_000)));
    for (const id of ["a", "b", "c", "d", "e"])
      await engine.submit({ ...create(id, { op: "recv", chan: "c" }), data: large } as Command);
    const byThirds = [["a", "b"], ["c", "d"], ["e"]];
    expect(await pages(store, { limit: 1000 })).toEqual(byThirds);
    expect(await pages(store, { limit: 1000, chan: "c" })).toEqual(byThirds);
    await engine.submit({ kind: "close", chan: "c", value: Buffer.alloc(5_000_000, "1") });
    expect(await pages(store, { limit: 1000 })).toEqual([["a"], ["b"], ["c"], ["d"], ["e"], []]);
  });

  it("reads large records in small portions, and leaves the rest to the next request", async () => {
    const { engine, store, asked } = open();
    const ids = Array.from({ length: 30 }, (_, n) => `s${n.toString().padStart(2, "0")}`);
    const select = (id: string, chan: string) => ({ id, cases: [{ op: "recv", chan }], choice: "order" });
    for (const id of ids)
      await engine.submit({ ...create(id), selects: [select("1", "c"), select("2", "d")] } as Command);
    await engine.submit({ kind: "close", chan: "c", value: Buffer.alloc(3_000_000, "1") });
    expect(await pages(store, { limit: 1000, status: "waiting" })).toEqual([[], []]);
    expect(Math.max(...asked)).toBe(10);
    expect((await pages(store, { limit: 1000, chan: "d" })).flat()).toEqual(ids);
    expect(Math.max(...asked)).toBe(10);
  });

  it("by channel has each state that waits there once, in pages", async () => {
    const { engine, store } = open();
    await fill(engine, ["r2", "r1", "r3"], { op: "recv", chan: "c" });
    await fill(engine, ["x"], { op: "recv", chan: "d" });
    const twice: Waiting = { op: "recv", chan: "c" };
    await engine.submit({ ...create("r0"), selects: [{ id: "1", cases: [twice, twice], choice: "order" }] } as Command);
    expect(await pages(store, { limit: 3, chan: "c" })).toEqual([["r0", "r1", "r2"], ["r3"]]);
    expect(await pages(store, { limit: 3, chan: "c", prefix: "r1" })).toEqual([["r1"]]);
    expect(await pages(store, { limit: 3, chan: "none" })).toEqual([[]]);
  });

  it("by channel has each of many states once, and reads a limited number of records for each page", async () => {
    const { engine, store } = open();
    const many = Array.from({ length: 10_500 }, (_, n) => `s${n.toString().padStart(6, "0")}`);
    await fill(engine, many, { op: "recv", chan: "c" });
    await fill(engine, ["r"], { op: "recv", chan: "d" });
    await fill(engine, ["t"]);
    const select = (id: string, notBeforeMs?: number) => ({
      ...{ id, choice: "order" },
      cases: [{ op: "recv", chan: "c", ...(notBeforeMs !== undefined && { notBeforeMs }) }],
    });
    const later = engine.nowMs + 1;
    await engine.submit({ ...create("later"), selects: [select("1", later)] } as Command);
    await engine.submit({ ...create("twice"), selects: [select("1"), select("2", later)] } as Command);
    let looked = 0;
    const counted: Store = { ...store, get: (key: string) => (looked++, store.get(key)) };
    const found: string[] = [];
    let most = 0;
    for (let cursor: string | undefined; ;) {
      looked = 0;
      const page = await listStates(counted, {
        prefix: "",
        chan: "c",
        limit: 1000,
        ...(cursor !== undefined && { cursor }),
      });
      most = Math.max(most, looked);
      found.push(...page.states.map(({ state }) => state.id));
      cursor = page.cursor;
      if (cursor === undefined) break;
    }
    expect(found).toEqual([...many, "twice"]);
    expect(most).toBeLessThan(10_000);
  });

  it("by channel continues in the same order when the queue becomes short between two pages", async () => {
    const { engine, store } = open();
    const ids = Array.from({ length: 40 }, (_, n) => `s${n.toString().padStart(2, "0")}`);
    await fill(engine, [...ids].reverse(), { op: "recv", chan: "c" });
    const first = await listStates(store, { prefix: "", chan: "c", limit: 10 });
    for (const id of ids.slice(0, 35)) await engine.submit({ kind: "delete", id, force: true });
    await fill(
      engine,
      Array.from({ length: 40 }, (_, n) => `t${n}`),
    );
    const second = await listStates(store, { prefix: "", chan: "c", limit: 10, cursor: first.cursor ?? "" });
    expect([first, second].map(({ states }) => states.map(({ state }) => state.id))).toEqual([
      ids.slice(0, 10),
      ids.slice(35),
    ]);
    expect(second.cursor).toBeUndefined();
  });

  it("has the latest version of each record, even if it changed while the page was read", async () => {
    const { engine } = open();
    await fill(engine, ["gone", "stays", "wakes"], { op: "recv", chan: "c" });
    await fill(engine, ["other"], { op: "recv", chan: "d" });
    const meanwhile: Command[] = [
      { kind: "delete", id: "gone", force: true },
      { kind: "delete", id: "other", force: true },
      { kind: "delete", id: "wakes", force: true },
      { ...create("wakes"), data: Buffer.from('"again"') } as Command,
    ];
    const slow: Readable = {
      get: (key) => engine.get(key),
      range: async (options) => {
        const page = engine.range(options);
        for (const command of meanwhile) await engine.submit(command);
        return page;
      },
    };
    const { chans } = await listChans(slow, { prefix: "", limit: 10 });
    expect(chans.map(({ chan, oldestWaiterMs }) => [chan.id, chan.recvq.count, oldestWaiterMs])).toEqual([
      ["c", 1, engine.nowMs],
    ]);
    await fill(engine, ["gone", "other"], { op: "recv", chan: "c" });
    const { states } = await listStates(slow, { prefix: "", status: "waiting", limit: 10 });
    expect(states.map(({ state }) => state.id)).toEqual(["stays"]);
    await engine.submit({ kind: "delete", id: "wakes", force: true });
    await fill(engine, ["wakes"]);
    const all = await listStates(slow, { prefix: "", limit: 10 });
    expect(all.states.map(({ state, data }) => [state.id, Buffer.from(data ?? []).toString()])).toEqual([
      ["stays", '"stays"'],
      ["wakes", '"again"'],
    ]);
  });

  it("of channels has pages too", async () => {
    const { engine, store } = open();
    for (const chan of ["a", "b", "c"]) await engine.submit({ kind: "make", chan, buffer: 1 });
    const first = await listChans(store, { prefix: "", limit: 2 });
    expect([first.chans.map(({ chan }) => chan.id), first.cursor]).toEqual([["a", "b"], "b"]);
    const second = await listChans(store, { prefix: "", limit: 2, cursor: "b" });
    expect([second.chans.map(({ chan }) => chan.id), second.cursor]).toEqual([["c"], undefined]);
  });
});
