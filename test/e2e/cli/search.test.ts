/**
 * `slct state ls` with filters, counts and a namespace, before and after `kill -9`.
 */
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { ProcessCluster } from "../harness.ts";
import { slct } from "./command.ts";

test("labels, counts and priorities outlive a node", async () => {
  const cluster = await ProcessCluster.open(1);
  onTestFinished(() => cluster.close());
  const endpoints = cluster.member("n1").api;
  const client = createClient({ endpoints, namespace: "shop" });
  const state = async (...args: string[]) => (await slct(endpoints, ["state", ...args, "--namespace", "shop"])).out;
  const Labels = { 客户: "甲 乙", tier: "gold" };
  await createClient(endpoints).putState("order/0", { Labels });
  for (const Priority of [1, 2])
    await client.putState(`order/${Priority}`, { Labels, Priority, Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] });
  await state("put", "order/3", '{"Failed": true, "Data": 1.0, "Close": ["over"]}');
  expect((await client.getChannel("over")).Closed).toBe(true);
  const counts = await state("ls", "--counts");
  expect(counts).toMatch(/pending +2\nrunning +0\ndone +0\nfailed +1\n/);
  for (const signal of ["SIGKILL", "SIGTERM"] as const) {
    await cluster.kill("n1", signal);
    await cluster.start("n1");
  }
  expect(await state("ls", "--counts", "--type", "order")).toBe(counts);
  const filter = ["-l", "客户=甲 乙", "-l", "tier=gold", "--since", "1h", "--order", "newest"];
  expect(await state("ls", ...filter, "-o", "name")).toBe("order/2\norder/1\n");
  expect(await state("ls", "--status", "failed", "-o", "json")).toContain('{"ID":"order/3","Data":1.0,');
  expect(await client.poll()).toMatchObject([{ ID: "order/2" }]);
});
