/**
 * The watch over a store. test/faults/cluster/hanging-store.test.ts has a node whose folder hangs.
 */
import { Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { parseAddress } from "../../../cluster/object-store/s3/address.ts";
import { openBucket } from "../../../cluster/object-store/s3/bucket.ts";
import { HangError } from "../../../cluster/object-store/store.ts";
import { watchStore } from "../../../cluster/object-store/watch.ts";
import { bytesOf, uploadOf } from "./contract.ts";
import { refusal, serve, stored, type Script } from "./scripted.ts";

const env = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };
const silent: Script = () => undefined;

async function watched(first: Script) {
  const bucket = { script: first };
  const { endpoint, requests } = await serve((...given) => bucket.script(...given));
  const limits = { silenceMsMax: 200, attemptsMax: 1 };
  const plain = openBucket(parseAddress(`s3://acme?endpoint=${endpoint}`, env), env, limits);
  const store = watchStore(plain, { prefix: "prod/", probeMs: 10 });
  onTestFinished(() => store.close());
  return { bucket, store, paths: () => requests.map(({ method, url }) => `${method} ${url}`) };
}

test("a store that hangs gets only probes, until one succeeds", async () => {
  const { bucket, store, paths } = await watched(silent);
  await expect(store.put("prod/a", bytesOf("a"))).rejects.toThrow(HangError);
  expect(store.failure?.message).toContain("s3://acme");
  await expect(store.get("prod/b")).rejects.toThrow("does not respond");
  bucket.script = stored;
  await vi.waitUntil(() => store.failure === undefined, 5000);
  expect(new Set(paths())).toEqual(new Set(["PUT /acme/prod/a", "PUT /acme/prod/probe", "DELETE /acme/prod/probe"]));
});

test("a store that fails still gets all calls, and a read that works does not end the failure of writes", async () => {
  const full = refusal(507, "QuotaExceeded");
  const { bucket, store } = await watched((response, request) =>
    (request.method === "PUT" ? full : refusal(404, "NoSuchKey"))(response, request),
  );
  await expect(store.put("prod/a", bytesOf("a"))).rejects.toMatchObject({ kind: "full" });
  await vi.waitUntil(() => store.failure, 5000);
  expect([await store.get("prod/b"), store.failure?.kind]).toEqual([undefined, "full"]);
  bucket.script = stored;
  await vi.waitUntil(() => store.failure === undefined, 5000);
});

test("a refused delete, or a refusal in the folder of another cluster, is not probed", async () => {
  const { store, paths } = await watched(refusal(403, "AccessDenied"));
  for (const call of [() => store.delete("prod/a"), () => store.get("other/a"), () => store.get("other/b")])
    await expect(call()).rejects.toMatchObject({ kind: "denied" });
  expect([store.failure, paths().length]).toEqual([undefined, 3]);
});

test("an upload whose sender fails is no failure of the store", async () => {
  const { store, paths } = await watched(stored);
  const chunks = new Readable({ read: () => chunks.destroy(new Error("the sender is gone")) });
  await expect(store.putStream("prod/a", { ...uploadOf(bytesOf("a")), chunks })).rejects.toThrow();
  expect(store.failure).toBeUndefined();
  await vi.waitUntil(() => paths().includes("DELETE /acme/prod/probe"), 5000);
  expect(store.failure).toBeUndefined();
});
