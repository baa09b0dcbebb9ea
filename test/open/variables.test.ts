/** Each change of `p.vars` counts once, across crashes and repairs. A run that cannot ensure this is paused. */
import { test } from "vitest";
import { workflow } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { client, cluster, twice, useStage, work } from "./stage.ts";

useStage();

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
