/** Each change of `p.vars` counts once, across crashes and repairs. A run that cannot ensure this is paused. */
import { test } from "vitest";
import { workflow, type RunContext } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { client, cluster, letWorkerCommit, never, outside, twice, until, useStage, work } from "./stage.js";

useStage();

function add(p: RunContext, amount: number): void {
  p.vars["total"] = Number(p.vars["total"]) + amount;
}

test.fails("A step that changes a variable next to another step counts once after a crash.", async () => {
  let hasEnded = false;
  const slow = async (p: RunContext) => {
    add(p, 10);
    if (outside.isDown) await never();
  };
  const quick = (p: RunContext) => {
    add(p, 20);
    hasEnded = true;
  };
  const sum = workflow("sum", { version: 1 }, async (p) => {
    p.vars["total"] = 0;
    await Promise.all([p.step("slow", () => slow(p)), p.step("quick", () => quick(p))]);
    return Number(p.vars["total"]);
  });
  const worker = work(sum);
  const run = await client.start(sum, null);
  await until(() => hasEnded);
  await letWorkerCommit();
  worker.kill();
  outside.isDown = false;
  work(sum);
  await cluster.advance("10m");
  const { Output, Status } = await run.get();
  rule(Output ?? Status).toBeOneOf([30, "paused"]);
});

test.fails("An object that a loop has put into a variable is still the same object after a restart.", async () => {
  const report = workflow("report", { version: 1 }, async (p) => {
    const row = { total: 0 };
    const rows: (typeof row)[] = [];
    p.vars["rows"] = rows;
    await twice(p, async (p, round) => {
      if (round === 0) (p.vars["rows"] as typeof rows).push(row);
      await p.sleep("1s");
    });
    await p.sleep("1h");
    row.total = 5;
    return p.vars["rows"] as typeof rows;
  });
  const worker = work(report);
  const run = await client.start(report, null);
  await cluster.advance("1m");
  await worker.stop();
  work(report);
  await cluster.advance("2h");
  const { Output, Status } = await run.get();
  rule(Output ?? Status).toBeOneOf([[{ total: 5 }], "paused"]);
});
