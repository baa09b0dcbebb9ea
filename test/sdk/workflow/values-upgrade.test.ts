/**
 * Release 0.1.0 has let values pass that are refused today. The runs that have done so go on.
 */
import { expect, test } from "vitest";
import type { createClient } from "../../../sdk/client.js";
import * as sdk from "../../../sdk/sdk.js";
import { cluster, failureOf, quietWorker, start, useTestCluster } from "../cluster-fixture.js";

type Released = typeof sdk & { readonly createClient: typeof createClient };
const released = (await import(new URL("../../released/0.1.0/build/sdk.js", import.meta.url).href)) as Released;

useTestCluster({ namespace: undefined });

const value = { order: 17, tags: new Set(["new"]), share: NaN };
const echo = sdk.process("echo", { version: 1 }, (_, input: unknown) => Promise.resolve(input));

test.each<[string, (p: sdk.RunContext) => unknown]>([
  ["call", (p) => p.call(echo, value)],
  ["send", (p) => p.send("out", value)],
  ["close", (p) => p.close("out", value)],
  ["variable", (p) => Object.assign(p.vars, value)],
])("a %s that has lost a Set and a NaN does not fail when it is replayed", async (_, lose) => {
  const order = sdk.process("order", { version: 1 }, async (p) => {
    await lose(p);
    return [await p.recv("paid"), await p.recv("paid")];
  });
  await cluster.client.makeChannel("out", 1);
  const client = released.createClient({ endpoints: "http://memory", fetch: cluster.fetch, clock: cluster.time });
  const old = released.worker({ client, clock: cluster.time, processes: [order, echo] });
  const started = await client.start(order, null);
  await cluster.advance("1m");
  await cluster.complete(old.stop());

  quietWorker({ workflows: [order, echo] });
  for (const part of [1, 2]) await cluster.complete(cluster.client.send("paid", part, { wait: "1m" }));
  expect(await cluster.complete(cluster.client.result(started))).toEqual([1, 2]);
});

test("a refusal of today is repeated in each replay", async () => {
  await cluster.client.makeChannel("out", 2);
  const { result } = await start(async (p) => {
    const { code } = await failureOf(Promise.resolve().then(() => p.send("out", value)));
    await p.send("out", "instead");
    for (const pause of ["1s", "1s"]) await p.sleep(pause);
    return code;
  });
  expect(await cluster.complete(result())).toBe("not_durable");
  expect(await cluster.client.getChannel("out")).toMatchObject({ Values: 1 });
});
