/**
 * One event for many runs: a closed channel for an event that happens once, and a signal to all runs that match a filter.
 */
import { channel, typed, workflow, type Client } from "slct/sdk";

const launch = (product: string) => channel<never, { price: number }>(`launch-${product}`);

export const preorder = workflow("preorder", { version: 1 }, async (p, product: string) => {
  const r = await p.select({ launched: p.recv(launch(product)), late: p.after("90 days") });
  return r.tag === "late" ? "no launch" : `ordered for ${r.value.price} EUR`;
});

export const shipment = workflow(
  "shipment",
  { version: 1, signals: { blocked: typed<string>() }, vars: typed<{ customer: string }>(), labels: ["customer"] },
  async (p, customer: string) => {
    p.vars.customer = customer;
    const r = await p.select({ blocked: p.inbox("blocked"), due: p.after("5s") });
    return r.tag === "blocked" ? `stopped: ${r.value}` : "shipped";
  },
);

export const workflows = [preorder, shipment];

export async function* demo(client: Client): AsyncGenerator<string> {
  yield* launchOnce(client);
  yield* blockCustomer(client, crypto.randomUUID());
}

async function* launchOnce(client: Client): AsyncGenerator<string> {
  const early = await Promise.all([1, 2].map(() => client.start(preorder, "piano")));
  for (const run of early) await run.get({ until: "waiting", wait: "10s" });

  await client.closeChannel(launch("piano"), { price: 900 });

  const late = await client.start(preorder, "piano");
  for (const run of [...early, late]) yield await run.result();

  // When no further run needs the event:
  await client.deleteChannel(launch("piano"));
}

async function* blockCustomer(client: Client, eventId: string): AsyncGenerator<string> {
  const runs = await Promise.all(["7", "7", "8"].map((customer) => client.start(shipment, customer)));
  for (const run of runs) await run.vars({ until: "customer" });

  const filter = { type: "shipment", labels: { customer: "7" } };
  await client.changeRuns("tell", filter, { name: "blocked", value: "unpaid invoice", requestId: eventId });

  for (const run of runs) yield await run.result();
}
