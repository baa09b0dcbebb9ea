import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Transport } from "../../../sdk/client/transport.js";

async function serve(status: number) {
  const seen: string[] = [];
  const server = createServer((req, res) => {
    if (req.url !== "/healthz") seen.push(req.url ?? "");
    res.writeHead(status, { connection: "close" }).end("{}");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return { seen, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test.each([[[503, 200]], [[503, 200, 200]], [[503, 503, 200]]])(
  "requests that fail together do not lead each other back to the bad node: %j",
  async (statuses) => {
    const servers = await Promise.all(statuses.map(serve));
    const transport = new Transport({ endpoints: servers.map(({ url }) => url), random: () => 0 });
    const paths = [..."abcdef"].map((name) => `/${name}`);
    await Promise.all(paths.map((path) => transport.send({ method: "GET", path })));
    await transport.send({ method: "GET", path: "/later" });
    for (const { seen } of servers.slice(0, statuses.indexOf(200))) expect(seen.sort()).toEqual(paths);
  },
);
