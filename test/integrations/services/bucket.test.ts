/**
 * The client of S3 against a real server.
 */
import { once } from "node:events";
import { createServer, globalAgent, request as forward } from "node:http";
import type { AddressInfo, LookupFunction } from "node:net";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { needs } from "../../needs.ts";
import { bytesOf, keysIn, putAll, storeContract, uploadOf } from "../../cluster/object-store/contract.ts";
import { linesIn } from "../../e2e/archive/lines.ts";
import { slct } from "../../e2e/cli/command.ts";
import { printed, useStage } from "../../e2e/cli/stage.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { expectReportSurvives } from "../../e2e/values/killed-halfway.ts";
import { Seaweed } from "./seaweed.ts";

describe.runIf(needs("weed"))("SeaweedFS", () => {
  const { api, client } = useStage();
  let seaweed: Seaweed;
  beforeAll(async () => void (seaweed = await Seaweed.open()));
  afterAll(() => seaweed.close());

  storeContract(() => openObjectStore(`${seaweed.url}/${crypto.randomUUID()}/a b+c`, seaweed.env), 1010);

  test("a store sees nothing outside of its prefix", async () => {
    await putAll(openObjectStore(seaweed.url, seaweed.env), ["prod/a", "prod2/b", "produce"]);
    expect(await keysIn(openObjectStore(`${seaweed.url}/prod`, seaweed.env))).toEqual(["a"]);
  });

  test("the bucket may be in the host name", async () => {
    // Not every resolver knows the names below localhost.
    const lookup: LookupFunction = (_, { all }, done) =>
      done(null, all ? [{ address: "127.0.0.1", family: 4 }] : "127.0.0.1", 4);
    const { options } = globalAgent as unknown as { options: { lookup?: LookupFunction } };
    options.lookup = lookup;
    onTestFinished(() => void delete options.lookup);
    const endpoint = seaweed.endpoint.replace("127.0.0.1", "s3.localhost");
    const store = openObjectStore(`${seaweed.url}/host?style=host&endpoint=${endpoint}`, seaweed.env);
    await putAll(store, ["a b"]);
    expect(await keysIn(store)).toEqual(["a b"]);
    expect(await openObjectStore(seaweed.url, seaweed.env).get("host/a b")).toEqual(bytesOf("a b"));
  });

  test.for([
    ["credentials", "does not know the access key", { AWS_ACCESS_KEY_ID: "unknown" }],
    ["credentials", "Check AWS_SECRET_ACCESS_KEY", { AWS_SECRET_ACCESS_KEY: "mistyped" }],
    ["no_bucket", "the bucket does not exist", {}],
  ] as const)("%s: %s", async ([kind, text, change]) => {
    const env = { ...seaweed.env, ...change };
    const store = openObjectStore(kind === "no_bucket" ? "s3://missing" : seaweed.url, env);
    const refusal = { kind, message: expect.stringContaining(text) as string };
    await expect(store.get("k")).rejects.toMatchObject(refusal);
    await expect(keysIn(store)).rejects.toMatchObject(refusal);
    // SeaweedFS would create a missing bucket, and denies that.
    await expect(store.put("k", bytesOf("v"))).rejects.toThrow(kind === "no_bucket" ? "that the bucket exists" : text);
  });

  test("a reader may not write, and learns that also from a large upload", async () => {
    const store = openObjectStore(seaweed.url, seaweed.readerEnv);
    expect(await store.get("k")).toBeUndefined();
    await expect(store.put("k", new Uint8Array(2 ** 24))).rejects.toMatchObject({ kind: "denied" });
    await expect(store.putStream("k", uploadOf(new Uint8Array(2 ** 24)))).rejects.toMatchObject({ kind: "denied" });
    await expect(store.delete("k")).rejects.toMatchObject({ kind: "denied" });
  });

  test("the command exports to the bucket, continues there, and names a wrong key", async () => {
    const exportWith = (env: Seaweed["env"]) =>
      slct(api(), ["run", "export", "--to", `${seaweed.url}/archive`, "--until", "now", "-o", "json"], undefined, env);
    for (const id of ["1", "2"]) {
      await client()
        .run((await client().start("job", null, { id })).id)
        .terminate();
      expect(JSON.parse(await printed(exportWith(seaweed.env)))).toMatchObject({ Runs: 1 });
    }
    const lines = await linesIn(openObjectStore(`${seaweed.url}/archive`, seaweed.env));
    expect(lines.map(({ ID }) => ID)).toEqual(["job/1", "job/2"]);
    const { code, err } = await exportWith({ ...seaweed.env, AWS_SECRET_ACCESS_KEY: "mistyped" });
    expect([code, err]).toEqual([77, expect.stringContaining("Check AWS_SECRET_ACCESS_KEY")]);
  });

  test("a run with large values in the bucket survives its worker", async () => {
    for (const [name, value] of Object.entries(seaweed.env)) vi.stubEnv(name, value);
    onTestFinished(() => void vi.unstubAllEnvs());
    const cluster = await ProcessCluster.open(1, ["--values-to", `${seaweed.url}/values`]);
    onTestFinished(() => cluster.close());
    await expectReportSurvives({ api: cluster.member("n1").api, dir: cluster.dir });
    const swept = await cluster.call("/value/sweep", { method: "POST" });
    expect(swept.body).toMatchObject({ Needed: { Count: 4 }, Unneeded: { Count: 0 } });
  });

  test("an upload that is damaged on its way is refused, and sent again", async () => {
    const statuses: unknown[] = [];
    const proxy = createServer((request, response) => {
      const { method, url, headers } = request;
      const passed = forward(`${seaweed.endpoint}${url}`, { method, headers }, (received) => {
        statuses.push(received.statusCode);
        received.pipe(response.writeHead(received.statusCode ?? 0, received.headers));
      });
      void buffer(request).then((body) => passed.end(statuses.length === 0 ? body.reverse() : body));
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => proxy.close().closeAllConnections());
    const { port } = proxy.address() as AddressInfo;
    await putAll(openObjectStore(`${seaweed.url}?endpoint=http://127.0.0.1:${port}`, seaweed.env), ["damaged"]);
    expect(statuses).toEqual([400, 200]);
    expect(await openObjectStore(seaweed.url, seaweed.env).get("damaged")).toEqual(bytesOf("damaged"));
  });
});
