/** A response with processes is lost on its way to a worker. They do not wait for the end of their lease. */
import { once } from "node:events";
import { createServer, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { workflow, worker } from "../../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "../harness.ts";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3);
});
afterAll(() => cluster.close());

/** A proxy that loses the response to the first request that matches. */
async function losing(api: string, which: RegExp, lose: (res: ServerResponse) => unknown) {
  let isLost = false;
  const server = createServer((req, res) => {
    const { url = "", method, headers } = req;
    const onward = request(api + url, { method, headers }, (response) => {
      if (isLost || !which.test(`${method} ${url}`))
        return void response.pipe(res.writeHead(response.statusCode!, response.headers));
      isLost = true;
      lose(res);
    });
    req.pipe(onward).on("error", () => res.destroy());
    res.on("close", () => onward.destroy());
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each([
  ["reset", (res: ServerResponse) => res.destroy()],
  ["502", (res: ServerResponse) => res.writeHead(502).end()],
  ["503", (res: ServerResponse) => res.writeHead(503).end("upstream connect error")],
])(
  "%s at a busy worker: they run soon and once, and those that run already are left alone",
  async (namespace, lose) => {
    const { api } = cluster.member("n1");
    const client = createClient({ endpoints: api, namespace });
    const all = Array.from({ length: 116 }, (_, n) => n);
    const begun: number[] = [];
    const job = workflow("job", { version: 1 }, (p, n: number) =>
      p.step("work", async () => {
        begun.push(n);
        await waitFor("all others", () => Promise.resolve(begun.length >= all.length));
        return p.info.attempt;
      }),
    );
    const started = await Promise.all(all.map((n) => client.start(job, n)));
    // The first poll is full, so the second one asks for whole leases.
    const endpoints = await losing(api, /poll.*lease=30/, lose);
    const own = worker({ workflows: [job], endpoints, namespace, concurrency: 200, grace: 0 });
    onTestFinished(() => own.stop());

    expect(await Promise.all(started.map((one) => one.result({ wait: "15s" })))).toEqual(all.map(() => 1));
    expect(begun.sort((a, b) => a - b)).toEqual(all);
    expect((await client.listEvents({ limit: 1000 })).filter(({ Type }) => Type === "state.released")).toHaveLength(16);
  },
);

test.each([
  ["poll", /poll/, {}],
  ["commit", /^PATCH .*wait=/, {}],
  ["commit-without-heartbeat", /^PATCH .*wait=/, { lease: "30s" }],
])("W25 a worker that stops releases what was on its way: %s", async (namespace, which, options) => {
  const { api } = cluster.member("n1");
  const client = createClient({ endpoints: api, namespace });
  const job = workflow("job", { version: 1 }, (p) => p.recv("ready"));
  await client.makeChannel("ready", 1);
  await client.send("ready", 1);
  const { id } = await client.start(job, null);
  let onLost = () => {};
  const lost = new Promise<void>((resolve) => (onLost = resolve));
  const own = worker({ workflows: [job], endpoints: await losing(api, which, onLost), namespace, ...options });

  await lost;
  await own.stop();
  // A poll of that worker may get the run before the node sees its end. The wait is shorter than any lease.
  expect(await client.poll({ prefix: id, wait: "2s" })).toMatchObject([{ ID: id, Attempt: 1 }]);
});
