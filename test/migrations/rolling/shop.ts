/** An application with objects, activities, flows, limits and a schedule. */
import { appendFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import type * as sdk from "../../../sdk/sdk.ts";
import type { Release } from "./builds.ts";

export type Shop = ReturnType<typeof shopOf>;

export const namespace = "shop";
/** The nodes can stall for a long time on a busy machine. */
export const patience = { retry: { timeoutMs: 120_000 } };
export const tickEveryMs = 2000;
export const packersMax = 2;
/** Workers move a result of this size out of the data of a run. */
export const receiptLength = 3000;

/** Each side effect adds a line to the file `effects` in `dir`. No idempotency key hides a repetition. */
export function shopOf(release: Release, dir: string) {
  const { workflow, activity, implement, object, flow, step, typed, Failure } = release;
  const effect = (line: string) => (appendFileSync(join(dir, "effects"), `${line}\n`), line);
  const work = (p: sdk.RunContext, name: string, id: string | number) => p.step(name, () => effect(`${name} ${id}`));
  const version = 1;

  const numbers = object("numbers", { version }, { initial: () => 0, handlers: { next: (o) => ++o.state } });
  const ship = activity<string, string>("post", "ship");
  const order = workflow("order", { version, signals: { paid: typed<string>() } }, async (p, id: string) => {
    const say = (...words: string[]) =>
      p.step("say", async (step) => {
        for (const word of words) await step.publish("news", word);
      });
    const receipt = await p.step("reserve", () => effect(`reserve ${id}`).padEnd(receiptLength));
    await say("a", "b", "c");
    const payer = await p.inbox("paid");
    await say("d", "e");
    await work(p, "number", await p.call(numbers.of("orders").next, null));
    return [receipt.length, payer, await p.call(ship, id)];
  });

  const invoice = workflow("invoice", { version }, async (p, id: string) => {
    await work(p, "print", id);
    return p.step("charge", () => {
      if (!existsSync(join(dir, `account-${id}`))) throw new Failure(effect(`refuse ${id}`));
      return effect(`charge ${id}`);
    });
  });

  const book = activity<sdk.StepInput<string>, string>("travel", "book");
  const confirm = workflow("confirm", { version }, (p, { request }: sdk.StepInput<string>) =>
    p.recv<string>(`confirm-${request.body}`),
  );
  const flight = step("flight", { endpoint: book });
  const confirmed = step("confirmed", { endpoint: confirm, requires: [flight] });
  const trip = flow("trip", [flight, confirmed, step("hotel", { endpoint: book, requires: [confirmed] })]);

  const pack = workflow("pack", { version, concurrency: packersMax, rate: "100/s" }, async (p, id: string) => {
    await work(p, "enter", id);
    return work(p, "leave", id);
  });
  type Job = { readonly tenant: string; readonly n: number; readonly text: string };
  const concurrency = { key: ({ tenant }: Job) => tenant, limit: 1 };
  const report = workflow(
    "report",
    { version, concurrency, signals: { go: typed<null>() } },
    async (p, { tenant, n, text }: Job) => {
      p.vars["opened"] = await work(p, `open ${n}`, tenant);
      await p.inbox("go");
      await work(p, `close ${n}`, tenant);
      return text.length;
    },
  );

  const tick = workflow("tick", { version }, (p) => work(p, "tick", p.info.id));
  const ping = workflow("ping", { version }, async (p, id: string) => [
    await work(p, "ping", id),
    await work(p, "pong", id),
  ]);

  const workflows = { order, invoice, confirm, pack, report, tick, ping };
  const library = [...numbers.workflows, ...release.flowWorkflows(), ...release.scheduler.workflows];
  const activities = [
    implement(ship, (id) => effect(`ship ${id}`)),
    implement(book, ({ step, request }) => effect(`${step} ${request.body}`)),
  ];
  return { ...workflows, trip, workflows: [...Object.values(workflows), ...library], activities };
}
