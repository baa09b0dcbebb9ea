/** Workers and queues as a node sees them, from the entries of the real engine. */
import { describe, expect, test } from "vitest";
import { Inspector } from "../../../cluster/inspection/inspector.ts";
import { listedMax } from "../../../cluster/inspection/roster.ts";
import { countTypes, typeRowsMax } from "../../../cluster/reading/search.ts";
import { systemTime } from "../../../cluster/environment.ts";
import type { QueuesOut, WorkersOut } from "../../../protocol/http/runs.ts";
import type { Command, CommandOf } from "../../../select/command.ts";
import { pollsBytesMax, quietMsMax, rememberedMs } from "../../../cluster/inspect/workers.ts";
import { keys } from "../../../select/keys.ts";
import type { State } from "../../../select/types.ts";
import { Engine } from "../engine.ts";

class World {
  readonly engine = new Engine();
  inspector = this.#open();
  #polls = 0;

  constructor() {
    this.engine.listen((applied, { command }) =>
      this.inspector.onApplied({ command, applied, nowMs: this.engine.nowMs }),
    );
  }

  /** The node starts again with its records. */
  restart(): void {
    this.inspector = this.#open();
  }

  apply(command: Command): void {
    void this.engine.submit(command);
  }

  start(id: string): void {
    this.apply({ kind: "put", id, digest: "", selects: [{ id: "1", cases: [{ op: "default" }], choice: "order" }] });
  }

