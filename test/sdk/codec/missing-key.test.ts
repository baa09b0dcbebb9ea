/** A worker that cannot read an encoded value releases its run, and never gives ciphertext to the code. */
import { expect, test } from "vitest";
import type { Client } from "../../../sdk/client.ts";
import { encrypted, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const key = new Uint8Array(16);
const codec = encrypted(key, { covers: "all" });

type Code = (p: RunContext, input: unknown) => PromiseLike<unknown>;

const ways: Record<string, [Code, (client: Client) => Promise<unknown>]> = {
  "an input": [(_, input) => Promise.resolve(input), (client) => client.start("job", "secret", { id: "1" })],
  "a signal": [(p) => p.inbox("go"), (client) => client.run("job/1").tell("go", "secret")],
  "the value of a channel": [(p) => p.recv("jobs"), (client) => client.send("jobs", "secret", { wait: "1m" })],
};

test.for(Object.entries(ways))("%s", async ([way, [code, send]]) => {
  const earlier = quietWorker({ workflows: [workflow("job", { version: 1 }, code)] });
  const client = cluster.newClient({ codec });
  if (way !== "an input") await cluster.client.start("job", null, { id: "1" });
  await cluster.complete(send(client));
  await cluster.advance("2s");
  expect(await cluster.client.run("job/1").get()).toMatchObject({ Problem: { Code: "given_back" } });
  await cluster.complete(earlier.stop());
  quietWorker({ workflows: [workflow("job", { version: 1 }, code)], codec });
  expect(await cluster.complete(client.run("job/1").result())).toBe("secret");
});
