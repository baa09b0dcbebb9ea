/** What a run, its timeline, a list and the diagnostics say of a wait at a limit. */
import { define } from "../../sdk/workflow/definition.ts";
import { describe, expect, test } from "vitest";
import { limitWaitOut, type LimitFacts } from "../../runs/views/waiting.ts";
import { encrypted } from "../../sdk/client.ts";
import type { Definition } from "../../sdk/sdk.ts";
import { readFacts } from "../../src/cli/why/facts.ts";
import { whyText } from "../../src/cli/why/text.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";
import { pass, recordsOf } from "./fixture.ts";

const limitOf = async (id: string) => (await cluster.client.run(id).get()).Limit;
const findings = async () => (await cluster.client.listFindings({ older: "1s" })).Findings;

describe("at a limit", () => {
  useTestCluster();

  test.for([false, true])("the places are the order in which the runs start (weights: %s)", async (isWeighed) => {
    const concurrency = { limit: 2, key: () => "acme", ...(isWeighed && { weight: () => 1 }) };
    const started: string[] = [];
    const job = define("export", { version: 1, concurrency }, async (p) => {
      await p.step("note", () => void started.push(p.info.id));
      await p.inbox("go");
    });
    quietWorker({ workflows: [job] });
    const priorities = [0, 0, 0, -1, 0, 5, 0, 5, 9];
    for (const [n, priority] of priorities.entries())
      await cluster.client.start(job, null, { id: `${n}`, priority }).then(() => pass(10));

    const Limit = await limitOf("export/2");
    expect(Limit).toMatchObject({
      Message: "Waits for the concurrency limit export, key acme: 2 of 2 in use; place 4 of 7.",
      Holders: [{ ID: "export/0" }, { ID: "export/1" }],
    });
    expect(await recordsOf("export/2")).toMatchObject([{ Kind: "start", Status: "waiting", Limit }]);
    const { Runs, Counts } = await cluster.client.listRuns({ counts: true });
    expect(Runs.map((run) => run.Limit?.Message).slice(1, 3)).toEqual([
      undefined,
      "Waits for the concurrency limit export, key acme.",
    ]);
    expect([Runs.length, Counts?.waiting]).toEqual([9, 9]);

    const line: string[] = [];
    for (const { ID } of Runs.slice(2)) line[((await limitOf(ID))?.Place ?? 0) - 1] = ID;
    for (const id of started)
      await cluster.client
        .run(id)
        .tell("go", null)
        .then(() => pass(10));
    expect(started.slice(2)).toEqual(line);
  });

  test("`slct run why` advises to change the limit at which the holders of a key wait", async () => {
    const concurrency = [1, { limit: 1, key: (tenant: string) => tenant }];
    const job = define<string, unknown>("export", { version: 1, concurrency }, (p) => p.inbox("go"));
    quietWorker({ workflows: [job] });
    for (const id of ["a1", "a2", "b1", "b2"])
      await cluster.client.start(job, id.charAt(0), { id }).then(() => pass(10));
    const why = async (id: string) => whyText(await readFacts(cluster.client, id));
    expect(await why("export/a2")).toContain("--concurrency VALUE --key a export\n");
    expect(await why("export/b2")).toMatch(/export\/b1: Waits for the concurrency limit export: .*VALUE export\n$/s);
    await cluster.client.setLimit("export", { concurrency: 0, key: "b" }).then(() => pass(10));
    expect(await why("export/b2")).toContain("--concurrency VALUE --key b export\n");
  });

  test("a codec hides neither the limit nor the place", async () => {
    const codec = encrypted(new Uint8Array(32));
    const job = define("mail", { version: 1, rate: "1/h" }, (p) => p.inbox("go"));
    const client = cluster.newClient({ codec });
    quietWorker({ workflows: [job], codec });
    for (const id of ["1", "2", "3"]) await client.start(job, null, { id }).then(() => pass(10));
    const Limit = { Message: "Waits for the rate limit mail: 1/h; place 2 of 2." };
    for (const one of [cluster.client, client])
      expect(await one.run("mail/3").get()).toMatchObject({ Limit, Now: [{ Limit }] });
  });

  test("a limit is no finding, but a run that waits for a child behind its own limit is", async () => {
    const job: Definition<boolean, void> = define(
      "job",
      { version: 1, concurrency: 1 },
      async (p, isParent: boolean) => {
        await p.sleep("1h");
        if (isParent) await p.call(job, false, { id: "child" });
      },
    );
    quietWorker({ workflows: [job] });
    await cluster.client.start(job, true, { id: "parent" }).then(() => pass(10));
    await cluster.client.start(job, false, { id: "other" }).then(() => pass(600_000));
    expect(await findings()).toEqual([]);
    await pass(3_600_000);
    const deadlock = { Kind: "circle", Members: ["job/child", "job/parent"] };
    expect(await findings()).toMatchObject([{ Kind: "stuck", Members: ["job/other"] }, deadlock]);
  });
});

test.for<[LimitFacts, string]>([
  [{ Value: "0", InUse: 1, Place: 1, Waiting: 2 }, "it is set to 0, so no run starts; place 1 of 2"],
  [{ Value: "5", Ahead: 10_000, Waiting: 30_000 }, "5 at once; more than 10,000 of 30,000 are ahead"],
  [{ Value: "5", InUse: 0, HeldUntil: 27_500 }, "0 of 5 in use; a step holds the queue for another 28 s"],
  [{ Value: "5", InUse: 5, UnservedSince: 0 }, "5 of 5 in use; no worker serves the limit"],
])("%j in words", ([facts, words]) => {
  const select = { ID: "start", Choice: "order", Cases: [] } as const;
  const at = {
    select,
    limit: { kind: "concurrency", name: "db", isShared: false, isKeyed: false, key: undefined },
    nowMs: 0,
  } as const;
  expect(limitWaitOut(at, facts).Message).toBe(`Waits for the concurrency limit db: ${words}.`);
});
