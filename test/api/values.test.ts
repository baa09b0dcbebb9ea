/**
 * The routes `/value` over a folder: what they store, whom they refuse, and how they end.
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import type { ApiOptions } from "../../api/server.ts";
import { openValueStore } from "../../cluster/values/value-store.ts";
import { openObjectStore } from "../../cluster/object-store/open.ts";
import { objectBytesMax, parseKey } from "../../protocol/large-values.ts";
import { hastyOptions, startLocalServer, tightOptions, type LocalServer } from "./local-server.ts";

let dir: string;
let server: LocalServer;
/** A write to the store ends later than the connection of its upload. */
const writes: Promise<unknown>[] = [];
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), "slct-values-"))));
afterEach(async () => {
  await server.close();
  await Promise.allSettled(writes.splice(0));
  rmSync(dir, { recursive: true });
});

const body = randomBytes(1_000_000);
const sha256 = createHash("sha256").update(body).digest("hex");
const patience = { timeout: 30_000 };
const atMs = Date.parse("2030-01-02T03:04:05Z");

async function serve(options: Partial<ApiOptions> = {}): Promise<void> {
  const owner = () => ({ clusterId: "prod", mark: "0123456789abcdef" });
  const store = openObjectStore(`file:${dir}/store`, {});
  const putStream: typeof store.putStream = (...call) => {
    const write = store.putStream(...call);
    writes.push(write);
    return write;
  };
  const values = openValueStore({ stores: [{ ...store, putStream }], owner, nowMs: () => atMs });
  server = await startLocalServer({ values, ...options });
}

const as = (token: string) => ({ authorization: `Bearer ${token}` });
const put = (path = sha256, headers = {}) => fetch(`${server.url}/value/${path}`, { method: "PUT", body, headers });
const get = (key: string, headers = {}) => fetch(`${server.url}/value/${key}`, { headers });
const keyOf = async (response: Promise<Response>) => ((await (await response).json()) as { Key: string }).Key;
const files = () => readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());

/** An upload whose first half is sent. */
function begin(headers: Record<string, string | number> = { "content-length": body.length }) {
  const upload = request(`${server.url}/value/${sha256}`, { method: "PUT", headers }).on("error", () => undefined);
  const response = new Promise<IncomingMessage>((resolve) => upload.once("response", resolve));
  upload.write(body.subarray(0, body.length / 2));
  return { upload, response };
}

test("a value above the limit of other bodies comes back as it was, and no browser renders it", async () => {
  await serve(tightOptions);
  expect(await (await fetch(`${server.url}/value`)).json()).toEqual({ HasStore: true });
  const key = await keyOf(put(`${sha256}?namespace=shop`));
  expect(parseKey(key)).toMatchObject({ cluster: "prod", namespace: "shop", atMs, sha256 });
  expect(readdirSync(`${dir}/store/prod/values/ns-shop/2030-01-02`)).toEqual([key]);
  const response = await get(key);
  expect(Object.fromEntries(response.headers)).toMatchObject({
    "content-type": "application/octet-stream",
    "content-disposition": "attachment",
    "x-content-type-options": "nosniff",
  });
  expect(body.equals(Buffer.from(await response.arrayBuffer()))).toBe(true);
  const head = await fetch(`${server.url}/value/${key}`, { method: "HEAD" });
  expect(head.headers.get("content-length")).toBe("1000000");
  expect(await keyOf(put(`${sha256}?namespace=shop`))).not.toBe(key);
});

test("a wrong hash, length or name stores nothing", async () => {
  await serve();
  expect(await (await put("0".repeat(64))).json()).toMatchObject({
    status: 400,
    detail: `The SHA-256 of the body is ${sha256}, and not that in the path.`,
  });
  expect(await (await put("report")).json()).toMatchObject({ code: "bad_id" });
  expect(await (await put(`${sha256}?namespace=a/b`)).json()).toMatchObject({ code: "bad_request" });
  expect((await begin({ "content-length": objectBytesMax + 1 }).response).statusCode).toBe(413);
  expect((await begin({}).response).statusCode).toBe(411);
  expect(files()).toEqual([]);
});

