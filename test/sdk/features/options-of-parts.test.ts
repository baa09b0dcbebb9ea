/** Wrong options of activities, objects, children and handlers, and the guard that stops a library. */
import { runInThisContext } from "node:vm";
import { expect, test } from "vitest";
import { activity, implement, object, workflow, serve } from "../../../sdk/sdk.js";
import { cluster, start, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

test("each gets one warning, and the program goes on", async () => {
  const warnings: string[] = [];
  const warn = (warning: string) => void warnings.push(warning);
  const slip: object = { timout: "1s" };
  const charge = activity("bank", "charge", slip);
  const counter = object("counter", { version: 1, ...slip }, { initial: () => 0, handlers: {} });
  const main = workflow("main", { version: 1 }, async (p) => {
    for (let n = 0; n < 2; n++) await p.call(charge, null, slip);
  });
  cluster.worker({ workflows: [main, ...counter.workflows], activities: [implement(charge, () => undefined)], warn });
  await (await cluster.client.start(main)).result();
  serve({ unsigned: true, client: cluster.client, warn, ...slip });
  const places = ["object counter", "activity charge", "the start of bank", "serve"];
  expect(warnings.map((warning) => warning.split(": unknown option `timout`")[0])).toEqual(places);
});

test("a run is paused before it stores an ID that a library has made", async () => {
  const newId = runInThisContext("() => crypto.randomUUID()", {
    filename: "/app/node_modules/keys/index.js",
  }) as () => string;
  const { id } = await start(() => Promise.resolve(newId()), { warn: () => undefined });
  await cluster.untilQuiescent();
  const { Status, PausedReason } = await cluster.client.getState(id);
  expect([Status, PausedReason]).toEqual(["paused", expect.stringContaining("in a library")]);
});
