/** A state that has ended is one record, and readers cannot tell. The model test checks that the engine cannot either. */
import { expect, test } from "vitest";
import { listChans, listStates, readChan, readState, type Readable } from "../../cluster/requests/queries.ts";
import { changesOf } from "../../select/states/history.ts";
import { rawOf } from "../../select/json.ts";
import { compareKeys, keys } from "../../select/keys.ts";
import { packedBytesMax } from "../../select/states/packing.ts";
import type { PutCommand } from "../../select/command.ts";
import type { Deadline } from "../../select/timers/timer.ts";
import { MapView } from "../../select/view.ts";
import type { State } from "../../select/types.ts";
import { Random } from "../../tools/random.ts";
import { unpackAll } from "../../tools/sim/model/checks/packed.ts";
import { put, recv, settings, TestEngine } from "./engine-fixture.ts";

/** Starts a run that ends at once. */
function finished(id: string, more: Partial<PutCommand> = {}): PutCommand {
  const own = [`${id}/cancel`, `${id}/result`];
  return put(id, [], { own, close: [{ chan: `${id}/result`, value: rawOf(id) }], requestId: "first", ...more });
}

/** The records as they would be without packing. */
function unpacked({ view: packed }: TestEngine): { readonly view: MapView } {
  const view = new MapView();
  for (const [key, record] of unpackAll(packed)) view.put(key, record);
  return { view };
}

function readable({ view }: { readonly view: MapView }): Readable {
  const range: Readable["range"] = ({ gte, lt, limit }) => {
    const found = view.entriesWhere((key) => compareKeys(key, gte) >= 0 && compareKeys(key, lt) < 0);
    return Promise.resolve(found.slice(0, limit));
  };
  return { get: (key) => view.get(key), range };
}

function expireAll(engine: TestEngine, afterMs: number) {
  engine.nowMs += afterMs;
  const due = engine.deadlines().filter(([key]) => key.slice(2) < keys.deadline(engine.nowMs + 1, 0).slice(2));
  return engine.run({ kind: "expire", keys: due.map(([key]) => key) });
}

test("the stored form of a finished run and of its deadline, which cannot change", () => {
  const engine = new TestEngine();
  engine.respond(finished("a", { labels: ["x=1"] }));
  const times = { createdAtMs: 1_000_000, updatedAtMs: 1_000_000 };
  const retainKey = "e\u00000000000001060000\u00000000000000000002";
  const listed = ["/cancel", "/result"];
  const { packed, startId } = engine.view.get(keys.state("a")) as State;
  expect({ startId, packed }).toEqual({
    startId: "first",
    packed: {
      chans: { "/cancel": {}, "/result": { explicit: true, closed: { value: rawOf("a"), atMs: 1_000_000, by: "a" } } },
      start: {
        answer: { kind: "put", created: true, id: "a", status: "done", version: 1, life: 1, ...times },
        deadlineKey: "e\u00000000000001010000\u00000000000000000003",
      },
    },
  });
  const removal = { status: "done", ...times, labels: ["x=1"], listed, closed: 1 };
  expect(engine.deadlines()).toEqual([[retainKey, { kind: "retain", state: "a", removal }]]);
});

test.each([
  ["small data", 10, { s: 1, t: 1 }],
  ["data that had a record", packedBytesMax - 2, { s: 1, t: 1 }],
  ["larger data", packedBytesMax, { s: 1, t: 1, d: 1 }],
])("the records of a finished run with %s", (_, length, census) => {
  const engine = new TestEngine();
  const data = rawOf("x".repeat(length));
  engine.respond(finished("a", { data }));
  expect(engine.census()).toEqual(census);
  expect(readState(readable(engine), "a")?.data).toEqual(data);
  expect(readState(readable(engine), "a")?.state.packed).toBeUndefined();
  expireAll(engine, settings.retentionMs);
  expect(engine.census()).toEqual({});
});

