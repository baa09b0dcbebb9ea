/** What a definition says holds for every way to start a run, and its highest version sets the limits. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import type { Fetch } from "../../../sdk/client.ts";
import { accepts, workflow, worker, type RunContext, type DefinitionOptions } from "../../../sdk/sdk.ts";
import { ask, change, run } from "../../api/run-fixture.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

type Job = { tenant: string };

const hang = (p: RunContext) => p.sleep("30 days");
const report = (options: Partial<DefinitionOptions<Job>>) => workflow<Job>("report", { version: 1, ...options }, hang);
const statusOf = async (id: string) => (await cluster.client.run(id).get()).Status;
const limitOf = async (id: string) => (await cluster.client.run(id).get()).Limit;

/** A worker comes, declares and goes. @returns its warnings */
async function declare(...workflows: ReturnType<typeof report>[]): Promise<string[]> {
  const warnings: string[] = [];
  const running = quietWorker({ workflows, warn: (text) => void warnings.push(text) });
  await cluster.advance("3s");
  await cluster.complete(running.stop());
  return warnings;
}

const ways = {
  name: (id: string, Input: Job) => cluster.client.start("report", Input, { id }),
  "name and version": (id: string, Input: Job) => cluster.client.start({ name: "report", version: "1" }, Input, { id }),
  HTTP: (id: string, Input: Job) => ask(`PUT ${run(`report/${id}`)}`, { Input }),
  "HTTP with a version": (id: string, Input: Job) => ask(`PUT ${run(`report/${id}`)}`, { Input, CodeVersion: 1 }),
  "a signal": (id: string, Input: Job) => ask(`POST ${run(`report/${id}`)}/tell`, { Inbox: "x", Start: { Input } }),
  "a signal by name": (id: string, Input: Job) => cluster.client.startAndTell("report", Input, "x", 1, { id }),
};

