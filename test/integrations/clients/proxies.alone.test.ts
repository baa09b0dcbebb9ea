/**
 * Three nodes behind nginx and HAProxy with the settings of deploy/ are restarted one after the other. Clients of both notice nothing.
 */
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { Cutoff } from "../../../sdk/client/http/cutoff.ts";
import { Link } from "../../../sdk/client/http/link.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { proxies, startProxy, type Proxy } from "./proxies.ts";
import { needs } from "../../needs.ts";

const hasProxies = needs(...proxies);
const values = mkdtempSync(join(tmpdir(), "slct-values-"));
let cluster: ProcessCluster;
let fronts: Proxy[] = [];
beforeAll(async () => {
  if (!hasProxies) return;
  cluster = await ProcessCluster.open(3, ["--values-to", `file:${values}`]);
  const nodes = cluster.ids.map((id) => new URL(cluster.member(id).api).host);
  const port = await freeRun(proxies.length);
  fronts = await Promise.all(
    proxies.map((name, i) => startProxy(name, { dir: join(cluster.dir, name), port: port + i, nodes })),
  );
});
afterAll(async () => {
  await Promise.all(fronts.map((front) => front.stop()));
  await cluster?.close();
  rmSync(values, { recursive: true });
});

const going = new AbortController();
const failures: string[] = [];
/** Requests by what they do. */
const counts: Record<string, number> = {};

/** Sends one request after the other until the end. Every response must be one that the service gives when nothing is wrong. */
async function client(
  url: string,
  what: string,
  next: (n: number) => [path: string, init?: RequestInit],
): Promise<void> {
  for (let n = 0; !going.signal.aborted; n++) {
    const [path, init] = next(n);
    const headers = { "content-type": "application/json", "request-id": randomUUID() };
    const response = await fetch(url + path, { ...init, headers }).then(
      async (response) => `${response.status} ${await response.text()}`,
      (error: unknown) => String((error as Error).cause ?? error),
    );
    if (going.signal.aborted) return;
    if (!/^(2|409 .*"not_ready")/.test(response)) failures.push(`${url} ${what}: ${response.slice(0, 300)}`);
    counts[what] = (counts[what] ?? 0) + 1;
    await pause(5);
  }
}

/** A browser's EventSource: it reconnects with the last ID, and gives up after an error status. */
async function eventSource(url: string, prefix: string, start: number, seen: string[]): Promise<void> {
  let last = String(start);
  while (!going.signal.aborted) {
    const headers = { accept: "text/event-stream", "last-event-id": last };
    const response = await fetch(`${url}/events?prefix=${prefix}`, { headers, signal: going.signal });
    if (response.status !== 200)
      return void failures.push(`${url} events: ${response.status} ${await response.text()}`);
    let text = "";
    try {
      for await (const piece of response.body as unknown as AsyncIterable<Uint8Array>) {
        text += Buffer.from(piece).toString();
        const parts = text.split("\n\n");
        text = parts.pop() ?? "";
        for (const part of parts) {
          last = /^id: (\d+)$/m.exec(part)?.[1] ?? last;
          const data = /^data: (.*)$/m.exec(part)?.[1];
          if (data !== undefined) seen.push((JSON.parse(data) as { ID?: string }).ID ?? data);
        }
      }
    } catch {
      // The connection broke.
    }
    if (!going.signal.aborted) await pause(5);
  }
}

async function morePuts(count: number): Promise<void> {
  const before = counts["put"] ?? 0;
  await waitFor(`${count} more requests`, () => (counts["put"] ?? 0) > before + count);
}

test.runIf(hasProxies)("the upload of a large value passes as a stream", async () => {
  const body = randomBytes(6 * 2 ** 20);
  const path = `/value/${createHash("sha256").update(body).digest("hex")}`;
  for (const { url } of fronts) {
    const upload = request(url + path, { method: "PUT", headers: { "content-length": body.length } });
    upload.write(body.subarray(0, -1));
    await waitFor("the node to write", () => readdirSync(values, { recursive: true }).join().includes(".slct-partial"));
    const [response] = (await once(upload.end(body.subarray(-1)), "response")) as [IncomingMessage];
    const { Key } = (await json(response)) as { Key: string };
    expect(body.equals(Buffer.from(await (await fetch(`${url}/value/${Key}`)).arrayBuffer()))).toBe(true);
  }
});

