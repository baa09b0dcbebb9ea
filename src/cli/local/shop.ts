/**
 * The shop of `slct dev --demo`: its workflows, and one run for each kind of trouble that the console can explain.
 */
import { setTimeout as pause } from "node:timers/promises";
import { ruleId } from "../../../protocol/frozen/limits.ts";
import type { Client } from "../../../sdk/client.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { activity, Failure, implement, otherwise, typed, worker, workflow, type Workflow } from "../../../sdk/sdk.ts";

type Card = "good" | "slow bank" | "bank down" | "declined";
type Order = { customer: string; total: number; card: Card };
type OrderVars = { city: string; total: number; reserved: string; receipt: string };
type Export = { customer: string; n: number };

const backlog = 7;
const approvalAbove = 1000;
const ordersMax = 500;
const trucks = "free-trucks";
const customers = ["acme", "globex", "initech"] as const;

/** Stands for a request to another service, which takes about `ms`. */
const ask = <T>(ms: number, response: T) => pause(ms * (0.8 + 0.4 * Math.random()), response);

const payment = workflow("payment", { version: 1 }, async (p, { total, card }: Order) => {
  await p.step("look up card", () => ask(70, { brand: "Visa", last4: "4242" }));
  const retry = { attempts: 100, first: "250ms", max: "1m" };
  return p.step(
    "charge",
    async ({ attempt }) => {
      await ask(130, null);
      if (card === "declined") throw new Failure("the card was declined", { code: "declined" });
      if (card === "bank down" || (card === "slow bank" && attempt < 3))
        throw new Error(attempt % 2 === 1 ? "the bank is busy (503)" : "the connection was reset");
      return { receipt: `R-${p.info.key}`, total };
    },
    { retry },
  );
});

const pack = activity<string, { parcel: string }>("warehouse", "pack", { timeout: "1m" });
const packing = implement(pack, (key) => ask(320, { parcel: `parcel ${key}` }));

const delivery = workflow("delivery", { version: 1 }, async (p, parcel: string) => {
  const truck = await p.recv<string>(trucks);
  return p.step("load", () => ask(200, `${parcel} is on ${truck}`));
});

const order = workflow(
  "order",
  { version: 3, signals: { approve: typed<boolean>() }, vars: typed<OrderVars>() },
  async (p, input: Order) => {
    const { key } = p.info;
    p.vars.city = input.customer === "initech" ? "Paris" : "Berlin";
    p.vars.total = input.total;
    const [shelf] = await Promise.all([
      p.step("reserve stock", () => ask(180, "shelf 4")),
      p.step("check for fraud", () => ask(340, { risk: 0.02 })),
    ]);
    p.vars.reserved = shelf;
    p.vars.receipt = (await p.call(payment, input, { id: key })).receipt;
    if (input.total > approvalAbove) {
      const response = await p.select({ approve: p.inbox("approve"), late: p.after("2 days") });
      if (response.tag === "late" || !response.value)
        throw new Failure("the order was not approved", { code: "refused" });
    }
    const { parcel } = await p.call(pack, key);
    p.spawn(delivery, parcel, { id: key });
    await p.step("send confirmation", () => ask(110, `mail to ${input.customer}`));
    return parcel;
  },
);

/** Each order brings one truck, so the line of deliveries keeps its length. */
const shop = workflow("shop", { version: 1 }, (p) =>
  p.loop(1050, async (n, p) => {
    await p.sleep("8s");
    const customer = customers[n % customers.length] ?? "acme";
    const total = await p.step("take order", () => ask(40, 20 + Math.floor(Math.random() * 200)));
    p.spawn(order, { customer, total, card: n % 4 ? "good" : "slow bank" }, { id: `${n}`, labels: { customer } });
    await p.select({ sent: p.send(trucks, `truck ${1 + (n % 3)}`), nobody: otherwise() });
    return n < 1050 + ordersMax ? n + 1 : p.done();
  }),
);

/** Each customer gets two exports at once. One has asked for many, and each that ends asks for the next. */
const exportsAtOnce = { limit: 2, key: ({ customer }: Export) => customer };
const exporting: Workflow<Export, string> = workflow(
  "export",
  { version: 1, concurrency: exportsAtOnce },
  async (p, { customer, n }: Export) => {
    const file = await p.step("ask the archive", () => ask(90, `${customer}-${n}.csv`));
    await p.sleep("2m");
    if (n < ordersMax) p.spawn(exporting, { customer, n: n + backlog }, { id: `${n + backlog}` });
    return file;
  },
);

