/**
 * The workflows of the soak test. Each step has a side effect, and then takes some time, in which its worker may die.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { activity, batch, Failure, object, process as durable } from "../../sdk/sdk.js";
import type { ProcessContext, StepOptions } from "../../sdk/sdk.js";
import { addEffect } from "./effects.js";

export interface Order {
  /** The ID of the run. A fork has that of its original. */
  readonly run: string;
  readonly amount: number;
}

export const limits = { ofTenant: 1, ofAll: 2, startsPerSecond: 3 } as const;
export const tickMs = 5000;
const workMs = 150;

/** While this file exists, the order cannot be shipped. */
export function strikeFile(dir: string, run: string): string {
  return join(dir, `strike-${encodeURIComponent(run)}`);
}

export type Workflows = ReturnType<typeof workflows>;

export function workflows(dir: string) {
  const work = (p: ProcessContext, step: string, run = p.info.id, options: StepOptions = {}) =>
    p.step(
      step,
      async ({ idempotencyKey: key }) => {
        if (step === "ship" && existsSync(strikeFile(dir, run))) throw new Failure("no courier", { code: "strike" });
        addEffect(dir, { run, step, key });
        await pause(workMs);
      },
      options,
    );
  const version = 1;
  const tax = activity<Order, number>("python", "tax");
  const pack = durable("pack", { version }, (p, run: string) => work(p, "pack", run));
  const till = object("till", { version }, { initial: () => 0, handlers: { add: (o, n: number) => (o.state += n) } });

  const order = durable("order", { version }, async (p, given: Order) => {
    await work(p, "reserve");
    await p.call(pack, given.run);
    const total = await p.call(tax, given);
    const { value: by } = await p.select({ approved: p.inbox<string>("approve") });
    await work(p, "charge", p.info.id, { retry: { attempts: 1 } }).then(null, (error: unknown) => {
      if (!(error instanceof Failure) || error.code !== "worker_died") throw error;
    });
    await p.call(till.of("shop").add, given.amount);
    await p.sleep("500ms");
    await work(p, "ship");
    return `${total}, approved by ${by}`;
  });

  const booking = durable("booking", { version }, async (p) => {
    await work(p, "book");
    p.defer(() => work(p, "release"));
    p.vars["isBooked"] = true;
    await p.sleep("1 day");
  });

  const concurrency = [{ key: (tenant: string) => tenant, limit: limits.ofTenant }, limits.ofAll];
  const report = durable<string, void>("report", { version, concurrency }, async (p) => {
    await work(p, "open");
    await work(p, "close");
  });
  const mail = durable("mail", { version, rate: `${limits.startsPerSecond}/s` }, (p) => work(p, "send"));
  const insert = durable("insert", { version }, (p, rows: string[]) =>
    Promise.all(rows.map((row) => work(p, "insert", row))),
  );
  const rows = batch("rows", insert, { maxSize: 5, maxWait: "1s" });
  const tick = durable("tick", { version }, (p) => work(p, "tick"));

  const processes = [order, pack, booking, report, mail, insert, rows, tick, ...till.processes];
  return { order, booking, report, mail, rows, tick, till, processes };
}
