/** Takes of workflows and of clients. */
import { beforeEach, describe, expect, test } from "vitest";
import * as taking from "../../../examples/taking.ts";
import {
  activity,
  after,
  encrypted,
  Failure,
  implement,
  workflow,
  recv,
  take,
  type Child,
  type Need,
  type Place,
  type RunContext,
  type Definition,
  type StepContext,
} from "../../../sdk/sdk.ts";
import { cluster, dataOf, failureOf, listOf, quietWorker, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();
beforeEach(async () => {
  await cluster.client.putLimit("db", 1);
  await cluster.client.putLimit("tokens", "1000/m");
});

type Code = (p: RunContext) => PromiseLike<unknown>;
const tokens = { limit: "tokens", weight: 800 };

let job: Definition<null, unknown>;

/** Starts the runs `job/1`, `job/2`, … one after the other, on a worker that replays them at each event. */
async function run(code: Code, count = 1): Promise<void> {
  job = workflow("job", { version: 1 }, code);
  quietWorker({ workflows: [job] });
  for (let n = 1; n <= count; n++) {
    await cluster.client.start(job, null, { id: `${n}` });
    await cluster.untilQuiescent();
  }
}

const placesOf = async (id = "job/1") =>
  (await cluster.client.getState(id)).Places?.map(({ As, Limit }) => `${As} ${Limit}`) ?? [];
const resultOf = (id = "job/1") => cluster.complete(cluster.client.run(id).result());
const occupy = async (): Promise<Place> => (await cluster.client.select({ db: take("db") })).value;
const selectsOf = async (id: string) =>
  (await cluster.client.getTimeline(id)).Records.flatMap(({ Kind, Name, Status }) =>
    Kind === "select" ? `${Name}: ${Status}` : [],
  );

describe("a workflow", () => {
  /** Each run takes the slot and the rate for a step that fails twice. @returns the seconds of all attempts */
  async function attempts(count: number, onFailure: (step: StepContext) => void = () => undefined) {
    const seconds: number[] = [];
    const beganMs = cluster.time.now();
    await run(async (p) => {
      const place = await p.take("db", { limit: "api", key: "a" });
      const work = (step: StepContext) => {
        seconds.push(Math.round((cluster.time.now() - beganMs) / 1000));
        if (step.attempt > 2) return;
        onFailure(step);
        throw new Error("busy");
      };
      await p.step("work", work, { retry: { first: "1s", max: "1s" } });
      p.free(place);
    }, count);
    return seconds;
  }

  test("counts each attempt for a rate, although another run waits for its slot with a claim on that rate", async () => {
    await cluster.client.putLimit("api", "1/m");
    const seconds = await attempts(2);
    await resultOf("job/2");
    expect(seconds).toEqual([0, 60, 120, 180, 240, 300]);
  });

  test("holds the limits of its take, until an operator ends the hold", async () => {
    const { client } = cluster;
    await client.putLimit("api", "100/s");
    await attempts(1, (step) => step.holdQueue("1h", "api"));
    const other = () =>
      cluster.complete(client.select({ go: take({ limit: "api", key: "a" }), late: after("1m") }, { wait: "5m" }));
    expect((await other()).tag).toBe("late");
    await client.setLimit("api", { hold: null });
    expect((await other()).tag).toBe("go");
  });

  test("waits for a slot and tokens, or for a timeout", async () => {
    await run(async (p) => {
      const got = await p.select({ go: p.take("db", tokens), late: p.after("90s") });
      const seconds = (p.now() - p.info.startedAt) / 1000;
      if (got.tag === "go") await p.sleep("10s").then(() => p.free(got.value));
      await p.sleep("1h");
      return `${got.tag} ${Math.round(seconds)}`;
    }, 3);
    expect(await placesOf()).toEqual(["take.1 db"]);
    expect(await selectsOf("job/2")).toEqual(["take db, tokens | time: waiting"]);
    expect([await resultOf(), await resultOf("job/2"), await resultOf("job/3")]).toEqual(["go 0", "go 60", "late 90"]);
    expect([await selectsOf("job/2"), await selectsOf("job/3")]).toEqual([
      ["take db, tokens: completed"],
      ["time: completed"],
    ]);
  });

  test("spends a rate when its step has begun, also with a codec", async () => {
    const codec = encrypted(new Uint8Array(16));
    const order: string[] = [];
    cluster.onRequest = ({ body }) => void (body?.includes('"Spend":["take.1"]') && order.push("spend"));
    const job = workflow("job", { version: 1 }, async (p) => {
      await p.take(tokens);
      const work = () => (order.push("step"), until(() => order.includes("spend")));
      // A step with one attempt needs a commit before it begins.
      await p.step("ask", work, { retry: { attempts: 1 } });
    });
    quietWorker({ workflows: [job], codec });
    const client = cluster.newClient({ codec });
    await (await client.start(job, null)).result();
    expect(order).toEqual(["step", "spend"]);
  });

  test.for<[string, Code]>([
    ["p.free", (p) => p.take("db").then((place) => [p.free(place), p.free(place)])],
    ["a scope", (p) => p.scope((p) => p.take("db"))],
    ["an iteration", (p) => p.loop(0, (n, p) => p.take("db").then(() => (n < 2 ? n + 1 : p.done())))],
    [
      "each parallel scope",
      (p) => Promise.all([1, 2].map(() => p.scope((p) => p.take("db").then(() => p.sleep("1s"))))),
    ],
    ["each item of a map", (p) => p.map([1, 2], (_, p) => p.take("db"))],
    [
      "a branch that loses",
      (p) => p.select({ work: p.go((p) => p.take("db").then(() => p.sleep("1h"))), late: p.after("1s") }),
    ],
    [
      "a take that fires while it loses",
      (p) => p.select({ db: p.go((p) => p.take("db")), work: p.step("work", () => 1) }),
    ],
  ])("has no place after %s", async ([, code]) => {
    await run((p) => code(p).then(() => p.inbox("end")));
    await cluster.advance("1m");
    expect([await placesOf(), (await dataOf("job/1")).takes]).toEqual([[], undefined]);
    expect((await cluster.client.run("job/1").get()).Now).toMatchObject([{ Name: "end" }]);
  });

  test("shares a limit between two branches, although its worker dies after each take, spend and free", async () => {
    const branch = async (p: RunContext) => {
      const place = await p.take("db", tokens);
      const hours = Math.round((p.now() - p.info.startedAt) / 3_600_000);
      await p.step("write", () => null);
      await p.sleep("1h");
      p.free(place);
      return hours;
    };
    const job = workflow("job", { version: 1 }, (p) => Promise.all([p.go(branch), p.go(branch)]));
    const work = () => quietWorker({ workflows: [job], linger: 0 });
    cluster.onRequest = ({ body = "" }) => (/"(Needs|Spend|Free)"/.test(body) ? (work(), "kill") : undefined);
    work();
    await cluster.client.start(job, null, { id: "1" });
    expect(await resultOf()).toEqual([0, 1]);
  });

  test("counts at a rate what it frees at once", async () => {
    await run(async (p) => {
      for (let n = 0; n < 3; n++) p.free(await p.take(tokens));
      return Math.round((p.now() - p.info.startedAt) / 60_000);
    });
    expect(await resultOf()).toBe(2);
  });

  test("leaves its queue and its place when it is cancelled, so that a compensation can take", async () => {
    await run(async (p) => {
      p.defer(() => p.take("db"));
      await p.take("db");
      await p.sleep("1h");
    }, 2);
    for (const id of ["job/2", "job/1"]) await cluster.client.run(id).cancel();
    await cluster.untilQuiescent();
    expect((await cluster.client.listRuns({ status: "cancelled" })).Runs).toHaveLength(2);
  });

  describe.for(["retry", "fork"])("after a %s", (verb) => {
    const id = verb === "retry" ? "job/1" : "job/2";
    let held: string[][];
    let other: Place;
    beforeEach(async () => {
      held = [];
      await run(async (p) => {
        p.free(await p.take(tokens));
        const place = await p.take("db");
        await p.step("write", async () => {
          if (held.push(await placesOf(p.info.id)) === 1) throw new Failure("down");
        });
        p.free(place);
        await p.sleep("1h");
      });
      other = await occupy();
      await (verb === "retry"
        ? cluster.client.run(id).retry()
        : cluster.client.fork("job/1", { id: "2", from: "write" }));
      await cluster.advance("1s");
    });

    test("takes its place again before a step begins", async () => {
      expect([held.length, await selectsOf(id)]).toEqual([1, expect.arrayContaining(["take db: waiting"])]);
      await cluster.client.free(other);
      await cluster.untilQuiescent();
      expect([held, await placesOf(id)]).toEqual([[["take.2 db"], ["take.2 db"]], []]);
      await resultOf(id);
    });

    test("can be cancelled while it waits for that", async () => {
      await cluster.client.run(id).cancel();
      expect([(await failureOf(resultOf(id))).code, held.length]).toEqual(["cancelled", 1]);
    });
  });

  test("keeps the place of a branch that outlives its item", async () => {
    const hold = (p: RunContext) => p.take("db").then(() => p.sleep("1h"));
    await run((p) => p.map([1, 2], (n, p) => (n === 1 ? (p.go(hold), p.sleep("1s")) : p.sleep("1h"))));
    await cluster.advance("1m");
    expect(await placesOf()).toEqual(["take.1.1.1.1 db"]);
  });

  test("continues a map whose items have lost more places than the limit has", async () => {
    await cluster.client.putLimit("db", 2);
    let isDown = true;
    const write = () => (isDown ? Promise.reject(new Failure("down")) : null);
    await run((p) => p.map([1, 2, 3, 4], (n, p) => p.take("db").then(() => p.step("write", write).then(() => n))));
    await cluster.client.putLimit("db", 1);
    isDown = false;
    await cluster.client.run("job/1").retry();
    expect(await resultOf()).toEqual([1, 2, 3, 4]);
  });

  test("lets a failed activity wait for the place of its caller after a retry", async () => {
    const write = activity<null, null>("tasks", "write");
    const keys: string[] = [];
    const attempt = implement(write, (_, { idempotencyKey }) => {
      if (keys.push(idempotencyKey) === 1) throw new Failure("down");
      return null;
    });
    quietWorker({ activities: [attempt] });
    await run((p) => p.take("db").then(() => p.call(write, null)));
    const other = await occupy();
    await cluster.client.run("job/1").retry();
    await cluster.advance("1m");
    expect(keys).toHaveLength(1);
    await cluster.client.free(other);
    await resultOf();
    expect(keys).toEqual([keys[0], keys[0]]);
  });

  describe("that has lost its place by a fork", () => {
    const child = workflow("child", { version: 1 }, () => Promise.resolve(null));
    const first = (p: RunContext) => p.step("first", () => null);
    const isFork = (p: RunContext) => p.info.key === "2";
    let did: string[] = [];
    const note = (p: RunContext, name: string) => p.step(name, () => void did.push(name), { retry: { attempts: 1 } });
    const effects = async () => {
      const children = (await cluster.client.listRuns({ type: "child" })).Runs.map(() => "child");
      const out = await cluster.client.getChannel("out");
      return [...did, ...children, ...(out.Closed || out.Values > 0 ? ["out"] : [])];
    };
    /** The fork does `code` where the original has the step `cut`. @returns the place that keeps it waiting */
    async function fork(around: (p: RunContext, rest: Code) => PromiseLike<unknown>, code: Code): Promise<Place> {
      did = [];
      await cluster.client.makeChannel("out", 1);
      await run((p) => around(p, (p) => (isFork(p) ? code(p) : p.step("cut", () => null))));
      await cluster.advance("1m");
      const other = await occupy();
      await cluster.client.fork("job/1", { id: "2", from: "cut" });
      await cluster.advance("1m");
      return other;
    }
    const plain = async (p: RunContext, rest: Code) => {
      await p.take("db");
      await first(p);
      return rest(p);
    };

    test.for<[string, string, Code]>([
      ["call", "child", (p) => p.call(child, null)],
      ["spawn in a map", "child", (p) => p.map([1], (_, p) => Promise.resolve(p.spawn(child, null)))],
      ["send", "out", (p) => p.send("out", 1)],
      ["close", "out", (p) => Promise.resolve(p.close("out"))],
      ["step in a branch", "step", (p) => p.go((p) => note(p, "step"))],
    ])("makes no %s before it has that again", async ([, effect, code]) => {
      const other = await fork(plain, (p) => code(p).then(() => p.sleep("1h")));
      expect(await effects()).toEqual([]);
      await cluster.client.free(other);
      await cluster.advance("1m");
      expect(await effects()).toEqual([effect]);
    });

    test.for<[string, Code]>([
      ["run", (p) => Promise.resolve(p.spawn(child, null))],
      [
        "iteration",
        (p) => p.loop(0, (_, p) => Promise.resolve(p.done(p.spawn(child, null).id))).then(() => p.sleep("1h")),
      ],
    ])("loses no child if the %s ends without a wait", async ([, code]) => {
      await fork(plain, code);
      expect(await effects()).toEqual(["child"]);
    });

    test("lets another branch wait for a child that has not started yet", async () => {
      let hand: (started: Child<null>) => void = () => undefined;
      const other = await fork(
        (p, rest) => {
          const started = new Promise<Child<null>>((resolve) => (hand = resolve));
          const waiter = p.go(async (p) => isFork(p) && (await p.select({ end: (await started).result })).ok);
          return plain(p, rest).then(() => waiter);
        },
        (p) => Promise.resolve(hand(p.spawn(child, null))),
      );
      quietWorker({ workflows: [child] });
      await cluster.client.free(other);
      expect(await resultOf("job/2")).toBe(true);
    });

    test("waits for a place that a branch has returned", async () => {
      await fork(
        (p, rest) => p.go((p) => p.take("db")).then(() => rest(p)),
        (p) => note(p, "step"),
      );
      expect(await effects()).toEqual([]);
    });

    test("continues its other branches, and a crash there costs the waiting step no attempt", async () => {
      const beside = (p: RunContext) => p.sleep("1s").then(() => isFork(p) && note(p, "beside"));
      cluster.onRequest = () => {
        if (did.length !== 1) return undefined;
        did.push("crash");
        quietWorker({ workflows: [job] });
        return "kill";
      };
      const other = await fork(
        (p, rest) => Promise.allSettled([p.go((p) => plain(p, rest)), p.go(beside)]),
        (p) => note(p, "step"),
      );
      await cluster.client.free(other);
      await resultOf("job/2");
      expect(did).toEqual(["beside", "crash", "step"]);
    });
  });

  test("takes its place again after a reset, unless that goes back before the take", async () => {
    await run(async (p) => {
      await p.step("read", () => null);
      await p.sleep("1m");
      await p.take("db");
      await p.step("write", () => null);
      await p.sleep("1h");
    });
    await cluster.advance("1m");
    for (const [from, places] of Object.entries({ write: ["take.3 db"], read: [] })) {
      const headers = { authorization: "Bearer slct_test", "content-type": "application/json" };
      const request = { method: "POST", headers, body: JSON.stringify({ From: from }) };
      expect((await cluster.fetch("http://memory/run/app:job%2F1/reset", request)).status).toBe(200);
      await cluster.advance("1s");
      expect(await placesOf()).toEqual(places);
    }
  });

  test("is paused at an unknown limit, and continues when that exists", async () => {
    await run((p) => p.take("gpu"));
    expect((await cluster.client.run("job/1").get()).Problem?.Message).toContain(
      "the limit app:gpu, which does not exist",
    );
    await cluster.client.putLimit("gpu", 1);
    await cluster.client.resumeState("job/1");
    expect(await resultOf()).toEqual({ name: "take.1" });
  });
});

describe("a client", () => {
  const holders = async () => (await cluster.client.listStates({ prefix: "slct.holder/" })).States.length;
  const secondsOf = async (select: Promise<unknown>) => {
    const startMs = cluster.time.now();
    await cluster.complete(select);
    return Math.round((cluster.time.now() - startMs) / 1000);
  };

  test("selects a take among other cases, and leaves no state", async () => {
    const { client } = cluster;
    const place = await occupy();
    expect((await failureOf(cluster.complete(occupy()))).code).toBe("not_ready");
    const select = () => client.select({ db: take("db"), job: recv("jobs"), late: after("2m") }, { wait: Infinity });
    expect((await cluster.complete(select())).tag).toBe("late");
    expect((await Promise.all([select(), client.send("jobs", 7, { wait: "1s" })]))[0]).toMatchObject({ value: 7 });
    expect((await failureOf(client.select({ gpu: take("gpu") }))).message).toContain("does not exist");
    for (let n = 0; n < 2; n++) await client.free(place);
    await client.free(await occupy());
    expect(await holders()).toBe(0);
  });

  test("loses its place at the end of its lease, and a rate counts from the take on", async () => {
    const { client } = cluster;
    await client.select({ go: take("db", tokens) }, { lease: "5m" });
    expect(await secondsOf(client.select({ go: take(tokens) }, { wait: "1h" }))).toBe(60);
    expect(await secondsOf(client.select({ go: take("db") }, { wait: "1h" }))).toBe(240);
  });

  test("blocks nobody if it dies while it waits", async () => {
    const place = await occupy();
    let isDead = false;
    const dying = cluster.newClient({
      fetch: (url, init) => (isDead ? new Promise(() => undefined) : cluster.fetch(url, init)),
    });
    void dying.select({ db: take("db") }, { wait: Infinity }).catch(() => undefined);
    await cluster.untilQuiescent();
    isDead = true;
    await cluster.advance("2m");
    await cluster.client.free(place);
    await occupy();
  });

  test("lists and sets the limits of takes beside those of definitions", async () => {
    const { client } = cluster;
    await client.setLimit("db", { concurrency: 3 });
    await client.setLimit("tokens", { rate: "5/s", key: "shop" });
    await client.setLimit("tokens", { rate: "none" });
    expect(await client.listLimits()).toEqual([]);
    expect(await client.listLimits({ takes: true })).toMatchObject([
      { Name: "db", Kind: "concurrency", Value: "3", OfTakes: true },
      { Name: "tokens", Kind: "rate", Value: "none", Keys: [{ Key: "shop", Value: "5/s" }] },
    ]);
    for (const values of [{ rate: "1/s" }, { concurrency: null }, { concurrency: 1.5 }])
      expect((await failureOf(client.setLimit("db", values))).code).toBe("bad_request");
    await client.deleteState("db", { force: true });
    expect(await client.listLimits({ takes: true })).toHaveLength(1);
  });

  test("changes a limit, and no other state", async () => {
    const { client } = cluster;
    await client.putLimit("db", 2, { keys: { shop: 0 } });
    expect((await client.getState("db")).Limit).toEqual({ Count: 2, Keys: { shop: { Count: 0 } } });
    await client.putState("settings", { Data: 1 });
    expect((await failureOf(client.putLimit("settings", 1))).code).toBe("exists");
    expect((await failureOf(client.putLimit("db", "often"))).code).toBe("bad_request");
    expect((await failureOf(client.putLimit("db", 0, { key: "shop" } as never))).message).toContain("`keys`");
    expect((await failureOf(client.free({ tag: "db" } as never))).message).toContain("`value`");
  });
});

test.for<[Need[], string]>([
  [[], "at least one limit"],
  [[{ limit: "db", weight: NaN }], "`weight` must be"],
  [[{ limit: "db", key: "" }], "`key` must be"],
  [[undefined as never], "must be an object"],
])("a wrong take is refused: %j", ([needs, message]) => {
  expect(() => take(...needs)).toThrow(message);
});

test("the example of the manual", async () => {
  cluster.worker({ workflows: taking.workflows });
  expect(await cluster.complete(listOf(taking.demo(cluster.client)))).toEqual(["workflow: A long", "client: A long"]);
});
