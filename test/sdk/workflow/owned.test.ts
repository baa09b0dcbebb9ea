/**
 * The channels of a run belong to it: they stay while somebody may ask for them, and then go by themselves.
 */
import { expect, test } from "vitest";
import { object, workflow, type ObjectContext, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const chans = async () => (await cluster.client.listChannels()).Channels.map(({ Chan }) => Chan);

const echo = workflow("echo", { version: 1 }, async (p, word: string) => {
  await p.sleep("1s");
  return word;
});

test("W2 an ID that is used again gets the new result, and no old cancellation", async () => {
  const weekly = workflow("weekly", { version: 1 }, (p, word: string) => p.call(echo, word, { id: "a" }));
  cluster.worker({ workflows: [echo, weekly] });
  for (const word of ["first", "second"]) {
    const started = await cluster.client.start(weekly, word);
    await cluster.advance("1m");
    expect(await started.result()).toBe(word);
    await cluster.advance("8 days");
  }
  const third = await cluster.client.start(echo, "third", { id: "a" });
  await cluster.client.run(third.id).cancel();
  await cluster.untilQuiescent();
  await expect(third.result()).rejects.toMatchObject({ code: "cancelled" });
  await cluster.advance("8 days");
  const fourth = await cluster.client.start(echo, "fourth", { id: "a" });
  await cluster.advance("1m");
  expect(await fourth.result()).toBe("fourth");
});

test("W24 a parent that calls the same ID again gets the new result, though it could still read the old one", async () => {
  const parent = workflow("parent", { version: 1 }, async (p) => {
    const first = p.spawn(echo, "first", { id: "a" });
    await p.sleep("30 days");
    const late = await first.result;
    return [late, await p.call(echo, "second", { id: "a" })];
  });
  cluster.worker({ workflows: [echo, parent] });
  const started = await cluster.client.start(parent, null);
  await cluster.advance("31 days");
  expect(await started.result()).toEqual(["first", "second"]);
});

test("W50 an endless run keeps no channels of old iterations, except those that it knows", async () => {
  const endless = workflow("endless", { version: 1 }, (p) =>
    p.loop("", async (kept, p) => {
      const promise = p.promise<string>();
      p.vars["promise"] = promise.id;
      await p.call(echo, "called");
      return (await promise) === "keep" ? promise.id : kept;
    }),
  );
  cluster.worker({ workflows: [echo, endless] });
  const { id } = await cluster.client.start(endless, null, { id: "a" });
  const settle = async (value: string): Promise<string> => {
    await cluster.advance("1 day");
    const promise = (await cluster.client.run(id).vars())["promise"] as string;
    await cluster.client.resolve(promise, value);
    return promise;
  };
  const known = await settle("keep");
  const last = await settle("drop");
  await cluster.untilQuiescent();
  await expect(cluster.client.resolve(last, "again")).rejects.toMatchObject({ code: "closed" });
  await cluster.advance("30 days");
  const { promise: current } = await cluster.client.run(id).vars();
  // The call of the current iteration is not over for the run.
  expect(await chans()).toEqual([expect.stringMatching(/^echo\/.*\/result$/), `${id}/cancel`, known, current]);
  await cluster.client.run(id).cancel();
  await cluster.advance("30 days");
  expect(await chans()).toEqual([]);
});

test("W11 W39 a cancellation of nobody says so, and does not meet a later run unless it is told to", async () => {
  cluster.worker({ workflows: [echo] });
  const { client } = cluster;
  expect(await client.run("echo/a").cancel("typing error")).toBe(false);
  const later = await client.start(echo, "later", { id: "a" });
  await cluster.advance("1m");
  expect(await later.result()).toBe("later");
  expect(await client.run(later.id).cancel()).toBe(false);
  expect(await client.run("echo/b").cancel("too late", { ahead: true })).toBe(true);
  const refused = await client.start(echo, "refused", { id: "b" });
  await expect(refused.result()).rejects.toMatchObject({ code: "cancelled", message: "too late" });
});

test("W50 W51 messages to an object, and the promises of their handlers, leave no channels", async () => {
  const ask = async (o: ObjectContext<number>) => {
    const promise = o.promise<number>();
    o.resolve(promise.id, 1);
    return (o.state += await promise);
  };
  const counter = object("counter", { version: 1 }, { initial: () => 0, handlers: { ask } });
  cluster.worker({ workflows: [...counter.workflows] });
  for (const n of [1, 2, 3]) {
    expect(await (await cluster.client.start(counter.of("a").ask)).result()).toBe(n);
  }
  expect((await chans()).length).toBeGreaterThan(6);
  await cluster.advance("30 days");
  expect((await cluster.client.listChannels()).Channels).toMatchObject([{ Receivers: 1 }, { Receivers: 1 }]);
});

test("W52 a buffer goes with its run, although nobody has taken its values", async () => {
  const fills = workflow("fills", { version: 1 }, async (p) => {
    const buffered = p.chan<number>(3);
    for (const n of [1, 2]) await p.send(buffered, n);
  });
  cluster.worker({ workflows: [fills] });
  await (await cluster.client.start(fills, null, { id: "a" })).result();
  expect(await cluster.client.getChannel("fills/a/c/1")).toMatchObject({ Values: 2 });
  await cluster.advance("30 days");
  expect(await chans()).toEqual([]);
});

test.for<[string, (p: RunContext) => PromiseLike<string> | string]>([
  ["a child", (p) => p.spawn(echo, "").id],
  [
    "a child of an inner loop",
    (p) => p.loop<null, string>(null, (_, p) => Promise.resolve(p.done(p.spawn(echo, "").id))),
  ],
  ["a child, in a large carry", (p) => p.spawn(echo, "").id + " ".repeat(5000)],
  [
    "a promise",
    async (p) => {
      const promise = p.promise();
      p.resolve(promise.id, null);
      await promise;
      return `https://shop.example/confirm/${promise.id}`;
    },
  ],
])("a loop gives up the channels of %s when its carry no longer has the ID", async ([, make]) => {
  const recent = workflow("recent", { version: 1 }, (p) =>
    p.loop<string[]>([], async (ids, p) => {
      const id = await make(p);
      await p.sleep("20 days");
      return [id, ...ids].slice(0, 2);
    }),
  );
  cluster.worker({ workflows: [echo, recent], cached: 0 });
  await cluster.client.start(recent, null);
  await cluster.advance("119 days");
  // Two are in the carry, and one belongs to the current iteration.
  expect((await chans()).filter((chan) => /^echo.*result$|\/p\//.test(chan))).toHaveLength(3);
});
