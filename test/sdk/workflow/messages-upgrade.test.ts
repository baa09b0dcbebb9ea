/**
 * Messages to objects between workers of version 0.1.0 and of today, which run side by side during an upgrade.
 */
import { expect, test } from "vitest";
import type { createClient } from "../../../sdk/client.js";
import * as sdk from "../../../sdk/sdk.js";
import { cluster, useTestCluster } from "../cluster-fixture.js";

type Released = typeof sdk & { readonly createClient: typeof createClient };
const released = (await import(new URL("../../released/0.1.0/build/sdk.js", import.meta.url).href)) as Released;

useTestCluster({ namespace: undefined });

/** The same program with one of the two versions. */
function program(release: typeof sdk) {
  const list = release.object(
    "list",
    { version: 1 },
    {
      initial: () => [] as string[],
      handlers: {
        add: async (o, text: string) => {
          await o.recv("go");
          return o.state.push(text);
        },
      },
    },
  );
  const caller = release.process("caller", { version: 1 }, async (p) => [
    await p.call(list.of("a").add, "x", { id: "1" }),
    await p.call(list.of("b").add, "y", { id: "1" }),
  ]);
  return { list, caller, workflows: [caller, ...list.processes] };
}

function oldWorker() {
  const client = released.createClient({ endpoints: "http://memory", fetch: cluster.fetch, clock: cluster.time });
  return released.worker({ client, clock: cluster.time, processes: program(released).workflows });
}

const go = () => cluster.client.send("go", null, { wait: "1m" });

test("a call that an old worker made keeps its ID", async () => {
  const { client } = cluster;
  const old = oldWorker();
  const { caller, workflows } = program(sdk);
  const started = await client.start(caller);
  await cluster.untilQuiescent();
  await cluster.complete(old.stop());
  cluster.worker({ workflows });
  await cluster.complete(go());
  await cluster.complete(go());
  expect(await client.result(started)).toEqual([1, 1]);
  const { States } = await client.listStates({ prefix: "list.message/" });
  expect(States.map(({ ID }) => ID)).toEqual(["list.message/1", "list.message/b/add/1"]);
});

test("an old worker goes on with a message, and leaves a caller that it cannot understand", async () => {
  const { client } = cluster;
  const { list, caller, workflows } = program(sdk);
  const today = cluster.worker({ workflows });
  const called = await client.start(caller);
  await cluster.untilQuiescent();
  await cluster.complete(today.stop());
  const old = oldWorker();
  const sent = await client.start(list.of("c").add, "z");
  await cluster.complete(go());
  await cluster.complete(go());
  expect(await client.result(sent)).toBe(1);
  await cluster.complete(old.stop());
  cluster.worker({ workflows });
  await cluster.complete(go());
  expect(await client.result(called)).toEqual([1, 1]);
});
