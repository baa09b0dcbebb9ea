/** Which runs a retry reaches: handles, filters, and whole names of other namespaces. */
import { expect, test } from "vitest";
import { Failure, typed, workflow } from "../../../sdk/sdk.js";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.js";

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
  expect(await cluster.client.retry(which as string)).toBeTruthy();
  await shop.client.result(shop.started);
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
  const { id } = await client.vars<{ id: string }>(started.id, { until: (vars) => vars.id });
  await client.reject(id, new Failure("no"));
  await failureOf(started.result());
  await cluster.client.retry("shop:asking/a:b");
  await client.resolve(id, "yes");
  expect(await started.result()).toBe("yes");
});

test("what names no run is refused, and a handle names one", async () => {
  const { client, started, order, ran } = await failedOrder();
  const slips = [
    ...[undefined, null, "", 7, [], [started.id], order, Promise.resolve(started), await client.getState(started.id)],
    ...[{}, { all: false }, { all: "yes" }, { id: undefined }, { status: "failed" }, { prefix: "" }, { labels: {} }],
    ...[{ type: undefined, since: "1h" }, { labels: { tenant: undefined } }, { since: NaN }],
    ...[
      { type: "order", limit: 1 },
      { all: true, limit: 1 },
      { type: "order", status: "paused" },
    ],
  ];
  for (const slip of slips) await expect(client.retry(slip as never)).rejects.toMatchObject({ code: "bad_request" });
  await expect(client.retry({ label: { tenant: "a" } } as never)).rejects.toThrow("`label` (did you mean `labels`?)");
  await expect(client.retry({ type: "order" }, { dryRun: true } as never)).rejects.toThrow("`dryRun`");
  await cluster.untilQuiescent();
  expect(ran).toHaveLength(2);
  expect(await client.retry(started)).toBe(true);
  await client.result(started);
});

test("a filter of a list of failed runs also retries them", async () => {
  const { client } = await failedOrder();
  const filter = { type: "order", labels: { tenant: "a" }, status: "failed" } as const;
  expect(await client.retry(filter)).toBe(1);
});

test("other calls that change many refuse a slip too", async () => {
  const client = cluster.newClient({ namespace: "shop" });
  const calls = [
    ...["order/1", { prefx: "a" }, { prefix: undefined }, { uri: "" }].map((one) => client.resumeStates(one as never)),
    client.deleteChannels(undefined as never),
    client.poll({ prefx: "a" } as never),
    client.deleteState("a", { force: true, ifversion: 1 } as never),
    client.cancel(undefined as never),
  ];
  const errors = await Promise.all(calls.map(failureOf));
  expect(errors.map(({ code }) => code)).toEqual(calls.map(() => "bad_request"));
});

test("tell, vars and cancel take a handle for its ID", async () => {
  const { client } = cluster;
  const waiting = workflow("waiting", { version: 1, signals: { in: typed<string>() } }, async (p) => {
    p.vars["got"] = await p.inbox("in");
    await p.sleep("1h");
  });
  quietWorker({ workflows: [waiting] });
  const started = (await client.start(waiting)) as never;
  await client.tell(started, "in", 7);
  expect(await client.vars(started, { until: ({ got }) => got })).toEqual({ got: 7 });
  expect(await client.cancel(started)).toBe(true);
});
