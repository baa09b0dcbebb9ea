/** Lists of runs by the version of their code, and of all that are open. */
import { expect, test } from "vitest";
import type { ListRunsOptions } from "../../../sdk/client.ts";
import { encrypted, workflow } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const nap = (version: number) => workflow("nap", { version }, (p, time: string) => p.sleep(time));
const key = encrypted(new Uint8Array(16));

test.for([
  { name: "plain", codec: [] },
  { name: "encoded", codec: [key] },
])("$name runs are listed and counted by version", async ({ codec }) => {
  const client = cluster.newClient({ codec });
  quietWorker({ workflows: [nap(1), nap(2)], codec });
  const runs = { a: [1, "1s"], b: [1, "1h"], c: [2, "1h"], d: [1, "1h"] } as const;
  for (const [id, [version, time]] of Object.entries(runs)) await client.start(nap(version), time, { id });
  await cluster.advance("1m");
  await client.pauseState("nap/b");
  const keys = async (filter: ListRunsOptions) =>
    (await client.listRuns(filter)).Runs.map(({ ID }) => ID.at(-1)).join("");
  expect(await keys({ status: "open" })).toBe("bcd");
  expect(await keys({ codeVersion: 1 })).toBe("abd");
  const filter = { status: "open", codeVersion: "1", limit: 1 } as const;
  const page = await client.listRuns({ ...filter, counts: true });
  expect(page).toMatchObject({
    Runs: [{ ID: "nap/b" }],
    Counts: { completed: 1, paused: 1, waiting: 1 },
    Complete: true,
  });
  expect(await keys({ ...filter, cursor: page.Cursor ?? "" })).toBe("d");
});

test("a list by version does not leave out the runs that it cannot read", async () => {
  cluster.worker({ workflows: [nap(1)], codec: key });
  await cluster.newClient({ codec: key }).start(nap(1), "1h");
  await cluster.untilQuiescent();
  await expect(cluster.client.listRuns({ codeVersion: 1 })).rejects.toMatchObject({ code: "encoded" });
});
