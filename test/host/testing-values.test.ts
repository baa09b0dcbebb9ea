/**
 * The store for large values of `slct dev --test`.
 */
import { createHash, randomBytes } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { TestServer } from "../../src/testing/server/server.ts";

const post = (url: string, body: object) =>
  fetch(url, { method: "POST", body: JSON.stringify(body), headers: { "content-type": "application/json" } });

test("a cluster that asks for a store keeps any bytes, and a test can take the store down", async () => {
  const server = new TestServer();
  onTestFinished(() => server.close());
  const root = await server.listen(0);
  expect(await (await fetch(`${root}/value`)).json()).toEqual({ HasStore: false });
  expect((await post(`${root}/test/value-store`, { Down: true })).status).toBe(404);

  const { URL: url } = (await (await post(`${root}/test/clusters`, { LargeValues: true })).json()) as { URL: string };
  const body = randomBytes(5_000_000);
  const stored = await fetch(`${url}/value/${createHash("sha256").update(body).digest("hex")}`, {
    method: "PUT",
    body,
  });
  const { Key } = (await stored.json()) as { Key: string };
  const get = () => fetch(`${url}/value/${Key}`, { headers: { "slct-test-wait": "0" } });
  await post(`${url}/test/value-store`, { Down: true });
  expect(await (await get()).json()).toMatchObject({ status: 503, code: "no_store" });
  await post(`${url}/test/value-store`, { Down: false });
  expect(body.equals(Buffer.from(await (await get()).arrayBuffer()))).toBe(true);
});
