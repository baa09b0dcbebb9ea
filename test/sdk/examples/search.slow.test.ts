/**
 * The examples of search and namespaces, also with a crash at every write.
 */
import { expect, test } from "vitest";
import { scheduler, schedules } from "slct/schedules";
import { explore } from "slct/testing";
import { bill, invoice, openShop, overview } from "../../../examples/search.ts";
import { startLocalServer } from "../../api/local-server.ts";

test("each invoice is found and counted once", () =>
  explore(invoice, {
    runs: 3,
    scenario: async ({ client }) => {
      const all = [await bill(client, "甲", 0), await bill(client, "甲", 5), await bill(client, "乙", 0)];
      await Promise.allSettled(all.map((one) => one.result()));
      expect(await overview(client, "甲")).toEqual({ failed: [all[0]?.id], done: 1 });
    },
  }));

test("a schedule and its runs stay in their namespace", () =>
  explore([invoice, ...scheduler.workflows], {
    runs: 3,
    namespace: "shop",
    scenario: async (cluster) => {
      const [shop, bank] = [cluster.newClient({ namespace: "shop" }), cluster.newClient({ namespace: "bank" })];
      await bank.start(invoice, 1, { id: "1" });
      await schedules(shop).set("often", invoice, 3, { every: "40s" });
      expect(await shop.run((await shop.start(invoice, 2, { id: "1" })).id).result()).toBe(2);
      expect((await shop.listStates({ type: "invoice" })).States.length).toBeGreaterThan(1);
      const { States } = await cluster.client.listStates();
      expect(States.filter(({ ID }) => !ID.startsWith("shop:"))).toMatchObject([{ ID: "bank:invoice/1", Version: 1 }]);
    },
  }));

test("the service has the whole name", async () => {
  const server = await startLocalServer();
  const { client, running } = openShop(server.url);
  await client.start(invoice, 1, { id: "17" });
  const answer = await fetch(`${server.url}/state/shop:invoice%2F17?until=waiting&wait=20`);
  expect(await answer.json()).toMatchObject({ ID: "shop:invoice/17", Status: "waiting" });
  await running.stop();
  await server.close();
});