test("a missing value says what may have happened", async () => {
  await serve();
  const key = await keyOf(put());
  for (const cluster of ["other", ".."]) {
    const { status, detail } = (await (await get(key.replace("prod", cluster))).json()) as Record<string, unknown>;
    expect([status, detail]).toEqual([404, expect.stringMatching(/values-keep.*was changed.*copy.*restored/)]);
  }
  expect(await (await get("report")).json()).toMatchObject({ code: "bad_id" });
});

test("an upload outlasts the receive time of other requests", async () => {
  await serve(hastyOptions);
  const { upload, response } = begin();
  await vi.waitFor(() => expect(files()).toHaveLength(1), patience);
  const headers = { "content-length": 2, "content-type": "application/json" };
  const later = request(`${server.url}/state/a`, { method: "PUT", headers }).on("error", () => undefined);
  later.write("{");
  expect(await once(later, "response")).toMatchObject([{ statusCode: 408 }]);
  upload.end(body.subarray(body.length / 2));
  expect((await response).statusCode).toBe(201);
});

test("transfers are limited, and one that breaks off frees its place and leaves no file", async () => {
  await serve({ transfers: { transfersMax: 1 } });
  const { upload } = begin();
  await vi.waitFor(() => expect(files()).toHaveLength(1), patience);
  expect(await json(await begin().response)).toMatchObject({ status: 503, code: "overloaded" });
  upload.destroy();
  await vi.waitFor(() => expect(files()).toEqual([]), patience);
  await vi.waitFor(async () => expect((await put()).status).toBe(201), patience);
  expect(server.logged).toEqual([]);
});

test.each([{ silenceMsMax: 100 }, { transferMsMax: 100 }])("a stalled upload ends with %o", async (transfers) => {
  await serve({ transfers });
  expect(await once(begin().upload, "error")).toMatchObject([{ code: "ECONNRESET" }]);
  await Promise.allSettled(writes);
  expect(files()).toEqual([]);
});

test("a failing store is named, logged once without a key, and counted", async () => {
  await serve();
  writeFileSync(`${dir}/store`, "");
  for (const response of [await put(), await put()])
    expect(await response.json()).toMatchObject({
      status: 503,
      code: "no_store",
      detail: expect.stringMatching(/--values-to.*a file is where a folder must be/) as unknown,
    });
  rmSync(`${dir}/store`);
  expect((await put()).status).toBe(201);
  const events = server.logged.map((line) => (JSON.parse(line) as { event: string }).event);
  expect(events).toEqual(["values.failed", "values.resumed"]);
  const metrics = await server.node.metrics();
  expect(metrics).toContain('slct_value_store_failures_total{direction="upload"} 2');
  expect(metrics + server.logged.join()).not.toContain(sha256);
});

test("a node without a store names the option", async () => {
  await serve({ values: undefined });
  expect(await (await fetch(`${server.url}/value`)).json()).toEqual({ HasStore: false });
  const { status, detail } = (await (await put()).json()) as Record<string, unknown>;
  expect([status, detail]).toEqual([503, expect.stringContaining("slct config set values-to URL")]);
});

test("a token needs a right within the namespace", async () => {
  const rights = { orders: "write shop:order/", viewer: "read shop:", blog: "write blog:", monitor: "metrics" };
  const tokens = new TokenList();
  const lines = Object.entries(rights).map(([name, right]) => `${name} ${right} ${hashOf(name)}`);
  tokens.use(parseTokens(lines.join("\n")));
  await serve({ tokens });
  const statuses = (ask: (headers: object) => Promise<Response>) =>
    Promise.all([...Object.keys(rights), "unknown"].map(async (name) => (await ask(as(name))).status));
  const inShop = `${sha256}?namespace=shop`;
  expect(await statuses((headers) => put(inShop, headers))).toEqual([201, 403, 403, 403, 401]);
  expect(await statuses((headers) => put(sha256, headers))).toEqual([201, 403, 201, 403, 401]);
  const [own, shared] = [await keyOf(put(inShop, as("orders"))), await keyOf(put(sha256, as("orders")))];
  expect(await statuses((headers) => get(own, headers))).toEqual([200, 200, 403, 403, 401]);
  expect(await statuses((headers) => get(shared, headers))).toEqual([200, 200, 200, 403, 401]);
  expect((await get(own.replace("~shop~", "~blog~"), as("blog"))).status).toBe(404);
  expect(server.logged.join()).not.toContain(parseKey(own)?.secret);
});
