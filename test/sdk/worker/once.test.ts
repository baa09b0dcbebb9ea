/** Stores take effect once, though the service remembers no response for them. */
import { expect, test } from "vitest";
import type { Fetch } from "../../../sdk/client.ts";
import { typed, workflow, worker } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const steps = 6;

/** Runs steps that each publish a value. A signal comes during the third. @returns the stores that had a Request-Id */
async function play(send: Fetch): Promise<string[]> {
  const [done, remembered]: [number[], string[]] = [[], []];
  const job = workflow("job", { version: 1, signals: { go: typed<string>() } }, async (p) => {
    const signal = p.go((p) => p.select({ go: p.inbox("go") }));
    for (let n = 0; n < steps; n++)
      await p.step("work", async (s) => {
        done.push(n);
        s.heartbeat(n);
        await s.publish("out", n);
        if (n === 2) await cluster.client.run("job/1").tell("go", "told");
      });
    return (await signal).value;
  });
  const fetch: Fetch = (url, init) => {
    if (new Headers(init.headers).has("request-id"))
      remembered.push(/"Hold"/.test(init.body as string) ? "checkpoint" : "final commit");
    return init.method === "PATCH" ? send(url, init) : cluster.fetch(url, init);
  };
  const warnings: string[] = [];
  const client = cluster.newClient({ fetch });
  const running = worker({ workflows: [job], client, clock: cluster.time, warn: (text) => warnings.push(text) });
  expect(await (await cluster.client.start(job, null, { id: "1" })).result()).toBe("told");
  await running.stop();
  const published = [];
  for await (const { value } of cluster.client.subscribe("job/1", "out")) published.push(value);
  const all = [...Array(steps).keys()];
  expect({ done, published, warnings }).toEqual({ done: all, published: all, warnings: [] });
  return remembered;
}

test("only a wait, and the checkpoint after a new result, leave a remembered response", async () => {
  expect(await play(cluster.fetch)).toEqual(["checkpoint", "final commit"]);
});

test("each first response is lost", async () => {
  let attempts = 0;
  await play(async (url, init) => {
    const response = await cluster.fetch(url, init);
    if (attempts++ % 2 === 1) return response;
    await response.text();
    throw new TypeError("fetch failed");
  });
});

test("copies of all earlier stores come after each store, and change nothing", async () => {
  const sent: Parameters<Fetch>[] = [];
  const changes: number[] = [];
  const version = async () => (await cluster.client.getState("job/1")).Version;
  await play(async (url, init) => {
    const response = await cluster.fetch(url, init);
    const before = await version();
    sent.push([url, init]);
    for (const request of sent) await (await cluster.fetch(...request)).text();
    changes.push((await version()) - before);
    return response;
  });
  expect(new Set(changes)).toEqual(new Set([0]));
});
