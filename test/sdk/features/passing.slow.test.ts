/** Labels, priority and the namespace on their way from options to the service. */
import { expect, test } from "vitest";
import { activity, Failure, implement, workflow, serve, worker } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const namespace = "shop";

test("a crash at any write keeps them", async () => {
  const work = activity("queue", "work", { priority: 3, rate: "1/s" });
  const main = workflow("main", { version: 1 }, (p) => p.call(work, null, { id: "1", labels: { part: "二" } }));
  await explore(main, {
    namespace,
    activities: [implement(work, () => undefined)],
    runs: 0,
    scenario: async (own) => {
      const client = own.newClient({ namespace });
      await (await client.start(main, null, { id: "1", labels: { part: "一" }, priority: 7 })).result();
      expect(await own.client.getState("shop:main/1")).toMatchObject({ Labels: { part: "一" }, Priority: 7 });
      expect(await own.client.getState("shop:queue/1")).toMatchObject({ Labels: { part: "二" }, Priority: 3 });
    },
  });
});

test("a handler works in its namespace, and refuses others", async () => {
  const main = workflow("main", { version: 1 }, (p) => Promise.reject(new Failure(p.info.id)));
  const client = cluster.newClient({ namespace });
  await client.start(main, null, { id: "1" });
  const [state] = await cluster.client.poll({ prefix: "shop:" });
  const call = (namespace: string) =>
    serve({ workflows: [main], client: cluster.newClient({ namespace }), unsigned: true, warn: () => undefined })(
      new Request("http://app", { method: "POST", body: JSON.stringify(state) }),
    );
  expect((await call("other")).status).toBe(400);
  expect((await call(namespace)).status).toBe(204);
  expect((await client.recv("main/1/result")).value).toMatchObject({ error: { message: "main/1" } });
  expect((await client.getState("main/1")).Status).toBe("failed");
  expect(() => worker({ client, namespace: "other" })).toThrow(TypeError);
});
