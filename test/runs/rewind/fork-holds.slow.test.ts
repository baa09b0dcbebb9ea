/** A run does not continue on work that a run of its family has compensated, and does not repeat what its fork has done. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, until } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage } from "./stage.ts";

useStage();

const forkId = "main/fork";
const secret = { codec: encrypted(new Uint8Array(16)) };
const pay = workflow("pay", { version: 1 }, (p) => effect(p, "charge"));

const fork = (from: string, of = id, key = "fork") => settled(client.fork(of, { id: key, from }));
const cancel = (run = id) => settled(client.run(run).cancel());
const go = (run = forkId) => settled(client.run(run).tell("go", null));
const restart = () => client.start({ name: "main", version: "1" }, null, { id: "1", ifEnded: "restart" });
const pausedFor = (why: RegExp) => ({ Status: "paused", why: expect.stringMatching(why) as string });

async function settled<T>(call: Promise<T>): Promise<T> {
  const outcome = await call;
  await cluster.advance("10m");
  return outcome;
}

async function packAndShip(p: RunContext): Promise<string> {
  await p.step("pack", () => null);
  await p.inbox("go");
  await p.step("ship", () => void did.push("ship"), { retry: { attempts: 1 } });
  return "shipped";
}

async function order(p: RunContext): Promise<string> {
  await p.step("first", () => null);
  await p.step("check", () => null);
  await effect(p, "charge");
  p.defer(() => effect(p, "refund"));
  return packAndShip(p);
}

describe("a fork whose original has refunded the copied charge", () => {
  const held = pausedFor(/^The run main\/1 has compensated work on which this fork relies\..* reset .* resume/);

  async function beginRefunded(options = {}): Promise<void> {
    await begin(order, options);
    await fork("pack");
    await cancel();
  }

  test.for<[string, () => Promise<unknown>]>([
    ["stays as it is", () => Promise.resolve()],
    ["is deleted", () => client.deleteState(id, { force: true })],
    ["is restarted", restart],
    ["is reset to its start", () => client.run(id).reset("start")],
    ["is reset with force", () => client.run(id).reset("pack", { force: true })],
  ])("is paused before its next step, if the original then %s", async ([, change]) => {
    await beginRefunded();
    await settled(change());
    await go();
    expect([await outputOf(forkId), did.includes("ship")]).toEqual([held, false]);
  });

  test.for([{}, secret])("ships after a resume, with the worker options %#", async (options) => {
    await beginRefunded(options);
    await go();
    await client.run(forkId).resume({ dryRun: true });
    await settled(client.resumeState(forkId));
    expect(await outputOf(forkId)).toEqual(held);
    await settled(cluster.newClient({}).run(forkId).resume());
    expect([await outputOf(forkId), did]).toEqual(["shipped", ["charge", "refund", "ship"]]);
  });

  test("charges again after a reset to its start", async () => {
    await beginRefunded();
    await go();
    expect(await outputOf(forkId)).toEqual(held);
    await settled(client.run(forkId).reset("start"));
    expect([await outputOf(forkId), did]).toEqual(["shipped", ["charge", "refund", "charge", "ship"]]);
  });

  test("names the ways out that it has", async () => {
    await beginRefunded();
    await go();
    expect(await outputOf(forkId)).toEqual(pausedFor(/cancel it, which executes its own compensations/));
    await expect(client.run(forkId).reset("pack")).rejects.toThrow('reset main/fork to "start"');
  });

  test("can be cancelled", async () => {
    await beginRefunded();
    await go();
    await cancel(forkId);
    expect([await outputOf(forkId), did]).toMatchObject([{ Status: "cancelled" }, ["charge", "refund"]]);
  });

  test("does not start a child on the way to its cancellation", async () => {
    const code = async (p: RunContext) => {
      await effect(p, "first");
      p.defer(() => effect(p, "refund"));
      await p.step("pack", () => null);
      await p.inbox("go");
      p.spawn(pay, null);
      await p.sleep("1h");
    };
    await begin(code, { workflows: [pay] });
    await fork("pack");
    await cancel();
    await go();
    await cancel(forkId);
    expect([await outputOf(forkId), did]).toEqual([held, ["first", "refund"]]);
  });

  test("is not resumed by a filter", async () => {
    await beginRefunded();
    await go();
    const { Refused } = await settled(client.changeRuns("resume", { type: "main" }));
    expect([Refused, await outputOf(forkId)]).toMatchObject([[{ ID: forkId }], held]);
  });

  test("does not ship after the end of a pause that had another reason", async () => {
    await begin(order);
    await fork("pack");
    await client.pauseState(forkId);
    await go();
    await cancel();
    await settled(client.run(forkId).resume());
    expect(await outputOf(forkId)).toEqual(held);
  });

  test("is paused as the fork of a fork, even if the run between them is deleted", async () => {
    await begin(order);
    await fork("pack");
    await fork("pack", forkId, "second");
    await client.deleteState(forkId, { force: true });
    await cancel();
    await go("main/second");
    expect(await outputOf("main/second")).toEqual(held);
  });

  test("is paused if the worker of the original has not told it, as an earlier one does not", async () => {
    await beginRefunded();
    await client.recv(`${forkId}/~reversals`);
    await go();
    expect(await outputOf(forkId)).toEqual(held);
  });

  test("needs force for a repair after the original was deleted, and is not paused then", async () => {
    await beginRefunded();
    await client.deleteState(id, { force: true });
    await go();
    await expect(client.run(forkId).reset("pack")).rejects.toThrow(/from main\/1,.* has compensated.*"force"/);
    await settled(client.run(forkId).reset("pack", { force: true }));
    expect(await outputOf(forkId)).toBe("shipped");
  });

  test("is paused if it was made during the refund, even if the original is then deleted", async () => {
    let finish = (): void => undefined;
    const refund = () => new Promise<void>((resolve) => void ((finish = resolve), did.push("refund")));
    await begin(async (p) => {
      await effect(p, "charge");
      p.defer(() => p.step("refund", refund));
      await p.step("pack", () => null);
      if ((await p.inbox("go")) === false) throw new Failure("the order is rejected");
      await effect(p, "ship");
    });
    await client.run(id).tell("go", false);
    await until(() => did.includes("refund"));
    await expect(client.fork(id, { id: "fork", from: "pack" })).rejects.toThrow("has compensated its work");
    await client.fork(id, { id: "fork", from: "pack", force: true });
    finish();
    await cluster.advance("10m");
    await client.deleteState(id, { force: true });
    await go();
    expect([await outputOf(forkId), did]).toEqual([held, ["charge", "refund"]]);
  });

  test("keeps the result of a step during which the refund began, and starts no child", async () => {
    let finish = (): void => undefined;
    const code = async (p: RunContext) => {
      await effect(p, "first");
      p.defer(() => effect(p, "refund"));
      await p.step("pack", async () => {
        did.push("pack");
        if (p.info.id === forkId) await new Promise<void>((resolve) => (finish = resolve));
      });
      return p.info.id === id ? p.inbox("go") : p.call(pay, null).then(() => "paid");
    };
    await begin(code, { workflows: [pay] });
    await client.fork(id, { id: "fork", from: "pack" });
    await until(() => did.length === 3);
    await client.run(id).cancel();
    await until(() => did.includes("refund"));
    finish();
    await cluster.advance("10m");
    expect([await outputOf(forkId), did]).toEqual([held, ["first", "pack", "pack", "refund"]]);
    await settled(client.run(forkId).resume());
    expect([await outputOf(forkId), did]).toEqual(["paid", ["first", "pack", "pack", "refund", "charge"]]);
  });
});

test.for<[string, string, () => Promise<unknown>]>([
  ["has made its own charge", "check", cancel],
  [
    "has an original that is terminated and deleted",
    "pack",
    () =>
      client
        .run(id)
        .terminate()
        .then(() => client.deleteState(id, { force: true })),
  ],
  ["has an original that has completed and is restarted", "pack", () => go(id).then(restart)],
  [
    "has an original that refunds only a later charge",
    "pack",
    () => settled(client.run(id).reset("check")).then(() => cancel()),
  ],
])("a fork ships if it %s", async ([, from, change]) => {
  await begin(order);
  await fork(from);
  await change();
  await go();
  expect(await outputOf(forkId)).toBe("shipped");
});

describe("a child that a fork shares with its original", () => {
  const held = pausedFor(/^This run would compensate pay\/1, which it shares with main\/\w+\..* terminate .* resume/);
  const sharing = async (p: RunContext) => {
    await p.step("first", () => null);
    await p.inbox("pay");
    await p.call(pay, null, { id: "1" });
    await p.step("book", () => null);
    p.defer(() => effect(p, "refund"));
    return packAndShip(p);
  };

  async function beginShared(payers = [id, forkId]): Promise<void> {
    await begin(sharing, { workflows: [pay] });
    await fork("first");
    for (const payer of payers) await settled(client.run(payer).tell("pay", null));
  }

  test.for<[string, () => Promise<unknown>, string[]]>([
    ["is open", () => Promise.resolve(), ["charge"]],
    ["has completed", () => go(id), ["charge", "ship"]],
    [
      "has refunded it and is deleted",
      () => cancel().then(() => client.deleteState(id, { force: true })),
      ["charge", "refund"],
    ],
  ])("is not refunded by the fork if the original %s", async ([, change, expected]) => {
    await beginShared();
    await change();
    await cancel(forkId);
    expect([await outputOf(forkId), did]).toEqual([held, expected]);
  });

  test("is refunded by the fork if the original is terminated", async () => {
    await beginShared();
    await client.run(id).terminate();
    await cancel(forkId);
    expect(did).toEqual(["charge", "refund"]);
  });

  test("is refunded by the fork after a resume, and then not by the original", async () => {
    await beginShared();
    await cancel(forkId);
    await settled(client.run(forkId).resume());
    await cancel();
    expect([await outputOf(forkId), await outputOf(), did]).toMatchObject([
      { Status: "cancelled" },
      held,
      ["charge", "refund"],
    ]);
  });

  test.for<[string, () => Promise<unknown>]>([
    ["is open", () => Promise.resolve()],
    ["has completed", () => go(id)],
  ])("is not refunded by the fork that has started it, if the original %s", async ([, change]) => {
    await beginShared([forkId, id]);
    await change();
    await cancel(forkId);
    expect([await outputOf(forkId), did.includes("refund")]).toEqual([held, false]);
  });

  test("is not refunded by the original if the fork has completed", async () => {
    await beginShared();
    await go();
    await cancel();
    expect([await outputOf(), did]).toEqual([held, ["charge", "ship"]]);
    await settled(client.run(id).resume());
    expect(did).toEqual(["charge", "ship", "refund"]);
  });

  test("is not refunded by the fork if another fork has completed", async () => {
    await beginShared();
    await settled(client.fork(id, { id: "second", from: "first", force: true }));
    await client.run(id).terminate();
    await client.run("main/second").tell("pay", null);
    await go("main/second");
    await cancel(forkId);
    expect([await outputOf(forkId), did]).toEqual([held, ["charge", "ship"]]);
  });

  test("is refunded by the original if it has replaced the child of a completed fork", async () => {
    await beginShared([forkId]);
    await go();
    await client.deleteState("pay/1", { force: true });
    await settled(client.run(id).tell("pay", null));
    await cancel();
    expect(did).toEqual(["charge", "ship", "charge", "refund"]);
  });

  test("is refunded by the fork if the original has only got its failure, and then does not pay for that run", async () => {
    await begin(sharing, { workflows: [workflow("pay", { version: 1 }, (p) => fragile(p, "charge"))] });
    await fork("first");
    await settled(client.run(id).tell("pay", null));
    await repair(() => client.run("pay/1").retry());
    await settled(client.run(forkId).tell("pay", null));
    await cancel(forkId);
    expect(did).toEqual(["charge", "refund"]);
    await expect(client.run(id).retry()).rejects.toThrow(/main\/fork has compensated its work, and pay\/1 was part/);
  });

  test("is refunded by the fork if the original has not reached it", async () => {
    await beginShared([forkId]);
    await cancel(forkId);
    expect(did).toEqual(["charge", "refund"]);
  });

  test.for([
    [id, forkId],
    [forkId, id],
  ])("is not refunded twice if both are cancelled at once: %s first", async (payers) => {
    await beginShared(payers);
    await settled(Promise.all(payers.map((run) => client.run(run).cancel())));
    expect(did.filter((one) => one === "refund").length).toBeLessThan(2);
    expect([await outputOf(), await outputOf(forkId)]).toContainEqual(held);
  });

  test("does not pay for the shipment after a reset of the fork that keeps it", async () => {
    await beginShared();
    await cancel();
    await settled(client.run(forkId).reset("pack", { force: true }));
    await go();
    expect([await outputOf(forkId), did]).toEqual([pausedFor(/main\/1 has compensated work/), ["charge", "refund"]]);
  });

  test("does not pay for the shipment of the fork after its refund", async () => {
    await beginShared();
    await cancel();
    await go();
    expect([await outputOf(forkId), did]).toEqual([pausedFor(/main\/1 has compensated work/), ["charge", "refund"]]);
  });
});

describe("the repair of an original", () => {
  const hasShipped = /main\/fork is a fork of main\/1, and has completed/;
  const warns = (text: RegExp) => ({ Warnings: expect.arrayContaining([expect.stringMatching(text)]) as string[] });

  async function beginFailed(rest: (p: RunContext) => PromiseLike<unknown> | null = () => null, options = {}) {
    const code = async (p: RunContext) => {
      await effect(p, "first");
      await fragile(p);
      await rest(p);
    };
    await begin(code, options);
  }

  test.for([{}, secret])("needs force if its fork has completed, with the worker options %#", async (options) => {
    await beginFailed(undefined, options);
    await repair(() => client.fork(id, { id: "fork", from: "ship" }));
    await expect(client.previewRetry(id)).rejects.toThrow(hasShipped);
    await expect(client.run(id).retry()).rejects.toThrow(/"force"/);
    expect(await client.run(id).reset("ship", { dryRun: true })).toMatchObject(warns(hasShipped));
    expect(await client.previewRetry(id, { force: true })).toMatchObject(warns(hasShipped));
    await repair(() => client.run(id).retry({ force: true }));
    expect(did).toEqual(["first", "ship", "ship"]);
  });

  test("needs force if a fork is open", async () => {
    await beginFailed((p) => p.inbox("go"));
    await repair(() => client.fork(id, { id: "fork", from: "ship" }));
    await expect(client.run(id).retry()).rejects.toThrow(/main\/fork is a fork of main\/1, and is still open/);
  });

  test("needs force if a failed fork has run a loop", async () => {
    const body = (n: number, p: RunContext) => (n === 0 ? fragile(p) : p.inbox("go")).then(() => n + 1);
    await begin((p) => effect(p, "first").then(() => p.loop(0, body)));
    await fork("first", id, "failing");
    await expect(client.run(id).retry()).rejects.toThrow('main/failing is a fork of main/1, and has executed "loop"');
  });

  test("needs force if a failed fork has started a child", async () => {
    const child = workflow("child", { version: 1 }, (p) => fragile(p).then(() => p.sleep("30d")));
    await begin((p) => effect(p, "first").then(() => p.call(child, null)), { workflows: [child] });
    await fork("first", id, "failing");
    await expect(client.run(id).retry()).rejects.toThrow('and has executed "spawn child"');
  });

  test("needs force for a settlement if its fork has done the later work", async () => {
    await beginFailed((p) => effect(p, "mail"));
    await repair(() => client.fork(id, { id: "fork", from: "ship" }));
    await expect(client.run(id).settle("ship", { value: null })).rejects.toThrow(hasShipped);
    await repair(() => client.run(id).settle("ship", { value: null }, { force: true }));
    expect(did).toEqual(["first", "ship", "mail", "mail"]);
  });

  test("needs force for a settlement too", async () => {
    await beginFailed();
    await repair(() => client.fork(id, { id: "fork", from: "ship" }));
    await expect(client.run(id).settle("ship", { value: null })).rejects.toThrow(hasShipped);
  });

  test("needs force for the retry of its parent", async () => {
    const child = workflow("child", { version: 1 }, (p) => fragile(p));
    await begin((p) => p.call(child, null, { id: "1" }), { workflows: [child] });
    await repair(() => client.fork("child/1", { id: "fork" }));
    await expect(client.run(id).retry()).rejects.toThrow(
      /child\/fork is a fork of child\/1, and has completed.* leave child/,
    );
    await repair(() => client.run(id).retry({ force: true }));
    expect([(await client.run(id).get()).Status, did]).toEqual(["completed", ["ship", "ship"]]);
  });

  test("makes the retry of its failed fork need force", async () => {
    await beginFailed();
    await fork("ship");
    await repair(() => client.run(id).retry());
    await expect(client.run(forkId).retry()).rejects.toThrow(
      /main\/1 is the original of main\/fork, was retried, and has completed/,
    );
  });

  test("does not hinder the retry of a later fork", async () => {
    await beginFailed();
    await repair(() => client.run(id).retry());
    outside.isDown = true;
    await fork("ship");
    expect((await client.previewRetry(forkId)).Warnings).toBeUndefined();
  });

  test("needs force if a terminated fork has finished a step", async () => {
    await begin((p) => order(p).then(() => fragile(p, "mail")));
    await fork("pack");
    await go(id);
    await client.run(forkId).terminate();
    await expect(client.previewRetry(id)).rejects.toThrow('has executed "step pack"');
  });

  test("needs force if a fork is deleted", async () => {
    await beginFailed();
    await repair(() => client.fork(id, { id: "fork", from: "ship" }));
    await client.deleteState(forkId, { force: true });
    await expect(client.previewRetry(id)).rejects.toThrow("main/fork is a fork of main/1, and is deleted");
  });

  test("says nothing of a fork that has failed at the same step", async () => {
    await beginFailed();
    await fork("ship");
    expect([outside.isDown, (await client.previewRetry(id)).Warnings]).toEqual([true, undefined]);
  });

  test("says nothing of the forks of an earlier run with its ID", async () => {
    await beginFailed();
    await repair(() => client.fork(id, { id: "fork", from: "ship" }));
    outside.isDown = true;
    await settled(restart());
    expect((await client.previewRetry(id)).Warnings).toBeUndefined();
  });
});
