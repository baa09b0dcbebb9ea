/** `migrate: true` moves open runs to new code, and `p.since` keeps the old way for those that had passed it. */
import { beforeEach, describe, expect, test } from "vitest";
import { Failure, workflow, type RunContext, type Runnable } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

let calls: { name: string; key: string }[] = [];
let failing: string | undefined;
beforeEach(() => void ([calls, failing] = [[], undefined]));

const step = (p: RunContext, name: string) =>
  p.step(name, ({ idempotencyKey: key }) => {
    calls.push({ name, key });
    if (name === failing) throw new Failure("no");
    return name;
  });

async function order(p: RunContext, isNew: () => boolean): Promise<string> {
  await step(p, "reserve");
  await p.sleep("1h");
  const screened = isNew() ? [await step(p, "screen")] : [];
  await step(p, "charge");
  await p.sleep("1h");
  return [...screened, await step(p, isNew() ? "dispatch" : "ship")].join();
}
const [oldWay, newWay] = ["ship", "screen,dispatch"];

function versionsOf(code: typeof order) {
  const later = (version: number) => workflow("order", { version, migrate: true }, (p) => code(p, () => p.since(2)));
  return [workflow("order", { version: 1 }, (p) => code(p, () => false)), later(2), later(3)] as const;
}
const [v1, v2, v3] = versionsOf(order);
const [loop1, loop2] = versionsOf((p) =>
  p.loop<string[], string>([], async (ways, p) => {
    if (ways.length === 2) return p.done(ways.join(" "));
    return [...ways, await order(p, () => p.info.version !== "1" && p.since(2))];
  }),
);

async function work(workflow: Runnable, time: string): Promise<void> {
  const worker = quietWorker({ workflows: [workflow], cached: 0 });
  await cluster.advance(time);
  await worker.stop();
}

async function begin(workflow: typeof v1, time: string): Promise<void> {
  await cluster.client.start(workflow, null, { id: "1" });
  await work(workflow, time);
}

async function end(workflow: Runnable, id = "order/1"): Promise<unknown> {
  await work(workflow, "5h");
  const { Output, PausedReason, Status } = await cluster.client.run(id).get();
  return Output ?? PausedReason ?? Status;
}

test.for([
  ["30m", newWay, undefined],
  ["90m", oldWay, [{ version: "2", at: "2" }]],
] as const)("a run that moves after %s ends with %s", async ([time, way, older]) => {
  await begin(v1, time);
  expect(await end(v2)).toBe(way);
  const { ran } = (await cluster.client.getState("order/1")).Data as { ran: { older?: unknown } };
  expect(ran.older).toEqual(older);
});

test("a run of version 2 keeps the new way when it moves to version 3", async () => {
  await begin(v2, "90m");
  expect(await end(v3)).toBe(newWay);
});

test("a loop takes the new way in its next iteration, and forgets the old one", async () => {
  await begin(loop1, "90m");
  expect(await end(loop2)).toBe(`${oldWay} ${newWay}`);
  expect((await cluster.client.getState("order/1")).Data).not.toHaveProperty("ran.older");
});

test("a refusal ends no move, and begins none", async () => {
  const [one, , three] = versionsOf(async (p, isNew) => {
    const first = isNew();
    await p.sleep("1h");
    await Promise.resolve()
      .then(() => p.close("gate"))
      .catch(() => undefined);
    await step(p, "charge");
    const second = p.since(3);
    await step(p, "ship");
    await Promise.resolve()
      .then(() => p.close("gate"))
      .catch(() => undefined);
    return `${first} ${second}`;
  });
  await cluster.client.closeChannel("gate");
  await begin(one, "30m");
  expect(await end(three)).toBe("false true");
});

test("a version above that of the workflow pauses the run", async () => {
  const early = workflow("order", { version: 1 }, (p) => order(p, () => p.since(2)));
  await begin(early, "1m");
  expect(await end(early)).toContain("p.since(2) is in version 1 of order");
});

describe("going back", () => {
  test.for([
    { when: "before the move", one: v1, two: v2, name: "charge", way: oldWay },
    { when: "after the move, in a loop", one: loop1, two: loop2, name: "ship", way: `${oldWay} ${newWay}` },
  ])("a retry of a step that failed $when keeps its key", async ({ one, two, name, way }) => {
    failing = name;
    await begin(one, "90m");
    expect(await end(two)).toBe("failed");
    failing = undefined;
    await cluster.client.run("order/1").retry();
    expect(await end(two)).toBe(way);
    const [first, second] = calls.filter((call) => call.name === name);
    expect(second).toEqual(first);
  });

  const points = [
    ["reserve", newWay],
    ["charge", newWay],
    ["ship", oldWay],
  ] as const;

  test.for(points)("a fork of a run that has not moved from %s ends with %s", async ([from, way]) => {
    failing = "ship";
    await begin(v1, "3h");
    failing = undefined;
    await cluster.client.fork("order/1", { id: "2", from });
    expect(await end(v2, "order/2")).toBe(way);
  });

  test.for(points)("a fork or a retry of a moved run from %s ends with %s", async ([from, way]) => {
    failing = "ship";
    await begin(v1, "90m");
    await end(v2);
    failing = undefined;
    await cluster.client.fork("order/1", { id: "2", from });
    await cluster.client.run("order/1").retry({ from });
    expect([await end(v2), await end(v2, "order/2")]).toEqual([way, way]);
  });

  test.for([
    ["charge", newWay],
    ["4", oldWay],
  ] as const)("a reset into version 2 from %s ends with %s", async ([from, way]) => {
    await begin(v1, "90m");
    await cluster.client.run("order/1").reset(from, { version: 2 });
    expect(await end(v2)).toBe(way);
  });

  test("a step that was settled before the move keeps its place", async () => {
    const [one, two] = versionsOf(async (p, isNew) => {
      await p.sleep("1s");
      if (isNew()) await step(p, "screen");
      return p.step("charge", () => (worker.kill(), "by the code"));
    });
    const worker = quietWorker({ workflows: [one] });
    await cluster.client.start(one, null, { id: "1" });
    await cluster.advance("2s");
    await cluster.client.run("order/1").settle("charge", { value: "by hand" });
    expect([await end(two), calls]).toEqual(["by hand", []]);
  });

  test.for(points)("a fork into version 2 from %s ends with %s", async ([from, way]) => {
    await begin(v1, "3h");
    await cluster.client.fork("order/1", { id: "2", from, version: 2 });
    expect(await end(v2, "order/2")).toBe(way);
  });
});

