/**
 * What docs/sdk/changing-code.md shows: a run of version 1 continues in the code of version 2.
 */
import { expect, test } from "vitest";
import { check, workflow } from "slct/sdk";
import { createTestCluster, explore, type TestCluster } from "slct/testing";
import * as v1 from "../../../examples/renewals/v1.ts";
import * as v2 from "../../../examples/renewals/v2.ts";

const reminded: string[] = [];
const remind = (to: string) => void reminded.push(to);

const reminder1 = workflow("reminder", { version: 1 }, async (p, to: string) =>
  p.loop<number, string>(0, async (sent, p) => {
    const r = await p.select({ stop: p.recv(`stop-${to}`), next: p.after("1 week") });
    if (r.tag === "stop") return p.done(`${sent} sent`);
    await p.step("remind", () => remind(to));
    return sent + 1;
  }),
);

interface Reminding {
  readonly to: string;
  readonly every: string;
}

export const reminder = workflow(
  "reminder",
  { version: 2, migrate: ({ input }) => ({ input: { to: input as string, every: "1 day" } }) },
  async (p, { to, every }: Reminding) =>
    p.loop<number, string>(0, async (sent, p) => {
      const r = await p.select({ stop: p.recv(`stop-${to}`), next: p.after(every) });
      if (r.tag === "stop") return p.done(`${sent} sent to ${to}`);
      await p.step("remind", () => remind(to));
      return sent + 1;
    }),
);

test("a run of version 1 continues in version 2", async () => {
  const cluster = createTestCluster();
  const old = cluster.worker({ workflows: [reminder1] });
  const started = await cluster.client.start(reminder1, "ada");
  await cluster.advance("1 week");
  old.kill();
  cluster.worker({ workflows: [reminder] });
  // The week that has begun is waited for; then a reminder comes every day.
  await cluster.advance("9 days");
  await cluster.client.send("stop-ada", null, { wait: "1h" });
  expect(await started.result()).toBe("4 sent to ada");
  expect(reminded).toHaveLength(4);
  await cluster.close();
});

const terms = { customer: "ada", period: "30 days" };

test("a subscription needs the old way after two years", async () => {
  const cluster = createTestCluster();
  const { client } = cluster;
  cluster.worker({ workflows: v1.workflows });
  const { id } = await client.start(v1.subscription, terms);
  await cluster.advance("730 days");
  const { ok, findings } = await check({ client, workflows: [v2.subscription] });
  expect([ok, findings]).toMatchObject([true, [{ verdict: "keep", code: "since", version: "2", runs: [id] }]]);
  await cluster.close();
});

test("version 2 of the subscription can be deployed at every write", async () => {
  const scenario = async (cluster: TestCluster) => {
    const started = await cluster.client.start(v1.subscription, terms);
    await cluster.client.run(started.id).tell("stop", null);
    expect(await started.result()).toBe(1);
  };
  await explore(v1.subscription, { deploy: v2.subscription, scenario, runs: 10 });
});
