/**
 * The life of a state, with the HTTP clients that people use, directly and through nginx and HAProxy.
 */
import { join } from "node:path";
import { EventSource } from "eventsource";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { clients } from "./clients.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { proxies, startProxy, type Proxy } from "./proxies.ts";
import { needs } from "../../needs.ts";

// One error names all tools that are missing.
needs(...proxies, ...clients.flatMap((client) => client.needs ?? []));
const installed = proxies.filter((name) => needs(name));
const allWays = ["directly", ...proxies.map((name) => `through ${name}`)];
const isOpen = (way: string) => way === "directly" || installed.some((name) => way.endsWith(name));
let cluster: ProcessCluster;
let fronts: Proxy[] = [];
/** By the way to the cluster: the URLs for the steps of the walk. */
const ways = new Map<string, readonly string[]>();
beforeAll(async () => {
  cluster = await ProcessCluster.open(3);
  const nodes = cluster.ids.map((id) => cluster.member(id).api);
  ways.set("directly", nodes);
  const port = await freeRun(proxies.length);
  const hosts = nodes.map((url) => new URL(url).host);
  fronts = await Promise.all(
    installed.map((name, i) => startProxy(name, { dir: join(cluster.dir, name), port: port + i, nodes: hosts })),
  );
  installed.forEach((name, i) => ways.set(`through ${name}`, [fronts[i]?.url ?? ""]));
});
afterAll(async () => {
  await Promise.all(fronts.map((front) => front.stop()));
  await cluster.close();
});

for (const client of clients)
  describe.runIf(client.needs === undefined || needs(client.needs))(client.name, () => {
    const { name, ask } = client;
    for (const way of allWays)
      test.runIf(isOpen(way))(`the life of a state, ${way}`, async () => {
        const urls = ways.get(way) ?? [];
        const id = encodeURIComponent(`order/${name}/${way}`);
        const url = (step: number) => urls[step % urls.length] ?? "";
        const selects = [
          {
            ID: "pay",
            Cases: [
              { Op: "recv", Chan: `paid/${name}/${way}` },
              { Op: "time", After: "1d" },
            ],
          },
        ];
        const put = JSON.stringify({ Data: { total: 30 }, Selects: selects });
        expect(await ask("PUT", `${url(0)}/state/${id}`, put)).toMatchObject({ status: 201 });
        const chan = encodeURIComponent(`paid/${name}/${way}`);
        const paid = await ask("POST", `${url(1)}/channel/${chan}/send`, JSON.stringify({ Data: "30 €" }));
        expect(paid).toMatchObject({ status: 200 });
        const { text } = await ask("GET", `${url(2)}/state/poll?prefix=${id}&wait=10`);
        const [order] = JSON.parse(text) as readonly { Lock: string; Results: readonly { Data: string }[] }[];
        expect(order?.Results).toMatchObject([{ Select: "pay", Data: "30 €" }]);
        const done = JSON.stringify({ Lock: order?.Lock, Data: { total: 30, paid: true } });
        const { text: end } = await ask("PUT", `${url(0)}/state/${id}`, done);
        expect(JSON.parse(end)).toMatchObject({ Status: "done" });
      });
  });

for (const way of allWays)
  test.runIf(isOpen(way))(`an EventSource gets each event, ${way}`, async () => {
    const [url = ""] = ways.get(way) ?? [];
    const source = new EventSource(`${url}/events?prefix=source`);
    await new Promise((open) => source.addEventListener("open", open, { once: true }));
    const created = new Promise<{ readonly data: unknown; readonly lastEventId: string }>((resolve) =>
      source.addEventListener("state.created", resolve),
    );
    const id = `source ${way}`;
    await fetch(`${url}/state/${encodeURIComponent(id)}`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: "{}",
    });
    const { data, lastEventId } = await created;
    source.close();
    expect(JSON.parse(String(data))).toMatchObject({ ID: id, Index: Number(lastEventId) });
  });
