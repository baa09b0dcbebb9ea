/** Fixtures of what was added to stored formats after 0.3.0, and what workers of 0.3.0 do with it (docs/upgrades.md). */
import { describe, expect, test } from "vitest";
import type { WrittenError } from "../../../protocol/run.js";
import type { Codec, ProcessContext, WorkerOptions } from "../../../sdk/sdk.js";
import { readError } from "../../../sdk/values/errors.js";
import { cluster, dataOf, failureOf, useTestCluster } from "../cluster-fixture.js";
import { releases, type Version } from "../releases.js";

useTestCluster({ namespace: undefined });

type Code = (p: ProcessContext, input: string | null) => PromiseLike<unknown>;

/** Starts a worker of a release for the workflow `job`. It needs no stop: its clock stands still after the test. */
function deploy(version: Version, code: Code, more: Pick<WorkerOptions, "codec"> = {}, options = {}) {
  const { createClient, process, worker } = releases[version];
  const { fetch, time: clock } = cluster;
  const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };
  const client = createClient({ endpoints: "http://memory", fetch, clock, retry, ...more });
  const processes = [process("job", { version: 1, ...options }, code)];
  return worker({ processes, client, clock, cached: 0, grace: 0, warn: () => undefined, ...more });
}

const start = (id: string, input: string | null = null) =>
  cluster.client.start({ name: "job", version: "1" }, input, { id });

describe("a rejected promise", () => {
  const codec: Codec = {
    name: "plain",
    encode: (text) => Buffer.from(text),
    decode: (bytes) => Buffer.from(bytes).toString(),
  };
  const cause = { message: "late", code: "late" };
  const plain = { message: "no", code: "no", cause };
  const traced: WrittenError = {
    ...plain,
    class: "Declined",
    frames: ["pay (bank.ts:1:2)"],
    cause: { ...cause, frames: ["net.ts:3:4"] },
  };
  const bytes = Buffer.from(
    '{"error":{"message":"no","code":"no","class":"Declined","frames":["pay (bank.ts:1:2)"],' +
      '"cause":{"message":"late","code":"late","frames":["net.ts:3:4"]}}}',
  ).toString("base64");

  describe.for([
    ["class and frames", {}, { error: traced }],
    ["sealed", { codec }, { error: plain, sealed: { codec: "plain", bytes } }],
  ] as const)("with %s", ([, more, stored]) => {
    test("is written so", async () => {
      const sent: string[] = [];
      cluster.onRequest = ({ body }) => void (body && sent.push(body));
      await cluster.newClient(more).reject("answer", readError(traced));
      expect(sent.map((body) => JSON.parse(body) as unknown)).toEqual([{ Value: stored }]);
    });

    test.for([
      ["today", ["no", "late", "Declined", ["pay (bank.ts:1:2)"]]],
      ["0.3.0", ["no", "late", null, null]],
    ] as const)("is read by a worker of %s", async ([version, expected]) => {
      let promise = "";
      const code: Code = async (p) => {
        const answer = p.promise();
        promise = answer.id;
        const { message, cause, className = null, frames = null } = await failureOf(answer);
        return [message, (cause as Error).message, className, frames];
      };
      deploy(version, code, more);
      const started = await start("1");
      await cluster.advance("1s");
      await cluster.client.closeChannel(promise, stored);
      expect(await cluster.complete(cluster.newClient(more).result(started))).toEqual(expected);
    });
  });
});

test.for(["today", "0.3.0"] as const)("the keeper of an early signal, for workers of %s", async (version) => {
  const { client } = cluster;
  deploy(version, (p, to) => (to ? p.tell(to, "go", 7) : p.inbox("go")));
  await cluster.complete(client.result(await start("1", "job/2")));
  expect(await client.getState("job/2/~signals")).toMatchObject({ Status: "done", Selects: [] });
  expect(await client.getChannel("job/2/~in/go")).toMatchObject({ Owners: ["job/2/~signals"], Values: 1 });
  expect(await cluster.complete(client.result(await start("2")))).toBe(7);
});

test("a worker of 0.3.0 drops the names of inboxes, and continues a pass with names and a gate with a daily timer", async () => {
  const { client } = cluster;
  const code: Code = async (p) => [await p.inbox("a/b"), await p.inbox("a/b")];
  const options = { concurrency: { key: (repo: string) => repo, limit: 1 } };
  const today = deploy("today", code, {}, options);
  await start("1", "acme/shop");
  await start("2", "acme/shop");
  // Nobody waits at the gate of this key.
  await start("3", "quiet");
  await cluster.advance("1s");
  expect((await dataOf("job/1")).names).toEqual(["a/b"]);
  expect(await dataOf("job/2")).toMatchObject({ admission: { at: { names: ["acme/shop"] } } });
  const { Selects } = await client.getState("slct.limit/concurrency/job/quiet");
  expect(Selects[0]?.Cases.at(-1)).toMatchObject({ Op: 3, At: cluster.time.now() - 1000 + 86_400_000 });
  await cluster.complete(today.stop());

  deploy("0.3.0", code, {}, options);
  await cluster.advance("25h");
  for (const id of ["job/1", "job/2", "job/3"]) {
    await client.tell(id, "a/b", 1);
    await cluster.advance("10s");
    expect(await dataOf(id)).not.toHaveProperty("names");
    await client.tell(id, "a/b", 2);
    expect(await cluster.complete(client.result(id))).toEqual([1, 2]);
  }
});