test("an inbox and the pages of the history are packed too, but not an inbox that has a value", () => {
  const engine = new TestEngine();
  engine.respond(put("a", [recv("never")]));
  for (const chan of ["a/~in/empty", "a/~in/full"]) engine.respond({ kind: "make", chan, buffer: 1, owner: "a" });
  engine.respond({ kind: "select", route: "send", cases: [{ op: "send", chan: "a/~in/full" }], choice: "random" });
  for (let n = 0; n < 10; n++) {
    engine.respond({ kind: "pause", id: "a", reason: `${n}` });
    engine.respond({ kind: "resume", id: "a" });
  }
  engine.respond({ kind: "patch", id: "a", digest: "end", force: true, cancel: ["1"] });
  expect(engine.census()).toEqual({ s: 1, t: 1, c: 1, v: 1 });
  const history = ({ view }: { readonly view: MapView }) => changesOf(view, view.get(keys.state("a")) as State);
  expect(history(engine).length).toBeGreaterThan(16);
  expect(history(engine)).toEqual(history(unpacked(engine)));
  expect(readChan(readable(engine), "a/~in/empty")?.chan).toMatchObject({ explicit: true, buffer: 1 });
  expireAll(engine, settings.retentionMs);
  expect(engine.census()).toEqual({});
});

test("a repeated start gets its first response for the same time, even if its run was deleted", () => {
  for (const isDeleted of [false, true]) {
    const engine = new TestEngine();
    const first = engine.respond(finished("a"));
    if (isDeleted) engine.respond({ kind: "delete", id: "a", force: true });
    expireAll(engine, settings.requestMemoryMs - 1);
    expect(engine.run(finished("a")).outcome).toEqual({ ok: true, answer: first, repeated: true });
    expireAll(engine, 1);
    expect(engine.run(finished("a")).outcome).not.toHaveProperty("repeated");
  }
});

test("a removal from the deadline alone has the effects of any other", () => {
  const [unread, read] = [false, true].map((mustRead) => {
    const engine = new TestEngine();
    engine.respond(finished("a", { labels: ["x=1"], journal: { add: [rawOf(1), rawOf(2)] } }));
    const { retainKey = "" } = engine.view.get(keys.state("a")) as State;
    if (mustRead) engine.view.put(retainKey, { kind: "retain", state: "a" } satisfies Deadline);
    const { effects } = expireAll(engine, settings.retentionMs);
    const { counts, closed } = engine.view.get(keys.meta) as Record<string, unknown>;
    return { effects, counts, closed, census: engine.census() };
  });
  expect(unread).toEqual(read);
  expect(unread?.census).toEqual({});
});

test("the result of a child goes with its parent, and not a retention time later", () => {
  const engine = new TestEngine();
  const spawn = [{ id: "child", own: ["child/result"], selects: [] }];
  engine.respond(put("parent", [recv("never")], { spawn }));
  engine.nowMs += 5000;
  engine.respond({ kind: "patch", id: "parent", digest: "end", force: true, cancel: ["1"] });
  expireAll(engine, settings.retentionMs - 5000);
  expect(engine.census()).toEqual({ s: 1, c: 1, t: 2 });
  expireAll(engine, 6000);
  expect(engine.census()).toEqual({});
});

test.each([1, 2, 3, 4])("every page of a list is the same with and without packing, seed %i", async (seed) => {
  const random = new Random(seed);
  // These characters sort before and after the slash, so states and their channels have different orders.
  const name = () =>
    Array.from({ length: 1 + random.below(3) }, () => random.pick(["a", "b", "-", "/", "/r", "/~"])).join("");
  const engine = new TestEngine();
  for (let n = 0; n < 60; n++) {
    const id = name();
    const open = put(id, [recv(`${id}/result`)], { own: [`${id}/result`] });
    const withInbox = finished(id, { make: [{ chan: `${id}/~in`, buffer: 1 }], own: [`${id}/~in`], close: [] });
    const command = random.pick([finished(id), withInbox, open, { kind: "make", chan: id, buffer: 1 } as const]);
    engine.nowMs += 1;
    engine.run(command);
  }
  const [packed, separate] = [readable(engine), readable(unpacked(engine))];
  for (let n = 0; n < 200; n++) {
    const query = {
      prefix: random.chance(0.5) ? "" : name(),
      limit: random.pick([1, 2, 7, 100]),
      ...(random.chance(0.6) && { cursor: name() + random.pick(["", "/result", "/c"]) }),
      ...(random.chance(0.2) && { closedBeforeMs: 1_000_030 }),
    };
    const pages = await Promise.all([packed, separate].map((store) => listChans(store, query)));
    const [is, was] = pages.map(({ chans, cursor }) => [cursor, chans.map(({ chan }) => [chan.id, chan.closed])]);
    expect(is, JSON.stringify(query)).toEqual(was);
  }
  const { states } = await listStates(packed, { prefix: "", limit: 100, omitsData: true });
  expect(states.filter(({ state }) => state.packed !== undefined)).toEqual([]);
});
