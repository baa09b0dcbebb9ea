/**
 * Keyed objects: one writer each, messages that are called, sent, delayed and deduplicated.
 */
import { beforeEach, describe, expect, expectTypeOf, test } from "vitest";
import { Failure, object, workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

const account = object(
  "account",
  { version: 1 },
  {
    initial: (key) => ({ owner: key, balance: 0, log: [] as string[] }),
    handlers: {
      add: async (o, amount: number) => {
        const before = o.state.balance;
        o.state.balance += amount;
        await o.sleep("1s");
        if (o.state.balance < 0) throw new Failure("not enough", { code: "overdrawn", details: { before } });
        o.state.log.push(await o.step("note", () => `${o.key} ${amount}`));
        return o.state.balance;
      },
      read: (o) => o.state,
      approve: async (o) => {
        const approval = o.promise<string>();
        o.vars["approval"] = approval.id;
        return approval;
      },
    },
  },
);

useTestCluster();
beforeEach(() => {
  cluster.worker({ workflows: account.workflows, cached: 0 });
});

const alice = account.of("alice");

describe("an object", () => {
  test("R9 takes one message after the other, however many come at once", async () => {
    const calls = await Promise.all(Array.from({ length: 5 }, () => cluster.client.start(alice.add, 10)));
    await cluster.advance("5s");
    const balances = await Promise.all(calls.map((one) => one.result()));
    expectTypeOf(balances).toEqualTypeOf<number[]>();
    expect(balances.sort((a, b) => a - b)).toEqual([10, 20, 30, 40, 50]);
    const state = await (await cluster.client.start(alice.read, null)).result();
    expect(state).toMatchObject({
      owner: "alice",
      balance: 50,
      log: ["alice 10", "alice 10", "alice 10", "alice 10", "alice 10"],
    });
  });

  test("has nothing to do with that of another key", async () => {
    await cluster.client.start(alice.add, 1);
    await cluster.advance("1s");
    const bob = await cluster.client.start(account.of("bob").read, null);
    expect(await bob.result()).toMatchObject({ owner: "bob", balance: 0 });
  });

  test("R6 takes a message once per idempotency key", async () => {
    const [first, again] = [
      await cluster.client.start(alice.add, 10, { id: "r1" }),
      await cluster.client.start(alice.add, 10, { id: "r1" }),
    ];
    await cluster.advance("5s");
    expect([await first.result(), await again.result()]).toEqual([10, 10]);
    expect([first.created, again.created]).toEqual([true, false]);
  });

  test("keeps nothing of a message that fails, and answers it", async () => {
    const failed = await cluster.client.start(alice.add, -1);
    await cluster.advance("5s");
    await expect(failed.result()).rejects.toMatchObject({ code: "overdrawn", details: { before: 0 } });
    const state = await cluster.client.start(alice.read, null);
    expect(await state.result()).toMatchObject({ balance: 0, log: [] });
  });

  test("refuses a message that it has no handler for", async () => {
    const other = { ...alice.read, wrap: () => ({ key: "alice", handler: "toString", input: null }) };
    const failed = await cluster.client.start(other, null);
    await expect(failed.result()).rejects.toMatchObject({ code: "unknown_handler" });
  });

  test("is called by runs, now and later, and raced against time", async () => {
    const caller = workflow("caller", { version: 1 }, async (p) => {
      p.spawn(alice.add, 100, { startAt: p.now() + 86_400_000 });
      const now = await p.call(alice.add, 5);
      const r = await p.select({ asked: p.call(alice.approve, null), late: p.after("2 days") });
      return [now, r.tag];
    });
    cluster.worker({ workflows: [caller] });
    const started = await cluster.client.start(caller, null);
    await cluster.advance("3 days");
    expect(await started.result()).toEqual([5, "late"]);
    // The message of the next day waits behind the one that awaits its approval.
    const { approval } = await cluster.client.run("account/alice").vars();
    await cluster.client.resolve(approval as string, "granted");
    await cluster.advance("1s");
    const state = await cluster.client.start(alice.read, null);
    expect(await state.result()).toMatchObject({ balance: 105 });
  });

  test("stays as small as its state", async () => {
    for (let n = 0; n < 20; n++) await cluster.client.start(alice.read, null);
    await cluster.untilQuiescent();
    const { Data, Selects } = await cluster.client.getState("account/alice");
    expect(JSON.stringify(Data).length).toBeLessThan(500);
    expect(Selects.length).toBe(2);
  });

  test("outlives a branch that fails, and what cannot be stored", async () => {
    const busy = object(
      "busy",
      { version: 1 },
      {
        initial: () => 0,
        handlers: {
          fail: async (o) => {
            o.state += 1;
            const [slow, bad] = [
              o.go((p) => p.sleep("1h")),
              o.go(async (p) => {
                await p.sleep("1s");
                throw new Failure("no mail", { code: "no_mail" });
              }),
            ];
            await slow;
            await bad;
          },
          spoil: (o) => void (o.state = /x/ as never),
          answer: () => /x/,
          read: (o) => o.state,
        },
      },
    );
    cluster.worker({ workflows: busy.workflows, cached: 0 });
    const failed = await cluster.client.start(busy.of("a").fail, null);
    await cluster.advance("2s");
    await expect(failed.result()).rejects.toMatchObject({ code: "no_mail" });
    for (const what of ["spoil", "answer"] as const) {
      const refused = cluster.client.start(busy.of("a")[what], null);
      await expect((await refused).result()).rejects.toMatchObject({ code: "not_durable" });
    }
    expect(await (await cluster.client.start(busy.of("a").read, null)).result()).toBe(0);
  });

  test("ignores what is no message, and answers that nobody can get", async () => {
    await cluster.client.start(alice.add, 10);
    await cluster.advance("1s");
    const settled = "a settled promise";
    await cluster.client.closeChannel(settled);
    const told = { handler: "add", input: 5 };
    for (const one of [null, 7, told, { ...told, reply: 7 }, { ...told, reply: "\0" }, { ...told, reply: settled }]) {
      await cluster.complete(cluster.client.send("account/alice/in", one, { wait: "1m" }));
    }
    await cluster.advance("3s");
    const state = await cluster.client.start(alice.read, null);
    expect(await state.result()).toMatchObject({ balance: 20 });
  });

  test("that is cancelled answers all callers, and starts again after its state was deleted", async () => {
    await cluster.client.start(alice.add, 10);
    await cluster.advance("1s");
    const [handled, waits] = [
      await cluster.client.start(alice.approve, null),
      await cluster.client.start(alice.add, 1),
    ];
    await cluster.untilQuiescent();
    await cluster.client.run("account/alice").cancel();
    await cluster.untilQuiescent();
    const later = await cluster.client.start(alice.read, null);
    await expect(handled.result()).rejects.toMatchObject({ code: "cancelled" });
    await expect(waits.result()).rejects.toMatchObject({ code: "ended" });
    await expect(later.result()).rejects.toMatchObject({ code: "ended" });
    await cluster.client.deleteState("account/alice", { force: true });
    const again = await cluster.client.start(alice.read, null);
    expect(await again.result()).toMatchObject({ balance: 0 });
  });
});

test("a bug in a handler pauses the object, and its caller gets the result after a resume", async () => {
  let prices: { readonly tea: number } | undefined = undefined;
  const shop = object("shop", { version: 1 }, { initial: () => 0, handlers: { price: () => prices!.tea } });
  cluster.worker({ workflows: [...shop.workflows], warn: () => undefined });
  const asked = await cluster.client.start(shop.of("a").price, null);
  await cluster.advance("1m");
  expect((await cluster.client.run("shop/a").get()).Problem?.Code).toBe("bug");
  prices = { tea: 3 };
  await cluster.client.run("shop/a").resume();
  expect(await cluster.complete(asked.result())).toBe(3);
});
