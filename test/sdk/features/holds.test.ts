/** A hold keeps workers away from runs, and loses nothing. */
import { expect, test } from "vitest";
import { activity, implement, typed, workflow } from "../../../sdk/sdk.ts";
import { invoke } from "../../cli/invoke.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

async function slct(line: string, env = {}): Promise<string> {
  const { code, out, err } = await invoke(line.split(" "), {
    fetch: cluster.fetch,
    env: { SLCT_ENDPOINTS: "http://memory", ...env },
  });
  return `${code} ${out}${err}`.trim();
}

const quick = (name: string) => workflow(name, { version: 1 }, (p) => p.step("work", () => null));

test.for<[string, object, string[]]>([
  ["", {}, []],
  [" --cluster", { SLCT_NAMESPACE: "shop" }, []],
  ["", { SLCT_NAMESPACE: "shop" }, ["order", "orders"]],
  [" --namespace shop", {}, ["order", "orders"]],
  [" order", {}, ["orders", "shop:order", "shop:orders"]],
  [" order", { SLCT_NAMESPACE: "shop" }, ["order", "orders", "shop:orders"]],
  [" shop:order", {}, ["order", "orders", "shop:orders"]],
])("slct hold%s with %j leaves %j running", async ([scope, env, running]) => {
  const workflows = [quick("order"), quick("orders")];
  const clients = [cluster.client, cluster.newClient({ namespace: "shop" })];
  cluster.worker({ workflows });
  cluster.worker({ workflows, namespace: "shop" });
  const completed = async () => {
    await cluster.advance("1ms");
    const { Runs } = await cluster.client.listRuns({ status: "completed" });
    return Runs.map(({ Type }) => Type).sort();
  };
  expect(await slct(`hold${scope}`, env)).toMatch(/^0 The .+ is held\. To end the hold: slct release /);
  for (const client of clients) for (const one of workflows) await client.start(one, null);
  expect(await completed()).toEqual(running);
  expect(await slct(`release${scope}`, env)).toMatch(/^0 the hold of .+ has ended$/);
  expect(await completed()).toHaveLength(4);
});

test("a held run keeps its signals and timers, and says why it waits", async () => {
  const order = workflow("order", { version: 1, signals: { item: typed<string>() } }, async (p) => {
    await p.sleep("1m");
    return [await p.inbox("item"), await p.inbox("item")];
  });
  cluster.worker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  await cluster.advance("1s");
  await slct("hold order --reason outage");
  for (const item of ["tea", "cake"]) await run.tell("item", item);
  await cluster.advance("1h");
  const Message = "The workflow order is held: outage. To end the hold: slct release order";
  expect(await run.get()).toMatchObject({ Status: "pending", Problem: { Code: "held", Message } });
  expect((await cluster.client.listFindings()).Findings).toMatchObject([{ Kind: "held", Members: [run.id] }]);
  await slct("release order");
  expect(await run.result()).toEqual(["tea", "cake"]);
});

test.for([1, 5])("running steps end, and no other begins, with %i attempts", async (attempts) => {
  const began: string[] = [];
  const ends = new Map<string, () => void>();
  const order = workflow("order", { version: 1 }, async (p) => {
    const step = (name: string) =>
      p.step(
        name,
        async () => {
          began.push(name);
          if (name !== "ship") await new Promise<void>((resolve) => ends.set(name, resolve));
        },
        { retry: { attempts } },
      );
    await Promise.all([step("charge").then(() => step("ship")), step("pack")]);
  });
  const warnings: string[] = [];
  cluster.worker({ workflows: [order], warn: (text) => void warnings.push(text) });
  const run = await cluster.client.start(order, null);
  await until(() => ends.size === 2);
  await cluster.client.hold("");
  const version = (await run.get()).Version;
  ends.get("charge")?.();
  await cluster.client.getState(run.id, { after: version, wait: "10s" });
  ends.get("pack")?.();
  await cluster.advance("1h");
  expect([began, (await run.get()).Status]).toEqual([["charge", "pack"], "pending"]);
  await cluster.client.release("");
  await run.result();
  expect([began, warnings]).toEqual([["charge", "pack", "ship"], []]);
});

test("the hold of a queue stops its tasks", async () => {
  const send = activity<null, string>("mail", "send");
  const order = workflow("order", { version: 1 }, (p) => p.call(send, null));
  cluster.worker({ workflows: [order], activities: [implement(send, () => "sent")] });
  await slct("hold mail");
  const run = await cluster.client.start(order, null);
  await cluster.advance("1h");
  expect((await run.get()).Status).toBe("waiting");
  await slct("release mail");
  expect(await run.result()).toBe("sent");
});

test("a poll for all states passes those that are held, and they keep their order", async () => {
  const { client } = cluster;
  const polled = async () => (await client.poll({ max: 10 })).map(({ ID }) => ID);
  await client.hold("a/");
  for (const id of ["a/2", "b/1", "a/1", "a/3"])
    await client.putState(id, { Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] });
  expect(await polled()).toEqual(["b/1"]);
  await client.deleteState("a/3", { force: true });
  await client.release("a/");
  expect(await polled()).toEqual(["a/2", "a/1"]);
});

test("a hold of a workflow that is unknown here says that it has stopped nothing", async () => {
  cluster.worker({ workflows: [quick("order")], namespace: "shop" });
  await cluster.newClient({ namespace: "shop" }).start(quick("order"), null);
  expect(await slct("hold order")).toMatch(/has stopped nothing/);
  expect(await slct("hold shop:order")).not.toMatch(/has stopped nothing/);
});

test("a release names the holds that remain, and fails below a wider one", async () => {
  for (const scope of ["", " order", " mail"]) await slct(`hold${scope}`);
  expect(await slct("release mail")).toMatch(/^73 .+ its runs still wait\s+The cluster is held\. .+ --cluster$/);
  expect(await slct("release")).toMatch(/^0 the hold of the cluster has ended\sThe workflow order is held/);
  expect(await slct("release mail")).toBe("0 the workflow mail has no hold of its own");
  expect(await slct("hold order/17")).toMatch(/^64 .+ is not the name of a workflow/);
  await expect(cluster.client.hold("ord")).rejects.toThrow("Scope must be");
});