  poll(more: Partial<CommandOf<"demand">> = {}): void {
    const ref = { node: "n1", epoch: 1, seq: ++this.#polls };
    const asked = { prefix: "order/", max: 1, leaseMs: 3_600_000, park: true, worker: "w", ref };
    this.apply({ kind: "demand", for: "poll", ...asked, ...more });
  }

  withdraw(): void {
    this.apply({ kind: "withdraw", refs: [{ node: "n1", epoch: 1, seq: this.#polls }] });
  }

  pass(ms: number): void {
    this.engine.nowMs += ms;
  }

  heartbeat(prefix = "order/"): void {
    this.inspector.onWorkerHeartbeats([{ worker: "w", prefixes: [prefix] }]);
  }

  workers(name = "", visible?: string[]): Promise<WorkersOut> {
    return this.#ask("workers", name, visible);
  }

  queues(name = "", visible?: string[], types?: string[]): Promise<QueuesOut> {
    return this.#ask("queues", name, visible, types);
  }

  async #ask<T>(kind: "workers" | "queues", name: string, visible?: string[], types?: string[]): Promise<T> {
    const question = { kind, name, limit: 100, olderMs: 0, ...(visible && { visible }), ...(types && { types }) };
    return (await this.inspector.inspect(question, { stale: false, minIndex: 0 }, 0)).record as T;
  }

  #open(): Inspector {
    const { engine } = this;
    return new Inspector(
      { get: (key) => engine.get(key), range: (options) => Promise.resolve(engine.range(options)) },
      { ...systemTime, wallMs: () => engine.nowMs },
    );
  }
}

const steps = {
  parks: (world: World) => world.poll(),
  asks: (world: World) => world.poll({ park: false }),
  leaves: (world: World) => world.withdraw(),
  beats: (world: World) => world.heartbeat(),
  run: (world: World) => world.start("order/1"),
  end: (world: World) => world.apply({ kind: "delete", id: "order/1", force: true }),
  forget: (world: World) => world.apply({ kind: "forget", node: "n1", epoch: 2 }),
  // A worker of another team has the same name.
  otherBeats: (world: World) => world.heartbeat("mail/"),
  otherRuns: (world: World) => (world.start("mail/1"), world.poll({ prefix: "mail/" })),
  otherEnds: (world: World) => world.apply({ kind: "delete", id: "mail/1", force: true }),
  restart: (world: World) => world.restart(),
  quiet: (world: World) => world.pass(quietMsMax + 1),
  minute: (world: World) => world.pass(60_000),
  long: (world: World) => world.pass(rememberedMs + 1),
};

describe("workers", () => {
  test.each([
    ["asks", "active"],
    ["asks quiet", "gone"],
    ["asks long", "forgotten"],
    ["parks minute", "active"],
    ["parks minute leaves", "active"],
    ["parks leaves quiet", "gone"],
    // The node of its poll has died, or has started again.
    ["parks minute quiet", "gone"],
    ["parks forget quiet", "gone"],
    // Its slots are busy.
    ["parks run long", "active"],
    ["run asks long end", "active"],
    ["parks run end quiet", "gone"],
    ["asks beats minute beats long beats", "active"],
    // It is frozen or dead.
    ["parks beats quiet", "gone"],
    ["parks run beats quiet", "gone"],
    ["parks beats leaves long", "forgotten"],
    // Only its worker heartbeats have failed.
    ["beats quiet parks quiet", "active"],
    ["beats", "forgotten"],
    ["parks restart quiet", "active"],
    ["parks run restart long", "active"],
    ["asks restart", "forgotten"],
    ["parks beats quiet otherBeats", "gone"],
    ["parks beats quiet otherRuns", "gone"],
    ["parks otherBeats quiet", "active"],
    ["asks otherRuns quiet", "gone"],
    ["asks otherRuns quiet otherEnds", "gone"],
    ["asks otherBeats long otherBeats", "forgotten"],
  ])("%s: %s", async (story, expected) => {
    const world = new World();
    for (const step of story.split(" ")) steps[step as keyof typeof steps](world);
    const [worker] = (await world.workers("", ["order/"])).Workers;
    expect(worker === undefined ? "forgotten" : worker.Active ? "active" : "gone").toBe(expected);
    if (worker) expect(worker.Types).toEqual([{ Type: "order" }]);
  });

  test("each has its types and leases, as far as the prefix and the token cover them", async () => {
    const world = new World();
    world.start("mail/1");
    world.poll({ serves: ["1", "2"] });
    world.poll({ prefix: "mail/", serves: ["send"] });
    world.poll({ prefix: "", worker: "all" });
    const [order, mail] = [
      { Type: "order", Serves: ["1", "2"] },
      { Type: "mail", Serves: ["send"] },
    ];
    const seen = { LastPollAt: world.engine.nowMs, Active: true };
    const all = { Name: "all", ...seen, Types: [{ Type: "*" }], Leases: 0 };
    expect((await world.workers()).Workers).toEqual([all, { Name: "w", ...seen, Types: [mail, order], Leases: 1 }]);
    expect((await world.workers("ma")).Workers).toEqual([all, { Name: "w", ...seen, Types: [mail], Leases: 1 }]);
    expect((await world.workers("", ["order/"])).Workers).toEqual([{ Name: "w", ...seen, Types: [order], Leases: 0 }]);
  });

  test("a name that is used again says what it serves now", async () => {
    const world = new World();
    world.poll({ park: false, serves: ["1"] });
    world.pass(quietMsMax + 1);
    world.poll({ serves: ["2"] });
    world.poll({ serves: ["3"] });
    expect((await world.workers()).Workers[0]?.Types).toEqual([{ Type: "order", Serves: ["2", "3"] }]);
  });

  test("too many are cut, and the response says so", async () => {
    const world = new World();
    const [startMs, serves] = [world.engine.nowMs, ["x".repeat(1000)]];
    for (let n = 0; n < pollsBytesMax / 4000; n++) {
      world.pass(1);
      world.poll({ park: false, worker: `w${n}`, serves });
    }
    const { Workers, KnownSince, Complete } = await world.workers();
    expect([Workers.length, KnownSince > startMs, Complete]).toEqual([listedMax, true, false]);
    expect(await world.workers("mail/")).toMatchObject({ Workers: [], Complete: false });
    world.pass(rememberedMs + 1);
    expect(await world.workers()).toMatchObject({ Workers: [], Complete: true });
  });

  test("what a poll serves changes no record and no response, so nodes that do not know it agree", () => {
    const [one, other] = [{}, { serves: ["1"] }].map((more) => {
      const world = new World();
      const seen: unknown[] = [];
      world.engine.listen((applied) => seen.push(applied));
      world.start("order/1");
      for (let polls = 0; polls < 3; polls++) world.poll(more);
      world.start("order/2");
      return [seen, world.engine.view.entries()];
    });
    expect(other).toEqual(one);
  });
});

test("a page of types ends at a limit, and the next one goes on behind it", async () => {
  const view = new Map<string, State>();
  const state = { status: "pending", createdAtMs: 1, updatedAtMs: 1 } as State;
  for (let n = 0; n <= typeRowsMax; n++) view.set(keys.state(`t${n}/1`), { ...state, id: `t${n}/1`, status: "done" });
  view.set(keys.state("z/1"), { ...state, id: "z/1" });
  const store = { get: (key: string) => view.get(key), range: () => Promise.resolve([...view]) };
  const { types, cursor = "" } = await countTypes(store, { prefix: "" });
  expect([types, await countTypes(store, { prefix: "", cursor })]).toEqual([
    [],
    {
      types: [{ scope: "z/", pending: 1, running: 0, waiting: 0, paused: 0, failed: 0, owed: 0, oldest: "z/1" }],
      cursor: undefined,
    },
  ]);
});

test("queues are the types with pending or running runs, or with an active worker", async () => {
  const world = new World();
  const OldestPendingAt = world.engine.nowMs + 10_000;
  world.poll({ prefix: "left/", worker: "gone", park: false });
  for (const id of ["order/1", "order/9", "order/2", "shop:mail/1", "plain"]) {
    world.start(id);
    world.pass(10_000);
  }
  world.apply({ kind: "put", id: "ended/1", digest: "", selects: [] });
  world.poll();
  world.poll({ prefix: "idle/" });
  const order = { Type: "order", Pending: 2, OldestPendingAt, Running: 1, Workers: 1 };
  const mail = { Type: "shop:mail", Pending: 1, OldestPendingAt: OldestPendingAt + 20_000, Running: 0, Workers: 0 };
  expect((await world.queues()).Queues).toEqual([{ Type: "idle", Pending: 0, Running: 0, Workers: 1 }, order, mail]);
  expect((await world.queues("order/")).Queues).toEqual([order]);
  expect((await world.queues("", ["shop:"])).Queues).toEqual([mail]);
});

describe("the backlog", () => {
  test.each<[prefix: string, visible: string[] | undefined, types: string[] | undefined, backlog: number]>([
    ["", undefined, undefined, 5],
    ["shop:", undefined, undefined, 4],
    ["shop:order/", undefined, undefined, 2],
    ["idle:", undefined, undefined, 0],
    ["shop:", undefined, ["shop:order", "shop:mail", "shop:idle"], 3],
    ["", undefined, ["order"], 1],
    ["", ["shop:"], undefined, 4],
    ["shop:", ["shop:mail/", "order/"], undefined, 1],
    ["", ["shop:", "shop:order/"], undefined, 4],
  ])("of the prefix %j, for a token with %j and the types %j, is %i", async (prefix, visible, types, backlog) => {
    const world = new World();
    for (const id of ["order/1", "shop:order/1", "shop:order/2", "shop:orders/1", "shop:mail/1"]) world.start(id);
    world.poll({ prefix: "shop:order/" });
    expect((await world.queues(prefix, visible, types)).Backlog).toBe(backlog);
  });

  test("is right for a token and for named types, however many types others have", async () => {
    const world = new World();
    for (let n = 0; n < typeRowsMax; n++) world.start(`other:t${n}/1`);
    world.start("shop:order/1");
    expect(await world.queues("", ["shop:"])).toMatchObject({ Backlog: 1, Complete: true });
    expect(await world.queues("shop:", undefined, ["shop:order"])).toMatchObject({ Backlog: 1, Complete: true });
    expect((await world.queues()).Complete).toBe(false);
  });
});
