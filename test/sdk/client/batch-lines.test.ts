/**
 * A busy client whose calls share batches that are served in lines.
 */
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { expect, onTestFinished, test, vi } from "vitest";
import { createClient, type ClientOptions, type Fetch } from "../../../sdk/client.js";
import { startLocalServer } from "../../api/local-server.js";

const waitsAt = (Chan: string) => ({ Selects: [{ ID: "1", Cases: [{ Op: 1 as const, Chan }] }] });
const woken = { until: "pending", wait: "20s" } as const;

/** Its probe is over, and it has so many calls under way that it collects all further ones. */
async function busyClient(options: Partial<ClientOptions> = {}) {
  const local = await startLocalServer();
  const asked: { url: string | undefined; closed: Promise<unknown> }[] = [];
  local.server.prependListener("request", ({ url }: IncomingMessage, res: ServerResponse) =>
    asked.push({ url, closed: once(res, "close") }),
  );
  const client = createClient({ endpoints: local.url, batch: true, ...options });
  const end = new AbortController();
  onTestFinished(() => (vi.useRealTimers(), end.abort(), local.close()));
  for (const id of ["idle", "a"]) await client.putState(id, waitsAt(id));
  for (let n = 0; n < 5; n++) client.getState("idle", { ...woken, signal: end.signal }).catch(() => undefined);
  await vi.waitUntil(() => asked.length === 9, { interval: 2, timeout: 5000 });
  await asked.splice(0).find(({ url }) => url?.startsWith("/batch"))?.closed;
  return { server: local.server, client, asked, urls: () => asked.map(({ url }) => url?.split("?")[0]) };
}

test.each([{}, { fetch }])("a wait holds back no other response, also under fake timers: %o", async (options) => {
  const warnings: string[] = [];
  const { server, client, urls } = await busyClient({ ...options, onWarning: (one) => warnings.push(one) });
  const Data = '订,"Body":\n'.repeat(20_000);
  await client.putState("large", { Data });
  vi.useFakeTimers();
  const waiting = client.getState("a", woken);
  const others = [client.getState("large"), client.hasState("none"), client.putState("b", { Data: 1, ...{ Town: 1 } })];
  // The node is in this process, and needs real timers. The fake ones never fire.
  await once(server, "request");
  vi.useRealTimers();
  expect(await Promise.all(others)).toMatchObject([{ Data }, false, { ID: "b" }]);
  expect([urls(), warnings]).toEqual([["/state/large", "/batch/lines"], ["ignored Town"]]);
  await client.send("a", 1);
  expect((await waiting).Status).toBe("pending");
});

test("an aborted wait is withdrawn, and the others of its batch go on", async () => {
  const { client, asked } = await busyClient();
  const abort = new AbortController();
  const left = client.putState("left", waitsAt("left"), { wait: "20s", signal: abort.signal });
  const stays = client.putState("stays", waitsAt("stays"), { wait: "20s" });
  await client.putState("quick", {});
  abort.abort(new Error("enough"));
  await expect(left).rejects.toThrow("enough");
  await asked[0]?.closed;
  await vi.waitUntil(() => asked.length === 2, { interval: 2, timeout: 30_000 });
  for (const chan of ["left", "stays"]) await client.send(chan, 1);
  expect(await stays).toMatchObject({ Results: [{ Data: 1 }] });
  expect(await client.poll()).toMatchObject([{ ID: "left", Attempt: 1 }]);
});

test("behind a proxy that buffers, waits go alone", async () => {
  const buffering: Fetch = async (url, init) => {
    const response = await fetch(url, init);
    return new Response(await response.text(), response);
  };
  const { client, urls } = await busyClient({ fetch: buffering });
  await Promise.all([client.getState("a", woken), client.putState("b", {}).then(() => client.send("a", 1))]);
  expect(urls()).not.toContain("/batch/lines");
});

test("a client leaves the route when a gateway does not know it, and returns later", async () => {
  let route = "/lines";
  const { client, asked, urls } = await busyClient({ fetch: (url, init) => fetch(url.replace("/lines", route), init) });
  const read = async () => {
    asked.length = 0;
    await Promise.all([client.getState("a"), client.getState("a")]);
    return urls();
  };
  route = "/unknown";
  expect(await read()).toEqual(["/batch/unknown", "/state/a", "/state/a"]);
  expect(await read()).toEqual(["/state/a", "/state/a"]);
  route = "/lines";
  vi.setSystemTime(Date.now() + 10_000);
  await expect.poll(read, { interval: 2, timeout: 30_000 }).toEqual(["/batch/lines"]);
});