describe("a repair in an iteration that has taken the old way", () => {
  type Bug = () => void;
  const firstIteration = (p: RunContext, then: (p: RunContext) => Promise<void> | void) =>
    p.loop(0, async (n, p) => {
      if (n === 1) return p.done(null);
      await step(p, p.info.version !== "1" && p.since(2) ? "dispatch" : "ship");
      await p.sleep("1m");
      await then(p);
      return n + 1;
    });
  const unlocked = async (p: RunContext, work: () => Promise<unknown>) => {
    try {
      await work();
      await step(p, "confirm");
    } finally {
      await step(p, "unlock");
    }
  };
  const shapes: Record<string, (p: RunContext, bug: Bug) => Promise<unknown>> = {
    "in the iteration": (p, bug) => firstIteration(p, bug),
    "in an inner loop": (p, bug) => p.loop(0, async (_, p) => p.done(await firstIteration(p, bug))),
    "before a finally in the iteration": (p, bug) =>
      firstIteration(p, (p) => unlocked(p, () => Promise.resolve().then(bug))),
    "before a finally around the loop": (p, bug) => unlocked(p, () => firstIteration(p, bug)),
    "before a finally in another branch": (p, bug) =>
      Promise.all([
        p.go((p) => firstIteration(p, (p) => p.sleep("1h"))),
        p.go((p) => unlocked(p, () => p.sleep("10m").then(bug))),
      ]),
  };

  test.for(Object.keys(shapes).flatMap((shape) => ["resume", "retry"].map((verb) => [verb, shape])))(
    "a %s keeps that way after a bug %s",
    async ([verb, shape = ""]) => {
      const [one, two] = versionsOf(async (p) => {
        await step(p, "charge");
        p.defer(() => step(p, "refund"));
        await shapes[shape]?.(p, () => {
          if (p.info.version === "1") throw new TypeError("a bug");
        });
        return "done";
      });
      await begin(one, "3h");
      if (verb === "retry") {
        await cluster.client.run(one, "1").cancel();
        await work(one, "1m");
        await cluster.client.run("order/1").retry();
      } else await cluster.client.run(one, "1").resume();
      if (/finally in/.test(shape)) {
        await work(two, "10m");
        await cluster.client.run("order/1").resume({ force: true });
      }

      expect(await end(two)).toBe(verb === "retry" ? "cancelled" : "done");
      const names = calls.map(({ name }) => name).filter((name) => !["confirm", "unlock"].includes(name));
      expect(names).toEqual(verb === "retry" ? ["charge", "ship", "refund"] : ["charge", "ship"]);
    },
  );
});

describe("a deployment at every write", () => {
  test("changes the key of no step", async () => {
    const results = new Set<string>();
    await explore(loop1, {
      deploy: loop2,
      runs: 4,
      scenario: async ({ client }) => {
        calls = [];
        results.add(await (await client.start(loop1, null)).result());
        const keysOf = (names: RegExp) => new Set(calls.filter(({ name }) => names.test(name)).map(({ key }) => key));
        expect([/reserve/, /charge/, /ship|dispatch/].map((names) => keysOf(names).size)).toEqual([2, 2, 2]);
      },
    });
    expect(results).toEqual(new Set([`${oldWay} ${oldWay}`, `${oldWay} ${newWay}`, `${newWay} ${newWay}`]));
  });

  test("sends all items of a map the same way", async () => {
    const [one, deploy] = versionsOf(async (p, isNew) => {
      const names = await p.map([1, 2, 3], (_, p) => step(p, isNew() ? "dispatch" : "ship"), { concurrency: 2 });
      return names.join();
    });
    await explore(one, {
      deploy,
      runs: 0,
      scenario: async ({ client }) => expect(await (await client.start(one, null)).result()).toBe("ship,ship,ship"),
    });
  });

  test("finds a forgotten p.since", async () => {
    const deploy = workflow("order", { version: 2, migrate: true }, (p) => step(p, "screen"));
    const explored = explore(v1, {
      deploy,
      scenario: async ({ client }) => (await client.start(v1, null)).result(),
    });
    await expect(explored).rejects.toThrow(/"step screen" of order.* has the idempotency key of "step reserve"/);
  });
});

test("after a resume, a run that does not fit waits for a worker with its own version again", async () => {
  const unmarked = workflow("order", { version: 2, migrate: true }, (p) => step(p, "screen"));
  await begin(v1, "1m");
  quietWorker({ workflows: [unmarked] });
  await cluster.advance("2h");
  const run = cluster.client.run("order/1");
  expect(await run.resume()).toBe(true);
  await cluster.advance("1m");
  expect((await run.get()).Status).toBe("pending");
  await cluster.advance("6m");
  expect((await run.get()).Status).toBe("paused");
  quietWorker({ workflows: [v1] });
  await run.resume();
  expect(await cluster.complete(run.result())).toBe(oldWay);
});
