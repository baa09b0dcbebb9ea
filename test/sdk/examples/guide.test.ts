/**
 * The pieces of the guide, run: each does what the guide says.
 */
import { beforeEach, expect, test } from "vitest";
import {
  approval,
  batch,
  child,
  counter,
  delivery,
  door,
  film,
  parent,
  picking,
  rendering,
  retrying,
  saga,
  together,
  tokens,
} from "../../../examples/guide.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();
beforeEach(() => {
  cluster.worker({
    workflows: [approval, batch, child, delivery, door, film, parent, retrying, saga, together, ...counter.workflows],
    activities: [picking, rendering],
  });
});

test("a step is tried with its key", async () => {
  const { client } = cluster;
  expect(await (await client.start(retrying, "http://shop")).result()).toBe("http://shop 36");
});

test("a batch is full or five seconds old", async () => {
  const { client } = cluster;
  const full = await client.start(batch, 2);
  for (const n of [1, 2]) await client.send("items", n, { wait: "1s" });
  expect(await full.result()).toEqual([1, 2]);
  const late = await client.start(batch, 100);
  await client.send("items", 3, { wait: "1s" });
  await cluster.advance("5s");
  expect(await late.result()).toEqual([3]);
});

test("branches meet on a channel", async () => {
  const started = await cluster.client.start(together, null);
  await cluster.advance("1s");
  expect((await started.result()).sort()).toEqual(["a", "b", "c"]);
});

test("what was rendered is published", async () => {
  const { client } = cluster;
  expect(await (await client.start(film, "Metropolis")).result()).toBe("Metropolis is public");
});

test("a promise is settled from outside, or not", async () => {
  const { client } = cluster;
  const [first, second] = [await client.start(approval, "a"), await client.start(approval, "b")];
  await cluster.untilQuiescent();
  const { what, decide } = await client.run(first.id).vars();
  await client.resolve(decide as string, true);
  await cluster.advance("3 days");
  expect([what, await first.result(), await second.result()]).toEqual(["a", "approved", "nobody decided"]);
});

test("a run calls others", async () => {
  const started = await cluster.client.start(parent, null);
  await cluster.advance("2 minutes");
  expect(await started.result()).toEqual({ doubled: 8, failed: "negative", known: 10 });
});

test("what was done is compensated", async () => {
  const { client } = cluster;
  const started = await client.start(saga, false);
  await expect(started.result()).rejects.toMatchObject({ code: "sold_out" });
  expect(await client.run(started.id).vars()).toEqual({ undone: ["flight 7"] });
  expect(await (await client.start(saga, true)).result()).toBe("booked");
});

test("a machine goes from state to state", async () => {
  const { client } = cluster;
  const started = await client.start(door, null);
  for (const name of ["Ann", "Bo", "Cy"]) await client.send("knock", name, { wait: "1s" });
  expect(await started.result()).toBe("opened for Cy");
  const locked = await client.start(door, null);
  await client.run(locked.id).cancel();
  expect(await locked.result()).toBe("locked");
});

test("an object counts", async () => {
  const { client } = cluster;
  const visits = counter.of("visits");
  for (const id of ["r1", "r2", "r2"]) await (await client.start(visits.add, 1, { id })).result();
  expect(await (await client.start(visits.read, null)).result()).toBe(2);
});

test("activities are done by a program and by a person", async () => {
  const { client } = cluster;
  const started = await client.start(delivery, "17");
  await cluster.untilQuiescent();
  await client.resolve(tokens.get("17") ?? "", "taken at noon");
  expect(await started.result()).toBe("3 pages, taken at noon");
});
