/**
 * Released workers give their code the dates of steps as text. A run that such a worker has had gets text until it ends.
 */
import { expect, test } from "vitest";
import type { createClient } from "../../../sdk/client.js";
import * as sdk from "../../../sdk/sdk.js";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.js";

type Released = typeof sdk & { readonly createClient: typeof createClient };
const released = (await import(new URL("../../released/0.1.0/build/sdk.js", import.meta.url).href)) as Released;

useTestCluster({ namespace: undefined });

function oldWorker(workflows: readonly sdk.Runnable[]) {
  const client = released.createClient({ endpoints: "http://memory", fetch: cluster.fetch, clock: cluster.time });
  return released.worker({ client, clock: cluster.time, processes: workflows });
}

test.each([
  ["old new new", "string"],
  ["new old new", "string"],
  ["new new new", "object"],
])("a run never compares a Date with a text, on the workers %s", async (workers, type) => {
  const dunning = sdk.process("dunning", { version: 1 }, async (p) => {
    const dates = [];
    for (const ms of [1, 2, 3]) {
      await p.recv("next");
      dates.push(await p.step("load", () => new Date(ms)));
    }
    return dates.map((date) => typeof date);
  });
  const started = await cluster.client.start(dunning);
  for (const age of workers.split(" ")) {
    const worker = age === "old" ? oldWorker([dunning]) : quietWorker({ workflows: [dunning] });
    await cluster.complete(cluster.client.send("next", null, { wait: "1m" }));
    await cluster.untilQuiescent();
    await cluster.complete(worker.stop());
  }
  expect(await cluster.client.result(started)).toEqual([type, type, type]);
});

test("an object that a released worker has begun gets dates from its next version on", async () => {
  const look = async (o: sdk.RunContext) => typeof (await o.step("load", () => new Date(1)));
  const seen = [];
  for (const [age, version] of [
    ["old", 1],
    ["new", 1],
    ["new", 2],
  ] as const) {
    const box = (age === "old" ? released : sdk).object("box", { version }, { initial: () => 0, handlers: { look } });
    const worker = age === "old" ? oldWorker(box.processes) : quietWorker({ workflows: box.processes });
    const client =
      age === "old"
        ? released.createClient({ endpoints: "http://memory", fetch: cluster.fetch, clock: cluster.time })
        : cluster.client;
    seen.push(await cluster.complete(client.result(await client.start(box.of("a").look, null))));
    await cluster.complete(worker.stop());
  }
  expect(seen).toEqual(["string", "string", "object"]);
});
