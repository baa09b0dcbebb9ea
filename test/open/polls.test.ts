/** A worker sends no poll that cannot find a run. */
import { expect, test } from "vitest";
import { workflow } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { client, cluster, useStage } from "./stage.ts";

useStage();

test.fails("A worker with as many slots as a limit has places needs at most one poll for each run.", async () => {
  const job = workflow("job", { version: 1, concurrency: 4 }, (p) => p.step("work", () => 1));
  cluster.worker({ workflows: [job], concurrency: 4 });
  await cluster.untilQuiescent();
  let polls = 0;
  cluster.onRequest = ({ path }) => void (polls += Number(path.startsWith("/state/poll")));
  const runs = await Promise.all(Array.from({ length: 40 }, () => client.start(job, null)));
  expect(await cluster.complete(Promise.all(runs.map((run) => run.result())))).toHaveLength(40);
  rule(polls).toBeLessThanOrEqual(runs.length + 2);
});
