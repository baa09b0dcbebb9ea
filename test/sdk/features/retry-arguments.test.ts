/** Which runs a retry reaches: IDs, filters, and whole names of other namespaces. */
import { expect, test } from "vitest";
import { Failure, workflow } from "../../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

/** An order whose payment has failed after its charge. */
async function failedOrder(namespace?: string) {
  const ran: string[] = [];
  const payment = workflow("payment", { version: 1, concurrency: 1 }, async (p) => {
    await p.step("charge", () => void ran.push("charge"), { retry: { attempts: 1 } });
    await p.step("receipt", () => {
      if (ran.push("receipt") === 2) throw new Failure("mail is down");
    });
  });
  const order = workflow("order", { version: 1 }, (p) => p.call(payment, null, { id: "1" }));
  quietWorker({ workflows: [order, payment], namespace });
  const client = cluster.newClient({ namespace });
  const started = await client.start(order, null, { id: "1", labels: { tenant: "a" } });
  await failureOf(started.result());
  return { ran, client, started, order };
}

test.each(["shop:order/1", { prefix: "shop:order/" }])("a retry of %j stays in the namespace", async (which) => {
  const [shop, other] = [await failedOrder("shop"), await failedOrder()];
  await (typeof which === "string" ? cluster.client.run(which).retry() : cluster.client.changeRuns("retry", which));
  await shop.started.result();
  await cluster.untilQuiescent();
  expect(shop.ran).toEqual(["charge", "receipt", "receipt"]);
  expect(other.ran).toEqual(["charge", "receipt"]);
});

test("a retry by the whole name opens a rejected promise again", async () => {
  const asking = workflow("asking", { version: 1 }, async (p) => {
    const answer = p.promise();
    p.vars["id"] = answer.id;
    return answer;
  });
  quietWorker({ workflows: [asking], namespace: "shop" });
  const client = cluster.newClient({ namespace: "shop" });
  const started = await client.start(asking, null, { id: "a:b" });
  const id = (await started.vars({ until: "id" })).id as string;
  await client.reject(id, new Failure("no"));
  await failureOf(started.result());
  await cluster.client.run("shop:asking/a:b").retry();
  await client.resolve(id, "yes");
  expect(await started.result()).toBe("yes");
});

test("what names no run is refused", async () => {
  const { client, started, ran } = await failedOrder();
  for (const slip of [undefined, null, "", 7, [started.id], started, Promise.resolve(started), { type: "order" }])
    await expect((async () => client.run(slip as never).retry())()).rejects.toMatchObject({ code: "bad_id" });
  await cluster.untilQuiescent();
  expect(ran).toHaveLength(2);
});

test("other calls that change many refuse a slip too", async () => {
  const client = cluster.newClient({ namespace: "shop" });
  const calls = [
    ...["order/1", { prefx: "a" }, { prefix: undefined }, { uri: "" }].map((one) => client.resumeStates(one as never)),
    client.deleteChannels(undefined as never),
    client.poll({ prefx: "a" } as never),
    client.deleteState("a", { force: true, ifversion: 1 } as never),
  ];
  const errors = await Promise.all(calls.map(failureOf));
  expect(errors.map(({ code }) => code)).toEqual(calls.map(() => "bad_request"));
});
