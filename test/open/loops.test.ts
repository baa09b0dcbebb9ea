/** The end of an iteration writes all later entries of the journal again, in one commit. */
import { test } from "vitest";
import { workflow } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { client, cluster, useStage, work } from "./stage.ts";

useStage();

test.fails("A loop ends its iteration beside a map whose results are larger than one commit.", async () => {
  const job = workflow("job", { version: 1 }, async (p) => {
    const looping = p.go((p) =>
      p.loop(null, async (_, p) => {
        await p.step("early", () => 1);
        await p.sleep("1h");
        return p.done(null);
      }),
    );
    const items = Array.from({ length: 50 }, (_, n) => n);
    await p.go((p) => p.map(items, async (n, p) => void (await p.step("embed", () => `${n}`.padEnd(100_000, "x")))));
    await looping;
    await p.sleep("1h");
  });
  work(job);
  const { id } = await client.start(job, null);
  await cluster.advance("3h");
  rule((await client.getState(id)).PausedReason).toBeUndefined();
});
