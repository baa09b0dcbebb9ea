import { beforeAll, describe, test, vi } from "vitest";
import { worker, workflow } from "../../../sdk/sdk.ts";
import { needs } from "../../needs.ts";
import { checkViews, screens, see, withConsole } from "./visit.ts";

const order = workflow("order", { version: 1 }, (p, chan: string) => p.send(chan, "pizza"));
const courier = workflow("courier", { version: 1 }, (p, chan: string) => p.recv(chan));

describe.runIf(needs("chromium"))("the console, with values of channels", () => {
  const { visit, client } = withConsole();

  beforeAll(async () => {
    const api = client();
    const untilWaiting = (chan: string, count: number) =>
      vi.waitUntil(async () => (await api.listWaiters(chan)).Waiters.length === count, 30_000);
    const couriers = worker({ client: api, workflows: [courier] });
    const ada = await api.start(courier, "vans", { id: "ada" });
    const bob = await api.start(courier, "bikes", { id: "bob" });
    for (const chan of ["vans", "bikes"]) await untilWaiting(chan, 1);
    await couriers.stop();
    const orders = worker({ client: api, workflows: [order] });
    await (await api.start(order, "vans", { id: "1" })).result();
    // This worker dies with the value, so the termination lists it.
    await api.poll({ prefix: "courier/" });
    await ada.terminate();
    await (await api.start(order, "bikes", { id: "2" })).result();
    await bob.terminate();
    await api.start(order, "bikes", { id: "3" });
    await api.start(order, "bikes", { id: "4", priority: 7 });
    await untilWaiting("bikes", 2);
    await orders.stop();
    await api.pauseState("order/3");
  });

  const views = {
    "channel/bikes": /order.4 priority 7.*"pizza".*Value 1 of order.2 returned/,
    "run/courier/ada": /recv vans unread.*Unread/,
    "run/courier/bob": /recv bikes returned/,
    "run/order/3": /nothing at shared channels until it is resumed/,
    overview: /courier.ada has unread signals or values.*1 value from vans/,
  };

  test.each(screens)("shows the line, and each returned or listed value: %s", async (colorScheme, width) => {
    await checkViews(await visit(""), views, { colorScheme, width });
  });

  test("shows a listed value with its sender", async () => {
    const page = await visit("run/courier/ada");
    await page.locator(".choose", { hasText: "unread" }).click();
    await see(page, /has not dealt with it.*From order.1.*"pizza"/, "Details");
  });
});
