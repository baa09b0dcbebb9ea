/**
 * The sender of a value, and the receipt of a send. The workers keep no run in memory, so each wait ends in a replay.
 */
import { describe, expect, expectTypeOf, test } from "vitest";
import { channel, encrypted } from "../../../sdk/client.ts";
import { Failure, workflow, type RunContext, type Workflow } from "../../../sdk/sdk.ts";
import { cluster, failureOf, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const jobs = channel<string>("jobs");
const define = <T>(name: string, run: (p: RunContext) => PromiseLike<T>, version = 1) =>
  workflow<null, T>(name, { version }, run);

const courier = define("courier", async (p) => {
  const r = await p.select({ job: p.recv(jobs) });
  await p.sleep("1s");
  if (r.ok) expectTypeOf(r.from).toEqualTypeOf<string | null>();
  return { ...r };
});
const order = define("order", async (p) => {
  const { receiver } = await p.send(jobs, "pizza", { receipt: true });
  expectTypeOf(await receiver).toEqualTypeOf<string | null>();
  await p.sleep("1s");
  return receiver;
});

function work(...workflows: readonly Workflow<null, unknown>[]) {
  return cluster.worker({ workflows, cached: 0, warn: () => undefined });
}

async function start<T>(one: Workflow<null, T>, id: string) {
  const run = await cluster.client.start(one, null, { id });
  await cluster.untilQuiescent();
  return run;
}

const resultOf = <T>(run: { result(): Promise<T> }) => cluster.complete(run.result());

/** Gives a courier a job that a lease has shown, and terminates it. */
async function loseJob(id: string): Promise<void> {
  const running = work(courier);
  const run = await start(courier, id);
  await running.stop();
  await cluster.advance("1m");
  await cluster.client.poll({ prefix: "courier/" });
  await run.terminate();
}

describe("from", () => {
  test("is the ID of the sender, or null for a client", async () => {
    work(order, courier);
    const [first, second] = [await start(courier, "1"), await start(courier, "2")];
    await start(order, "7");
    await cluster.client.send(jobs, "soup");
    expect(await resultOf(first)).toEqual({ tag: "job", ok: true, value: "pizza", from: "order/7" });
    expect(await resultOf(second)).toEqual({ tag: "job", ok: true, value: "soup", from: null });
  });

  test("stays with a value in a buffer, and with one that a reset returns to its run", async () => {
    const picky = define("picky", async (p) => {
      await p.step("begin", () => 1);
      return p.select({ job: p.recv(jobs) });
    });
    await cluster.client.makeChannel(jobs, 1);
    work(order, picky);
    await start(order, "7");
    const run = await start(picky, "1");
    expect(await run.result()).toMatchObject({ from: "order/7" });
    await run.reset("begin");
    expect(await resultOf(run)).toMatchObject({ from: "order/7" });
  });

  test("is null if the journal does not have it, and then changes no input of a child", async () => {
    const own = define("own", async (p) => {
      const chan = p.chan<number>(1);
      await p.send(chan, 1);
      const r = await p.select({ got: p.recv(chan) });
      return [r.ok && r.from, JSON.stringify(r)];
    });
    work(own);
    expect(await (await start(own, "1")).result()).toEqual([null, '{"ok":true,"value":1,"tag":"got"}']);
  });
});

describe("a receipt", () => {
  test("names the receiver, or is null for a client", async () => {
    work(order, courier);
    const [first, second] = [await start(order, "1"), await start(order, "2")];
    await start(courier, "ada");
    await cluster.client.recv(jobs);
    expect([await resultOf(first), await resultOf(second)]).toEqual(["courier/ada", null]);
  });

  test("works in a list, and can be a case while its value is in a buffer", async () => {
    const offer = define("offer", async (p) => {
      const r = await p.select({ fleet: ["bikes", "jobs"].map((name) => p.send(name, "tea", { receipt: true })) });
      const early = await p.select({ taken: r.receiver, late: p.after("1m") });
      return [r.index, early.tag, await r.receiver];
    });
    await cluster.client.makeChannel(jobs, 1);
    work(offer, courier);
    const run = await start(offer, "1");
    await cluster.advance("2m");
    await start(courier, "ada");
    expect(await resultOf(run)).toEqual([1, "late", "courier/ada"]);
  });

  test("is new for each select of the same case", async () => {
    const twice = define("twice", async (p) => {
      const job = p.send(jobs, "tea", { receipt: true });
      const [first, second] = [await p.select({ job }), await p.select({ job })];
      return [await second.receiver, await first.receiver];
    });
    work(twice, courier);
    const run = await start(twice, "1");
    for (const id of ["ada", "bob"]) await start(courier, id);
    expect(await resultOf(run)).toEqual(["courier/bob", "courier/ada"]);
  });

  test("works in a loop, which leaves no channels behind", async () => {
    const shop = define("shop", (p) =>
      p.loop<(string | null)[]>([], async (names, p) => {
        p.vars["names"] = names;
        return [...names, await (await p.send(jobs, "tea", { receipt: true })).receiver];
      }),
    );
    work(shop, courier);
    const run = await start(shop, "1");
    for (const id of ["a", "b", "c"]) await start(courier, id);
    expect(await run.vars()).toEqual({ names: ["courier/a", "courier/b", "courier/c"] });
    const receipts = async () => (await cluster.client.listChannels({ prefix: "shop/1/~to/" })).Channels;
    expect(await receipts()).toHaveLength(3);
    await cluster.advance("60 days");
    expect(await receipts()).toEqual([]);
  });

  test("works in the items of a map, and in a branch that is a case", async () => {
    const receiverOf = async (p: RunContext, chan: string) => (await p.send(chan, "tea", { receipt: true })).receiver;
    const many = define("many", async (p) => {
      const names = await p.map([1, 2], (_, p) => receiverOf(p, "jobs"));
      const r = await p.select({ fleet: ["bikes", "jobs"].map((chan) => p.go((p) => receiverOf(p, chan))) });
      return [...names, r.ok && r.value];
    });
    work(many, courier);
    const run = await start(many, "1");
    for (const id of ["a", "b", "c"]) await start(courier, id);
    expect(await resultOf(run)).toEqual(["courier/a", "courier/b", "courier/c"]);
  });

  test("names the next receiver of a value that has returned", async () => {
    const running = work(courier);
    const [ada] = [await start(courier, "ada"), await start(courier, "bob")];
    await running.stop();
    work(order);
    const run = await start(order, "1");
    await ada.cancel();
    work(courier);
    expect(await resultOf(run)).toBe("courier/bob");
  });

  test("rejects with unread if the value is listed, and a retry sends again with a new receipt", async () => {
    const delayed = define("order", async (p) => {
      await p.sleep("30s");
      return (await p.send(jobs, "pizza", { receipt: true })).receiver;
    });
    work(delayed);
    const run = await start(delayed, "1");
    await loseJob("ada");
    const failure = await failureOf(resultOf(run));
    expect([failure instanceof Failure, failure.code]).toEqual([true, "unread"]);
    work(courier);
    await start(courier, "bob");
    await run.retry();
    expect(await resultOf(run)).toBe("courier/bob");
  });

  describe("after a repair", () => {
    const saga = define("saga", async (p) => {
      await p.step("before", () => 1);
      const { receiver } = await p.send(jobs, "pizza", { receipt: true });
      await p.step("between", () => 2);
      const name = await receiver;
      return p.step("after", () => name);
    });
    async function delivered() {
      work(saga, courier);
      for (const id of ["ada", "bob"]) await start(courier, id);
      const run = await start(saga, "1");
      expect(await resultOf(run)).toBe("courier/ada");
      return run;
    }

    test.each([
      ["before", "courier/bob"],
      ["between", "courier/ada"],
    ])("a reset from %s gets %s", async (from, receiver) => {
      const run = await delivered();
      await run.reset(from, { force: true });
      expect(await resultOf(run)).toBe(receiver);
    });

    test("a fork has the receipts that it copies, and gets its own for a new send", async () => {
      const { id } = await delivered();
      const fork = (of: string, from: string) => cluster.client.fork(of, { from, force: true });
      const copy = await fork(id, "after");
      expect(await resultOf(copy)).toBe("courier/ada");
      expect(await resultOf(await fork(copy.id, "after"))).toBe("courier/ada");
      expect(await resultOf(await fork(id, "before"))).toBe("courier/bob");
      await expect(fork(id, "between")).rejects.toThrow("the receipt of its send 2 has not come there");
    });
  });

  test("that the old code has not asked for pauses the run", async () => {
    const old = define("order", (p) => p.send(jobs, "pizza"));
    const running = work(old);
    const run = await start(old, "1");
    await running.stop();
    work(order);
    await cluster.client.recv(jobs);
    await cluster.untilQuiescent();
    expect((await run.get()).Problem?.Message).toContain('"send jobs" has no receipt');
  });

  test("works with a codec for all values", async () => {
    const codec = { ...encrypted(new Uint8Array(32)), covers: "all" as const };
    const client = cluster.newClient({ codec });
    cluster.worker({ workflows: [order, courier], cached: 0, codec });
    const runs = [
      await client.start(order, null, { id: "1" }),
      await client.start(courier, null, { id: "ada" }),
    ] as const;
    expect([await resultOf(runs[0]), await resultOf(runs[1])]).toMatchObject(["courier/ada", { from: "order/1" }]);
  });
});
