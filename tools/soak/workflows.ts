/**
 * The TypeScript workflows of the soak test.
 */
import type { WorkflowRef } from "slct/client";
import { activity, batch, Failure, object, typed, workflow } from "slct/sdk";
import { isOnStrike, workIn, type Work } from "./work.ts";

export interface Order {
  /** The ID of the run. A fork has that of its original. */
  readonly run: string;
  readonly amount: number;
}

export const limits = { ofTenant: 1, ofAll: 2, startsPerSecond: 3, ofDatabase: 3, seats: 10 } as const;
export const tickMs = 5000;
const version = 1;

export type Workflows = ReturnType<typeof workflows>;

/** @param isNew whether the worker has the second version of `subscription` */
export function workflows(dir: string, { isNew = false } = {}) {
  const work = workIn(dir);
  const till = object("till", { version }, { initial: () => 0, handlers: { add: (o, n: number) => (o.state += n) } });
  const named = {
    ...selling(work, till.of("shop").add),
    ...limited(work),
    ...repairable(work, dir),
    licence: licence(work),
    subscription: subscription(work, isNew),
    scan: scan(work),
    tick: workflow("tick", { version }, (p) => work(p, "tick")),
  };
  return { ...named, till, all: [...Object.values(named), ...till.workflows] };
}

function selling(work: Work, addToTill: WorkflowRef<number, number>) {
  const tax = activity<Order, number>("python", "tax");
  const pack = workflow("pack", { version }, (p, run: string) => work(p, "pack", run));

  const order = workflow("order", { version, signals: { approve: typed<string>() } }, async (p, given: Order) => {
    await work(p, "reserve");
    await p.call(pack, given.run);
    const total = await p.call(tax, given);
    const { value: by } = await p.select({ approved: p.inbox("approve") });
    await work(p, "charge", p.info.id, { retry: { attempts: 1 } }).then(null, (error: unknown) => {
      if (!(error instanceof Failure) || error.code !== "worker_died") throw error;
    });
    await p.call(addToTill, given.amount);
    await p.sleep("500ms");
    await work(p, "ship");
    return `${total}, approved by ${by}`;
  });

  const booking = workflow("booking", { version }, async (p) => {
    await work(p, "book");
    p.defer(() => work(p, "release"));
    p.vars["isBooked"] = true;
    await p.sleep("1 day");
  });
  return { pack, order, booking };
}

function limited(work: Work) {
  const concurrency = [{ key: (tenant: string) => tenant, limit: limits.ofTenant }, limits.ofAll];
  const report = workflow<string, void>("report", { version, concurrency }, async (p) => {
    await work(p, "open");
    await work(p, "close");
  });
  const mail = workflow("mail", { version, rate: `${limits.startsPerSecond}/s` }, (p) => work(p, "send"));
  const insert = workflow("insert", { version }, (p, rows: string[]) =>
    Promise.all(rows.map((row) => work(p, "insert", row))),
  );
  const rows = batch("rows", insert, { maxSize: 5, maxWait: "1s" });

  const query = workflow("query", { version }, (p, tables: number[]) =>
    p.map(
      tables,
      async (table, p) => {
        const place = await p.take("database");
        await work(p, "open", `${p.info.id}/${table}`);
        await work(p, "close", `${p.info.id}/${table}`);
        p.free(place);
        return table * table;
      },
      { concurrency: limits.ofDatabase + 1 },
    ),
  );
  return { report, mail, insert, rows, query };
}

function repairable(work: Work, dir: string) {
  const transfer = workflow("transfer", { version }, async (p) => {
    const connect = () => {
      if (isOnStrike(dir, { run: p.info.id, step: "connect" })) throw new Error("the bank is down");
    };
    await p.step("connect", connect, { retry: { first: "1h", max: "1h" } });
    await work(p, "wire");
  });

  const letter = workflow("letter", { version }, async (p) => {
    const run = p.info.id;
    await work(p, "draft");
    const address = await p.step("look up", () => (isOnStrike(dir, { run, step: "look up" }) ? "old" : "new"));
    await work(p, "post", `${run}/${address}`);
    return address;
  });
  return { transfer, letter };
}

function licence(work: Work) {
  const signals = { stop: typed<null>() };
  const requests = { add: { input: typed<number>(), output: typed<number>() } };
  return workflow("licence", { version, signals, requests }, (p) =>
    p.loop<number, number>(0, async (seats, p) => {
      const r = await p.select({ add: p.request("add"), stop: p.inbox("stop") });
      if (r.tag === "stop") return p.done(seats);
      const wanted = seats + r.value;
      if (wanted > limits.seats) {
        r.refuse("the licence is full", "full");
        return seats;
      }
      await work(p, "bill", `${p.info.id}/${wanted}`);
      r.reply(wanted);
      return wanted;
    }),
  );
}

/** Workers of both versions run side by side. The second one adds a step before the wait, and one after it. */
function subscription(work: Work, isNew: boolean) {
  const code = isNew ? { version: 2, migrate: true } : { version };
  return workflow("subscription", { ...code, signals: { stop: typed<null>() } }, async (p) => {
    await work(p, "subscribe");
    if (isNew && p.since(2)) await work(p, "welcome");
    await p.inbox("stop");
    if (isNew && p.since(2)) await work(p, "thank");
    await work(p, "unsubscribe");
  });
}

/** Its input, the result of a step, the input and result of a Python child and its own result are large values. */
function scan(work: Work) {
  return workflow("scan", { version, signals: { go: typed<null>() } }, async (p, image: Uint8Array) => {
    const reversed = await p.step("reverse", () => image.slice().reverse());
    await work(p, "store");
    await p.inbox("go");
    return p.call(workflow<Uint8Array, Uint8Array>("double"), reversed);
  });
}
