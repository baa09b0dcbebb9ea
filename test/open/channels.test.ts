/** A value that a channel has accepted reaches exactly one run that uses it. */
import { expect, test } from "vitest";
import { channel, check, workflow, type RunContext } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { attempt, client, cluster, count, effect, effects, outside, useStage, work } from "./stage.js";

useStage();

const order = workflow("order", { version: 1 }, async (p) => {
  const { tag } = await p.select({ van: p.send("van", "a piano"), late: p.after("2h") });
  await effect(p, tag === "van" ? "confirm" : "apologize");
});
const courier = workflow("courier", { version: 1 }, async (p, fleet: string) => {
  await p.recv(fleet);
  await effect(p, "drive");
});

/** Lets the run reach its first wait. */
async function waiting<T>(start: Promise<T>): Promise<T> {
  const run = await start;
  await cluster.advance("1s");
  return run;
}
const startOrder = () => waiting(client.start(order, null));
const startCourier = (fleet = "van") => waiting(client.start(courier, fleet));

test.fails("A cancelled run sends nothing, even if no worker has seen the cancellation yet.", async () => {
  work(courier);
  const worker = work(order);
  const run = await startOrder();
  await worker.stop();
  expect(await run.cancel()).toBe(true);
  await startCourier();
  work(order);
  await cluster.advance("1m");
  rule(effects()).toEqual([]);
});

test.fails("A cancelled run receives nothing, even if no worker has seen the cancellation yet.", async () => {
  work(order);
  const worker = work(courier);
  const first = await startCourier();
  await startCourier();
  await worker.stop();
  expect(await first.cancel()).toBe(true);
  await startOrder();
  work(courier);
  await cluster.advance("3h");
  rule(count("drive"), effects().join()).toBe(1);
});

test.fails("A select over two branches that each send a job delivers it at most once.", async () => {
  const offer = (p: RunContext, fleet: string) => p.go(async (p) => void (await p.send(fleet, "a piano")));
  const either = workflow("either", { version: 1 }, async (p) => {
    await p.select({ bike: offer(p, "bike"), van: offer(p, "van") });
  });
  work(either, courier);
  await startCourier("bike");
  await startCourier("van");
  await client.start(either, null);
  await cluster.advance("1m");
  rule(count("drive")).toBeLessThanOrEqual(1);
});

test.fails("A job that fails the schema of its receiver stays, or its sender learns of it.", async () => {
  const validate = (value: unknown) => (outside.hasBug ? { issues: [{ message: "a field is missing" }] } : { value });
  const van = channel("van", { "~standard": { version: 1, vendor: "test", validate } });
  const strict = workflow("strict", { version: 1 }, async (p) => {
    await p.recv(van);
    await effect(p, "drive");
  });
  work(order);
  const worker = work(strict);
  const run = await waiting(client.start(strict, null));
  await startOrder();
  await worker.stop();
  outside.hasBug = false;
  work(strict);
  await attempt(run.resume());
  await cluster.advance("3h");
  rule(count("drive"), effects().join()).toBe(count("confirm"));
});

test.fails("A deployment that renames a channel loses no job, or the check or the run reports it.", async () => {
  const driver = (version: number, fleet: string) =>
    workflow("driver", { version, migrate: version > 1 }, (p) =>
      p.loop(0, async (trips, p) => {
        const { tag } = await p.select({ job: p.recv(fleet), rest: p.after("8h") });
        if (tag === "job") await effect(p, "drive");
        return trips + 1;
      }),
    );
  const [first, second] = [driver(1, "van"), driver(2, "van-berlin")];
  work(order);
  const worker = work(first);
  const run = await waiting(client.start(first, null));
  const { ok } = await check({ client, workflows: [second, order] });
  await worker.stop();
  work(second);
  await cluster.advance("1m");
  await startOrder();
  await cluster.advance("1 day");
  const isReported = !ok || (await run.get()).Problem !== undefined;
  rule(isReported || count("drive") === count("confirm"), effects().join()).toBe(true);
});

test.fails("A job that a terminated run has received returns to its channel, or is listed.", async () => {
  work(order);
  const worker = work(courier);
  const first = await startCourier();
  await startCourier();
  await worker.stop();
  await startOrder();
  await attempt(first.terminate("no worker has its version"));
  work(courier);
  await cluster.advance("3h");
  const { Findings } = await client.listFindings();
  const { Unread = {} } = await first.get();
  const isListed = Findings.some(({ Members }) => Members.includes(first.id)) || Object.keys(Unread).length > 0;
  rule(isListed || count("drive") === count("confirm"), effects().join()).toBe(true);
});
