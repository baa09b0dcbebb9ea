/** A worker gives a run back if it cannot decode one of its results. */
import { test } from "vitest";
import { encrypted, workflow, type RunContext } from "../../sdk/sdk.ts";
import { quietWorker } from "../sdk/cluster-fixture.ts";
import { rule } from "./rule.ts";
import { attempt, client, cluster, useStage } from "./stage.ts";

useStage();

test.fails("A run can be cancelled after a signal from a client with a wrong key.", async () => {
  const [codec, wrong] = [encrypted(new Uint8Array(32).fill(1)), encrypted(new Uint8Array(32).fill(2))];
  const order = workflow("order", { version: 1 }, async (p: RunContext) => await p.inbox("go"));
  quietWorker({ workflows: [order], codec });
  const run = await cluster.newClient({ codec }).start(order, null);
  await cluster.advance("1m");
  await attempt(cluster.newClient({ codec: wrong }).run(run.id).tell("go", "now"));
  await attempt(run.cancel());
  rule((await client.listRuns({ status: "cancelled" })).Runs).toHaveLength(1);
});
