import { afterEach, beforeEach, expect, test } from "vitest";
import { Drain } from "../../../api/http/drain.ts";
import { startLocalServer, type LocalServer } from "../local-server.ts";

let drain: Drain;
let local: LocalServer;
beforeEach(async () => {
  drain = new Drain();
  local = await startLocalServer({ drain, heartbeatMs: 20 });
});
afterEach(() => local.close());

const ask = async (path: string, init?: RequestInit) => {
  const { status, headers } = await fetch(local.url + path, init);
  return [status, headers.get("connection")];
};

test("a server that will stop says so to balancers and clients, and serves", async () => {
  const waiting = ask("/state/poll?wait=60&prefix=a");
  while (local.node.parked === 0) await new Promise((resolve) => setImmediate(resolve));
  expect(await ask("/readyz")).toEqual([200, "keep-alive"]);
  drain.begin();
  expect(await ask("/readyz")).toEqual([503, "close"]);
  expect(await ask("/state/missing")).toEqual([404, "close"]);
  const headers = { "content-type": "application/json" };
  const body = JSON.stringify({ Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] });
  expect(await ask("/state/a", { method: "PUT", headers, body })).toEqual([201, "close"]);
  expect(await waiting).toEqual([200, "close"]);
});

test("a balancer is what asks again and again", async () => {
  await ask("/readyz");
  expect(drain.begin()).toBe(false);
  await local.close();
  drain = new Drain();
  local = await startLocalServer({ drain });
  await ask("/readyz");
  await ask("/readyz");
  expect(drain.begin()).toBe(true);
});

test("each heartbeat of a stream has the index up to which there was no event", async () => {
  const leaving = new AbortController();
  const headers = { accept: "text/event-stream" };
  const stream = await fetch(`${local.url}/events?prefix=quiet`, { headers, signal: leaving.signal });
  await ask("/state/loud", { method: "PUT", headers: { "content-type": "application/json" }, body: "{}" });
  let text = "";
  for await (const piece of stream.body as unknown as AsyncIterable<Uint8Array>) {
    text += Buffer.from(piece).toString();
    if (text.includes(`id: ${local.node.appliedIndex}\n`)) break;
  }
  leaving.abort();
  expect(text).toMatch(/^(id: \d+\n: still here\n\n)+$/);
});