test.runIf(hasProxies)("an upgraded connection passes, with more waits than nginx has connections", async () => {
  for (const [i, { url }] of fronts.entries()) {
    const noFetch = () => Promise.reject(new Error("the request has not used the connection"));
    const link = new Link({
      endpoint: url,
      headers: { "content-type": "application/json" },
      fetch: noFetch,
      mayUpgrade: true,
    });
    const post = (path: string, body: string) =>
      link.send(path, { method: "POST", headers: {}, body, cutoff: new Cutoff() });
    const numbers = Array.from({ length: 600 }, (_, n) => n);
    const receives = numbers.map((n) => post(`/channel/wide-${i}-${n}/recv?wait=30`, "{}"));
    await Promise.all(numbers.map((n) => post(`/channel/wide-${i}-${n}/send?wait=30`, `{"Data":${n}}`)));
    expect((await Promise.all(receives)).map(({ text }) => (JSON.parse(text) as { Data: number }).Data)).toEqual(
      numbers,
    );
  }
});

/** Sends a value and receives it, again and again. The SDK retries, so no call may fail, and no value may be lost. */
async function sdkClient(url: string, chan: string): Promise<void> {
  const sdk = createClient(url);
  const options = { wait: "30s", signal: going.signal } as const;
  for (let n = 0; !going.signal.aborted; n++) {
    const [received] = await Promise.all([sdk.recv(chan, options), sdk.send(chan, n, options)]);
    expect(received).toMatchObject({ value: n });
    await pause(5);
  }
}

test.runIf(hasProxies)("a rolling restart fails no request of clients behind proxies", async () => {
  const body = (value: object) => ({ method: "POST", body: JSON.stringify(value) });
  const put = { method: "PUT", body: "{}" };
  const seen = fronts.map((): string[] => []);
  const byClient: string[] = [];
  const sdk = createClient({ endpoints: fronts.map(({ url }) => url) });
  const start = await sdk.listEvents().then((events) => events.at(-1)?.Index ?? 0);
  const reading = (async () => {
    for await (const { ID } of sdk.events({ prefix: "put-", after: start, signal: going.signal }))
      byClient.push(ID ?? "");
  })();
  const working = fronts.flatMap(({ url }, i) => [
    client(url, "put", (n) => [`/state/put-${i}-${n}`, put]),
    client(url, "send", () => [`/channel/c${i}/send?wait=60`, body({ Data: 1 })]),
    client(url, "receive", () => [`/channel/c${i}/recv?wait=60`, body({})]),
    client(url, "poll", () => [`/state/poll?prefix=none-${i}&wait=60`]),
    sdkClient(url, `sdk-${i}`).catch(
      (error: unknown) => going.signal.aborted || failures.push(`${url} SDK: ${String(error)}`),
    ),
    eventSource(url, `put-${i}-`, start, seen[i] ?? []).catch(() => undefined),
  ]);
  await morePuts(200);
  for (const id of cluster.ids) {
    await cluster.kill(id, "SIGTERM");
    await cluster.start(id);
    await morePuts(200);
  }
  going.abort();
  expect(failures, fronts.map((front) => front.errors()).join("\n")).toEqual([]);
  for (const [i, ids] of seen.entries()) {
    const ours = byClient.filter((id) => id.startsWith(`put-${i}-`));
    for (const read of [ids, ours]) expect(read).toEqual(read.map((_, n) => `put-${i}-${n}`));
    expect(Math.min(ids.length, ours.length)).toBeGreaterThan(200);
  }
  // This ends the requests that still wait.
  await Promise.all(fronts.splice(0).map((front) => front.stop()));
  await Promise.all([reading, ...working]);
});
