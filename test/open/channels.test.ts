/** A value of a shared channel has one winner and is never lost, also in stopped code, in a race and in a child. */
import { test } from "vitest";
import { encrypted, workflow } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { client, cluster, useStage, work } from "./stage.ts";

useStage();

const order = workflow("order", { version: 1 }, async (p, fleet: string) => void (await p.send(fleet, "ramen")));

/** The number of the fleets that have a job for a courier. */
async function jobsIn(...fleets: string[]): Promise<number> {
  const results = await Promise.all(fleets.map((fleet) => client.recv(fleet).catch(() => undefined)));
  return results.filter((result) => result?.ok).length;
}

test.fails("A scope that times out while it collects values lists or returns those that it has.", async () => {
  const courier = workflow("courier", { version: 1 }, (p) =>
    p.scope(async (p) => [await p.recv("van"), await p.recv("van")], { timeout: "5m" }).catch(() => null),
  );
  work(courier, order);
  const run = await client.start(courier, null);
  await client.start(order, "van");
  await cluster.advance("1h");
  rule(((await run.get()).Unread?.["van"] ?? 0) + (await jobsIn("van"))).toBe(1);
});

test.fails("A child offers nothing after the timeout of the scope that awaits it, even without a worker.", async () => {
  const parent = workflow("parent", { version: 1 }, (p) => p.scope((p) => p.call(order, "van"), { timeout: "1m" }));
  const worker = work(parent, order);
  await client.start(parent, null);
  await cluster.advance("1s");
  await worker.stop();
  await cluster.advance("2m");
  rule(await jobsIn("van")).toBe(0);
});

test.fails("Of two children that are the cases of one select, only one sends.", async () => {
  const parent = workflow("parent", { version: 1 }, (p) =>
    p.select({ bike: p.go((p) => p.call(order, "bike")), van: p.go((p) => p.call(order, "van")) }),
  );
  for (const fleet of ["bike", "van"]) await client.makeChannel(fleet, 1);
  work(parent, order);
  await client.start(parent, null);
  await cluster.advance("1m");
  rule(await jobsIn("bike", "van")).toBe(1);
});

test.fails("A cancelled loop lists or returns the values that it has only collected in its state.", async () => {
  const courier = workflow("courier", { version: 1 }, (p) =>
    p.loop([] as unknown[], async (jobs, p) => (jobs.length < 3 ? [...jobs, await p.recv("van")] : p.done(null))),
  );
  work(courier, order);
  const run = await client.start(courier, null);
  await client.start(order, "van");
  await cluster.advance("1m");
  await run.cancel();
  await cluster.advance("1m");
  rule(((await run.get()).Unread?.["van"] ?? 0) + (await jobsIn("van"))).toBe(1);
});

test.fails("The termination of a run with a codec lists the value that it holds while it waits.", async () => {
  const codec = encrypted(new Uint8Array(32));
  const courier = workflow("courier", { version: 1 }, async (p) => void (await p.recv("van"), await p.sleep("1h")));
  cluster.worker({ workflows: [courier], codec });
  const run = await cluster.newClient({ codec }).start(courier, null);
  await cluster.advance("1s");
  await client.send("van", "ramen");
  await cluster.advance("1m");
  await client.run(run.id).terminate();
  rule((await client.getState(run.id)).Unread ?? []).toHaveLength(1);
});

test.fails("Of two branches in a Promise.race, only one sends.", async () => {
  const racing = workflow("racing", { version: 1 }, async (p) => {
    await Promise.race(["bike", "van"].map((fleet) => p.go((p) => p.send(fleet, "ramen"))));
    await p.sleep("1h");
  });
  for (const fleet of ["bike", "van"]) await client.makeChannel(fleet, 1);
  work(racing);
  await client.start(racing, null);
  await cluster.advance("1m");
  rule(await jobsIn("bike", "van")).toBe(1);
});