describe("in cluster version 3", () => {
  useTestCluster({ namespace: "shop" });

  describe.for(Object.entries(ways))("a start by %s", ([, start]) => {
    const defined = report({ timeout: "1m", priority: 7, concurrency: { keyField: "tenant", limit: 1 } });

    test("queues without a worker", async () => {
      await declare(defined);
      for (const id of ["a1", "a2", "b1"]) await start(id, { tenant: id.charAt(0) });
      expect(await limitOf("report/a2")).toMatchObject({ Key: "a", Place: 1, Holders: [{ ID: "report/a1" }] });
      expect(await cluster.client.getState("report/b1")).toMatchObject({ Status: "pending", Priority: 7 });
    });

    test.for([false, true])("gets the options of its worker (others were declared: %s)", async (isDeclared) => {
      if (isDeclared) await declare(report({ timeout: "1h", priority: 1, rate: "1/h" }));
      await start("1", { tenant: "a" });
      await cluster.advance("30s");
      quietWorker({ workflows: [defined] });
      await cluster.advance("29s");
      const state = await cluster.client.getState("report/1");
      expect(state).toMatchObject({ Status: "waiting", Priority: 7, Places: [{ Key: "a" }] });
      await cluster.advance("2s");
      expect((await cluster.client.run("report/1").get()).Error?.Code).toBe("timeout");
    });
  });

  test("the options of a start win, also if they say none", async () => {
    quietWorker({ workflows: [report({ timeout: "1m", priority: 7 })] });
    await cluster.untilQuiescent();
    await cluster.client.start("report", null, { id: "1", timeout: Infinity, priority: 0 });
    await cluster.advance("1h");
    const { Status, Priority } = await cluster.client.getState("report/1");
    expect([Status, Priority]).toEqual(["waiting", undefined]);
  });

  test("a key is made of what the schema gives, and a wrong input replaces no run", async () => {
    const job = accepts(z.object({ tenant: z.string().toLowerCase() }).strict(), hang);
    const concurrency = { keyField: "tenant", limit: 1, full: "replace" } as const;
    quietWorker({ workflows: [workflow("report", { version: 1, concurrency }, job)] });
    for (const [id, Input] of [{ tenant: "a" }, { tenant: "A" }, { tenant: "a", other: 1 }].entries())
      await change(`PUT ${run(`report/${id}`)}`, { Input });
    const statuses = await Promise.all([0, 1, 2].map((id) => statusOf(`report/${id}`)));
    expect(statuses).toEqual(["cancelled", "waiting", "failed"]);
  });

  test("a run that no worker can run blocks others for a minute, and further ones do not", async () => {
    const [unknown, known] = [report({ version: 9, concurrency: 1 }), report({ concurrency: 1 })];
    quietWorker({ workflows: [known] });
    for (const tenant of "abc") await cluster.client.start(unknown, { tenant });
    const { id } = await cluster.client.start(known, { tenant: "a" });
    await cluster.advance("95s");
    expect(await cluster.client.getState(id)).toMatchObject({ Status: "waiting", Places: [{ As: "start" }] });
  });

  test("a stop holds a run that got its place while no worker was there", async () => {
    const defined = report({ concurrency: 1 });
    await declare(defined);
    const { id } = await cluster.client.start(defined, { tenant: "a" });
    await cluster.client.setLimit("report", { concurrency: 0 });
    await declare(defined);
    expect(await limitOf(id)).toMatchObject({ Value: "0", Place: 1 });
  });

  test("the highest version sets a value, until it is removed", async () => {
    const [first, second] = [report({ concurrency: 5 }), report({ version: 2, concurrency: 2 })];
    await declare(second);
    expect(await declare(first)).toEqual([expect.stringContaining("slct definition rm report 2")]);
    expect(await cluster.client.listLimits()).toMatchObject([{ Value: "2" }]);
    expect(await cluster.client.removeDefinition("report", { version: 2 })).toMatchObject([{ Version: "1" }]);
    expect(await cluster.client.listLimits()).toMatchObject([{ Value: "5" }]);
    expect((await failureOf(cluster.client.removeDefinition("report", { version: 2 }))).code).toBe("not_found");
  });

  test("the backlog of a version keeps its limit if the next version adds a key, and not if that has no limit", async () => {
    const first = report({ concurrency: 1 });
    await declare(first);
    for (const id of ["1", "2"]) await cluster.client.start(first, { tenant: "a" }, { id });
    await declare(first, report({ version: 2, concurrency: { keyField: "tenant", limit: 1 } }));
    expect(await limitOf("report/2")).toMatchObject({ Value: "1", Place: 1 });
    await declare(first, report({ version: 3 }));
    expect(await limitOf("report/2")).toBeUndefined();
  });

  test("a list does not claim to know at which of several limits a run waits", async () => {
    const defined = report({ concurrency: [{ keyField: "tenant", limit: 5 }, 1] });
    for (const tenant of ["a", "b"]) await cluster.client.start(defined, { tenant });
    const { Runs } = await cluster.client.listRuns({ status: "waiting" });
    expect(Runs[0]?.Limit?.Message).toContain("key b, or for another of its limits");
  });

  test("no deployment lifts a stop, or deletes the value of a key", async () => {
    const keyed = (limit: number) => report({ concurrency: { keyField: "tenant", limit } });
    await declare(keyed(1));
    await cluster.client.setLimit("report", { concurrency: 0 });
    await cluster.client.setLimit("report", { concurrency: 9, key: "a" });
    for (const next of [report({}), keyed(3)]) await declare(next);
    expect(await cluster.client.listLimits()).toMatchObject([{ Value: "0", Declared: "3", Keys: [{ Value: "9" }] }]);
  });

  const keyed = { keyField: "tenant", limit: 5 };
  test.for<[Partial<DefinitionOptions<Job>>, Partial<DefinitionOptions<Job>>, { key?: string }, string[]]>([
    [{ concurrency: 5 }, { concurrency: keyed }, {}, []],
    [{ concurrency: keyed }, { version: 2, concurrency: 5 }, {}, []],
    [{ concurrency: 5 }, { concurrency: Infinity }, {}, []],
    [{ concurrency: { name: "report", limit: 5 } }, { version: 2 }, {}, []],
    [{ concurrency: keyed }, {}, { key: "a" }, ["b"]],
  ])("a stop holds after a deployment from %j to %j, until it is reset: %j", async ([before, after, choice, free]) => {
    const begun: string[] = [];
    const next = workflow<Job>("report", { version: 1, ...after }, (p, { tenant }) =>
      p.step("begin", () => void begun.push(tenant)),
    );
    await declare(report(before));
    await cluster.client.setLimit("report", { concurrency: 0, ...choice });
    await cluster.client.start(next, { tenant: "a" });
    quietWorker({ workflows: [next] });
    await cluster.advance("1s");
    await change(`PUT ${run("report/b")}`, { Input: { tenant: "b" } });
    await cluster.advance("1m");
    expect(begun).toEqual(free);
    await cluster.client.setLimit("report", { concurrency: null, ...choice });
    await cluster.advance("1s");
    await cluster.client.start(next, { tenant: "c" });
    await cluster.advance("1s");
    expect(begun.toSorted()).toEqual(["a", "b", "c"]);
    expect((await cluster.client.listDefinitions()).flatMap(({ Stops = [] }) => Stops)).toEqual([]);
  });

  test.for([{}, { concurrency: 9 }])("the old limits %j count again only after the newer workers", async (limits) => {
    const [old, newer] = [report(limits), report({ concurrency: 1 })];
    const value = async () => (await cluster.client.listLimits())[0]?.Value;
    await declare(old);
    const deployed = quietWorker({ workflows: [newer], name: "newer" });
    await cluster.advance("3s");
    quietWorker({ workflows: [old], name: "old" });
    for (const id of ["1", "2", "3"]) await cluster.client.start(old, { tenant: "a" }, { id });
    await cluster.advance("1m");
    expect([await value(), await limitOf("report/3")]).toMatchObject(["1", { Waiting: 2 }]);
    await cluster.complete(deployed.stop());
    await cluster.advance("15s");
    expect([await value(), await limitOf("report/3")]).toEqual([String(limits.concurrency ?? "none"), undefined]);
  });

  test("with replace, a run counts from its startAt", async () => {
    const defined = report({ concurrency: { limit: 1, full: "replace" } });
    quietWorker({ workflows: [defined] });
    await cluster.client.start(defined, { tenant: "a" }, { id: "late", startAt: cluster.time.now() + 60_000 });
    await cluster.client.start(defined, { tenant: "a" }, { id: "now" });
    await cluster.advance("2m");
    expect([await statusOf("report/now"), await statusOf("report/late")]).toEqual(["cancelled", "waiting"]);
  });

  test("a type keeps its last 16 versions beyond the retention time, and a workflow without options has none", async () => {
    await declare(workflow<Job>("plain", { version: 1 }, hang));
    for (let Version = 1; Version <= 18; Version++)
      await ask("PUT /definition/shop:report", { Version, Timeout: "1m" });
    await cluster.advance("100 days");
    const all = await cluster.client.listDefinitions();
    expect([all.length, all[0]]).toEqual([16, { Type: "report", Version: "3", Timeout: 60, Limits: [] }]);
    expect((await ask("DELETE /definition/shop:report?version=3")).status).toBe(200);
    expect((await ask("GET /definition/shop:report")).body).toHaveProperty("Definitions.0.Version", "4");
  });

  test.for([
    [{}, "either the version"],
    [{ Version: 1, Timeout: "0s" }, "Timeout must be"],
    [{ Version: 1, Limits: [{ Kind: "rate", Value: 5 }] }, "not a rate"],
    [{ Version: 1, Limits: [{ Kind: "concurrency", Value: 1, Key: "tenant" }] }, "name a field"],
  ] as const)("%j is refused", async ([body, text]) => {
    expect((await ask("PUT /definition/shop:report", body)).body.detail).toContain(text);
  });

  test("a worker declares its limits through a proxy that drops the headers of nodes", async () => {
    const fetch: Fetch = async (url, init) => {
      const { body, status, headers } = await cluster.fetch(url, init);
      return new Response(body, { status, headers: [...headers].filter(([name]) => !name.startsWith("slct-")) });
    };
    const client = cluster.newClient({ fetch });
    const running = worker({ workflows: [report({ concurrency: 1 })], client, clock: cluster.time });
    await cluster.advance("1s");
    expect(await client.setLimit("report", { concurrency: 2 })).toMatchObject([{ Value: "2", Declared: "1" }]);
    await cluster.complete(running.stop());
  });

  test("a worker warns of a child that needs the limit of its caller", async () => {
    const concurrency = { name: "db", limit: 3 };
    const child = report({ concurrency });
    const parent = workflow<Job>("parent", { version: 1, concurrency }, (p, job) => p.call(child, job));
    await cluster.client.start(parent, { tenant: "a" });
    expect(await declare(parent, child)).toEqual([expect.stringContaining("both need the concurrency limit db")]);
  });
});
