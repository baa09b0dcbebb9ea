/** A worker that cannot read an encoded value releases its run, and never gives ciphertext to the code. */
import { expect, test } from "vitest";
import type { Client } from "../../../../sdk/client.js";
import { encrypted, process, type RunContext } from "../../../../sdk/sdk.js";
import { startWorker } from "../../../runs/fixture.js";
import { cluster, quietWorker, useTestCluster } from "../../cluster-fixture.js";
import { releases } from "../../releases.js";

useTestCluster({ namespace: undefined });

const key = new Uint8Array(16);
const codec = encrypted(key, { covers: "all" });

type Code = (p: RunContext, input: unknown) => PromiseLike<unknown>;

const ways: Record<string, [Code, (client: Client) => Promise<unknown>]> = {
  "an input": [(_, input) => Promise.resolve(input), (client) => client.start("job", "secret", { id: "1" })],
  "a signal": [(p) => p.inbox("go"), (client) => client.tell("job/1", "go", "secret")],
  "the value of a channel": [(p) => p.recv("jobs"), (client) => client.send("jobs", "secret", { wait: "1m" })],
};
const workers = [
  { release: "0.4.0", hasKey: true },
  { release: "0.4.0", hasKey: false },
  { release: "today", hasKey: false },
] as const;
const cases = workers.flatMap((worker) => Object.keys(ways).map((way) => ({ ...worker, way })));

test.for(cases)("$way, at a worker of $release (with the key: $hasKey)", async ({ release, hasKey, way }) => {
  const [code, send] = ways[way] as (typeof ways)[string];
  const sdk = releases[release];
  const options = { processes: [sdk.process("job", { version: 1 }, code)], codec: hasKey ? [sdk.encrypted(key)] : [] };
  const earlier = startWorker(options, sdk.worker, sdk.createClient);
  cluster.guests.add(earlier.worker);
  const client = cluster.newClient({ codec });
  if (way !== "an input") await cluster.client.start("job", null, { id: "1" });
  await cluster.complete(send(client));
  await cluster.advance("2s");
  expect(await cluster.client.getRun("job/1")).toMatchObject({ Problem: { Code: "given_back" } });
  await cluster.complete(earlier.stop());
  quietWorker({ processes: [process("job", { version: 1 }, code)], codec });
  expect(await cluster.complete(client.run("job/1").result())).toBe("secret");
});
