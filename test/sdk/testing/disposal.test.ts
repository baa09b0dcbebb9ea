/** Workers and test clusters end with the block of their `await using`. */
import { expect, test } from "vitest";
import { worker, workflow, type Client } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

const greet = workflow("greet", { version: 1 }, (p, name: string) => p.step("greet", () => `Hello ${name}`));

test("a test cluster is closed, even after an error", async () => {
  let client: Client | undefined;
  const failing = async () => {
    await using cluster = createTestCluster();
    client = cluster.client;
    throw new Error("a wrong result");
  };
  await expect(failing()).rejects.toThrow("a wrong result");
  await expect(client?.send("x", 1)).rejects.toMatchObject({ message: "the test cluster is closed" });
});

test.each(["worker", "cluster.worker"])("the result of %s() takes no run after its block", async (maker) => {
  await using cluster = createTestCluster();
  const { client } = cluster;
  const workflows = [greet];
  {
    await using _ =
      maker === "worker" ? worker({ workflows, client, clock: cluster.time }) : cluster.worker({ workflows });
    expect(await (await client.start(greet, "you")).result()).toBe("Hello you");
  }
  const later = await client.start(greet, "again");
  await cluster.advance("1m");
  await expect(later.result({ wait: 0 })).rejects.toMatchObject({ code: "not_ready" });
});

test("the block of a worker that was killed in a step ends too", async () => {
  const begun = Promise.withResolvers<void>();
  const stuck = workflow("stuck", { version: 1 }, (p) => p.step("wait", () => new Promise(() => begun.resolve())));
  await using cluster = createTestCluster();
  await using killed = cluster.worker({ workflows: [stuck] });
  await cluster.client.start(stuck);
  await begun.promise;
  killed.kill();
  expect(killed.running).toBe(0);
});