/** A schedule starts it every minute, and each run takes longer. So one run is queued, and later ones are skipped. */
const stocktake = workflow("stocktake", { version: 1 }, async (p) => {
  await p.sleep("90s");
  return p.step("count the shelves", () => ask(120, 412));
});

const report = (version: number) => workflow("report", { version }, (p) => p.step("sum up", () => ask(90, "report")));

/** A release has changed the first step, and has kept the version. */
const invoice = (first: string) =>
  workflow("invoice", { version: 1, signals: { paid: typed<boolean>() } }, async (p) => {
    await p.step(first, () => ask(60, 19));
    await p.inbox("paid");
    return p.step("book", () => ask(60, "booked"));
  });

const refund = workflow("refund", { version: 1 }, async (p) => {
  const found = await p.step("find order", () => ask(50, JSON.parse("{}") as { lines: string[] }));
  return found.lines.length;
});

/** Each of the two waits for the result of the other. */
const waitingFor = (name: string, other: string) =>
  workflow(name, { version: 1 }, async (p) => {
    await p.step("read the books", () => ask(80, true));
    await p.run(`${other}/${p.info.key}`).result();
  });
const ledger = waitingFor("ledger", "audit");
const audit = waitingFor("audit", "ledger");

/** The order that waits for its approval. */
export const largeOrder = "order/1042";
export const demoSchedule = "shelves";
/** The limit at which exports wait. */
export const demoLimit = ruleId({ kind: "concurrency", name: exporting.name, isShared: false, isKeyed: true });
/** A query that finds some of the orders. */
export const demoQuery = 'vars.city == "Berlin" && vars.total > 50';

/** Starts the workers and the runs. @returns a function that stops the workers */
export async function openShop(client: Client): Promise<() => Promise<unknown>> {
  // The demo has failures on purpose, so its workers do not warn about them.
  const common = { client, warn: () => undefined, stopOn: [] };
  const workflows = [shop, order, payment, delivery, exporting, report(5), report(6), refund, ledger, audit];
  const lastRelease = worker({ ...common, name: "billing-1", workflows: [invoice("add tax")], linger: 0 });
  const workers = [
    lastRelease,
    worker({ ...common, name: "shop-1", workflows }),
    worker({ ...common, name: "warehouse-1", activities: [packing] }),
    worker({ ...common, name: "office-1", workflows: [stocktake, ...scheduler.workflows] }),
  ];
  const close = () => Promise.all(workers.map((one) => one.stop()));
  try {
    const run = await client.start(invoice("add tax"), null, { id: "88" });
    await startRuns(client);
    await client.getState(run.id, { until: "waiting", wait: "10s" });
    await lastRelease.stop();
    workers.push(worker({ ...common, name: "billing-2", workflows: [invoice("add discount")] }));
    await run.tell("paid", true);
    return close;
  } catch (error) {
    await close();
    throw error;
  }
}

async function startRuns(client: Client): Promise<void> {
  const orders: Record<string, Order> = {
    1042: { customer: "acme", total: 4800, card: "slow bank" },
    1043: { customer: "globex", total: 120, card: "bank down" },
    1044: { customer: "initech", total: 75, card: "declined" },
    1045: { customer: "acme", total: 30, card: "good" },
  };
  for (const [id, input] of Object.entries(orders))
    await client.start(order, input, { id, labels: { customer: input.customer } });
  for (let n = 1036; n <= 1041; n++) await client.start(delivery, `parcel ${n}`, { id: `${n}` });
  for (let n = 1; n <= backlog; n++) await client.start(exporting, { customer: "acme", n }, { id: `${n}` });
  await client.start(report(7), null, { id: "weekly" });
  await client.start(refund, null, { id: "977" });
  await client.start(ledger, null, { id: "december" });
  await client.start(audit, null, { id: "december" });
  await client.start(shop, null, { id: "demo" });
  await schedules(client).set(demoSchedule, stocktake, null, { every: "1m", overlap: "queue" });
  await schedules(client).trigger(demoSchedule);
}
