/** The stored forms that the transcripts of stored.test.ts do not have. A change here is a change of the format. */
import { describe, expect, test } from "vitest";
import type { WrittenError } from "../../../runs/format/run.ts";
import {
  batch,
  channel,
  Failure,
  typed,
  workflow,
  type Codec,
  type RunContext,
  type StandardSchema,
  type WorkerOptions,
} from "../../../sdk/sdk.ts";
import { readError } from "../../../sdk/values/errors.ts";
import { cluster, dataOf, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

type Code = (p: RunContext, input: string | null) => PromiseLike<unknown>;

/** Starts a worker for the workflow `job`. */
function work(code: Code, more: Pick<WorkerOptions, "codec"> = {}, options = {}) {
  return quietWorker({ workflows: [workflow("job", { version: 1, ...options }, code)], ...more });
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

  test("is written with its class and frames", async () => {
    const sent: string[] = [];
    cluster.onRequest = ({ body }) => void (body && sent.push(body));
    await cluster.client.reject("reply", readError(traced));
    expect(sent.map((body) => JSON.parse(body) as unknown)).toEqual([{ Value: { error: traced } }]);
  });

  describe.for([
    ["class and frames", {}, { error: traced }],
    ["sealed", { codec }, { error: plain, sealed: { codec: "plain", bytes } }],
  ] as const)("with %s", ([, more, stored]) => {
    test("is read by a worker", async () => {
      let promise = "";
      const code: Code = async (p) => {
        const response = p.promise();
        promise = response.id;
        const { message, cause, className = null, frames = null } = await failureOf(response);
        return [message, (cause as Error).message, className, frames];
      };
      work(code, more, { requireCodec: false });
      const started = await start("1");
      await cluster.advance("1s");
      await cluster.client.closeChannel(promise, stored);
      expect(await cluster.complete(cluster.newClient(more).run(started.id).result())).toEqual([
        "no",
        "late",
        "Declined",
        ["pay (bank.ts:1:2)"],
      ]);
    });
  });
});

test("the keeper of an early signal", async () => {
  const { client } = cluster;
  work((p, to) => (to ? p.run(to).tell("go", 7) : p.inbox("go")));
  await cluster.complete((await start("1", "job/2")).result());
  expect(await client.getState("job/2/~signals")).toMatchObject({ Status: "done", Selects: [] });
  expect(await client.getChannel("job/2/~in/go")).toMatchObject({ Owners: ["job/2/~signals"], Values: 1 });
  expect(await cluster.complete((await start("2")).result())).toBe(7);
});

test("the names of inboxes and of keys are kept for runs that hold places or wait in a take", async () => {
  const { client } = cluster;
  const code: Code = async (p) => [await p.inbox("a/b"), await p.inbox("a/b")];
  const options = { concurrency: { key: (repo: string) => repo, limit: 1 } };
  work(code, {}, options);
  await start("1", "acme/shop");
  await start("2", "acme/shop");
  await cluster.advance("1s");
  expect((await dataOf("job/1")).names).toEqual(["a/b"]);
  expect(await dataOf("job/2")).toMatchObject({ queued: { names: ["acme/shop"] } });
  const Limits = [{ Kind: "concurrency", Value: "1", Key: "code" }];
  const stored = await client.getState("slct.limit/~def/job");
  expect(stored.Data).toEqual({
    definitions: 1,
    list: [{ Type: "job", Version: "1", Limits }],
    declarers: [expect.objectContaining({ Version: "1" })],
  });
});

// ------------------------------------------------------------------------------------------------------------ whole runs

/** The time at which a test cluster begins. */
const t = 1_893_456_000_000;
const head = { process: "job", version: "1" };
const seed = "1f276d5f106de98f12d27f4c4a8e8c16";
const running = { process: ["job"], version: "1", seed, input: null };
const started = { op: "start", is: "start", at: t, case: 0, t };

/**
 * The data and the journal of `job/1`, without stack frames, which have the line numbers of this file. The random ID of
 * a signal and the half of the seed that the cluster derives are left out too.
 */
async function storedRun(): Promise<unknown> {
  const { Data, Journal } = await cluster.client.getState("job/1");
  const text = JSON.stringify({ Data, Journal }, (name, value: unknown) => (name === "frames" ? undefined : value));
  return JSON.parse(text.replace(/,"id":"[\da-f]{16}"/g, "").replace(/("seed":"[\da-f]{32})[\da-f]{32}/g, "$1"));
}

describe("a run that has refused a signal", () => {
  const validate = (value: unknown) => (typeof value === "number" ? { value } : { issues: [{ message: "no number" }] });
  const number: StandardSchema<number> = { "~standard": { version: 1, vendor: "test", validate } };
  const code: Code = async (p, input) => [await p.inbox(channel("n", number)), input?.length ?? 0];
  const refusal = {
    ...{ op: "1", is: "recv job/1/~in/n", at: t, case: 0, data: { t, value: "seven" }, t, ms: 0 },
    refused: {
      message: "a value of channel n: no number",
      code: "invalid_value",
      details: { Chan: "n", Issues: [{ Message: "no number", Path: [] }] },
    },
  };
  const data = { ...running, turn: 2, waits: { [t]: ["1.0.1"] } };
  const large = "x".repeat(5000);
  const spill = { op: "spill", is: "spill", did: true, of: "input", whole: { input: large } };
  const layout10 = { Data: { slct: 10, ...data, journal: [started, refusal] }, Journal: undefined };
  const layout11 = { Data: { slct: 11, ...data, spilled: { input: 0 } }, Journal: [spill, started, refusal] };

  describe.for([
    { layout: 10, input: null, stored: layout10 },
    { layout: 11, input: large, stored: layout11 },
  ])("in layout $layout", ({ input, stored, layout }) => {
    const result = [7, input?.length ?? 0];

    /** Stores the fixture as `job/1`. */
    async function put(): Promise<void> {
      const waitFor = (ID: string, Chan: string) => ({ ID, Cases: [{ Op: 1 as const, Chan }] });
      await cluster.client.putState("job/1", {
        Data: stored.Data,
        ...(stored.Journal && { Journal: { Add: stored.Journal } }),
        Selects: [waitFor("cancel", "job/1/cancel"), waitFor("1.0.1", "job/1/~in/n")],
        Own: ["job/1/cancel", "job/1/result"],
      });
    }

    test("is written so", async () => {
      work(code);
      await start("1", input);
      await cluster.client.run("job/1").tell("n", "seven");
      await cluster.untilQuiescent();
      expect(await storedRun()).toEqual(stored);
      await cluster.client.run("job/1").tell("n", 7);
      expect(await cluster.complete(cluster.client.run("job/1").result())).toEqual(result);
      expect(await dataOf("job/1")).toMatchObject({ slct: 10, ran: { slct: layout } });
    });

    test("is read so", async () => {
      await put();
      work(code);
      await cluster.client.run("job/1").tell("n", 7);
      expect(await cluster.complete(cluster.client.run("job/1").result())).toEqual(result);
    });
  });
});

describe("a run that has ended with a failed compensation", () => {
  const saga =
    (refund: () => null): Code =>
    (p) => {
      p.defer(() => p.step("refund", refund));
      throw new Failure("no stock");
    };
  const error = { message: "bank is down", code: "failed" };
  const journal = [
    started,
    { op: "failed", is: "failed", did: true, t },
    { op: "undo", is: "undo", did: true, opCounts: { "": 0 }, t },
    { op: "1", is: "step refund", error, t, ms: 0, now: t },
    { op: "undo.1", is: "owed", did: error, causes: ["1"], counts: { "": 1 }, t },
  ];
  const result = { error: { message: "no stock; undoing it: bank is down", code: "failed" } };
  const Data = {
    ...{ slct: 10, ...head, result, failed: true },
    ran: { slct: 10, ...running, followed: [], turn: 2, journal },
    owed: { error, op: "1", is: "step refund" },
  };

  async function put(): Promise<void> {
    const Close = [{ Chan: "job/1/result", Value: result }];
    const Own = ["job/1/cancel", "job/1/result"];
    await cluster.client.putState("job/1", { Data, Labels: { slct: "owed" }, Failed: true, Close, Own });
  }

  test("is written so", async () => {
    const refund = () => {
      throw new Failure("bank is down");
    };
    work(saga(refund));
    await start("1");
    await cluster.untilQuiescent();
    expect(await storedRun()).toEqual({ Data });
    expect(await cluster.client.getState("job/1")).toMatchObject({ Status: "failed", Labels: { slct: "owed" } });
  });

  test("is read so, and a retry finishes the compensation", async () => {
    await put();
    let refunds = 0;
    const code = saga(() => (refunds++, null));
    expect(await cluster.client.run("job/1").retry()).toBe(true);
    expect(await dataOf("job/1")).toMatchObject({ slct: 10, retried: { isOwed: true } });
    work(code);
    const { message } = await failureOf(cluster.complete(cluster.client.run("job/1").result()));
    expect([message, refunds]).toEqual(["no stock", 1]);
  });
});

test("a take is stored so", async () => {
  await cluster.client.putLimit("db", 1);
  work((p) => p.take("db").then(() => p.inbox("go")));
  await start("1");
  await cluster.untilQuiescent();
  const journal = [started, { op: "1", is: "take db", at: t, case: 0, data: t, t, ms: 0 }];
  expect(await storedRun()).toMatchObject({ Data: { slct: 10, journal, takes: { 1: "spent" } } });
});

test("a window stores its target", async () => {
  const target = { name: "job", version: "1" };
  const rows = batch<number>("rows", target, { maxSize: 3, maxWait: "1h" });
  quietWorker({ workflows: [rows] });
  await rows.add(cluster.client, "k", 0);
  await cluster.untilQuiescent();
  expect(Object.values((await dataOf("rows/k")).loops ?? {})).toMatchObject([{ carry: { rule: { target } } }]);
});

test("a loop that has spared the channels of a child is stored so", async () => {
  const code: Code = (p) =>
    p.loop<string, string>("", async (last, p) => {
      if (last === "") return p.spawn({ name: "child", version: "1" }, null, { id: "1" }).id;
      await p.inbox("go");
      return p.done(last);
    });
  work(code);
  await start("1");
  await cluster.untilQuiescent();
  expect((await dataOf("job/1")).loops).toEqual({
    1: { n: 1, carry: "child/1", messages: "", spared: ["child/1"], childTypes: ["child"], t, now: t },
  });
  await cluster.client.run("job/1").tell("go", null);
  expect(await cluster.client.run("job/1").result()).toBe("child/1");
});

test("a run that has drawn after a reset is stored with its epochs", async () => {
  work(async (p) => {
    await p.step("point", () => null);
    await p.loop(0, (_, p) => p.sleep("1h").then(() => p.random()));
  });
  const run = await start("1");
  await cluster.untilQuiescent();
  await run.reset("point");
  await cluster.untilQuiescent();
  expect(await dataOf(run.id)).toMatchObject({ journal: [{ op: "start" }, { op: "1", epoch: 1 }] });
  await cluster.advance("61m");
  expect(await dataOf(run.id)).toMatchObject({ process: ["job"], loops: { "2": { n: 1, epoch: 1 } } });
});

describe("a run with a large value that has drawn after a reset", () => {
  const code: Code = async (p, input) => {
    await p.step("point", () => null);
    const drawn = p.uuid();
    return [drawn, await p.inbox("go"), input?.length];
  };
  const input = "x".repeat(5000);
  const error = { message: "the run was reset", code: "reset" };
  const retried = { round: 1, keys: 1, at: t, attempts: 0, error, step: "point" };
  const stored = {
    Data: {
      slct: 11,
      ...running,
      retried,
      turn: 3,
      waits: { [t]: ["2"] },
      spilled: { input: 0 },
    },
    Journal: [
      { op: "spill", is: "spill", did: true, of: "input", whole: { input } },
      { ...started, now: t },
      { op: "1", is: "step point", value: null, t, ms: 0, epoch: 1, now: t },
    ],
  };
  const result = ["98d81755-3a67-4b19-a9ff-be812513b140", 7, input.length];

  test("is written so", async () => {
    work(code);
    const run = await start("1", input);
    await cluster.untilQuiescent();
    await run.reset("point");
    await cluster.untilQuiescent();
    expect(await storedRun()).toEqual(stored);
    await cluster.client.run("job/1").tell("go", 7);
    expect(await cluster.complete(run.result())).toEqual(result);
  });

  test("is read so, and draws the same value again", async () => {
    const waitFor = (ID: string, Chan: string) => ({ ID, Cases: [{ Op: 1 as const, Chan }] });
    await cluster.client.putState("job/1", {
      Data: stored.Data,
      Journal: { Add: stored.Journal },
      Selects: [waitFor("cancel", "job/1/cancel"), waitFor("2", "job/1/~in/go")],
      Own: ["job/1/cancel", "job/1/result"],
    });
    await cluster.client.run("job/1").tell("go", 7);
    work(code);
    expect(await cluster.complete(cluster.client.run("job/1").result())).toEqual(result);
  });
});

test("a map, a request and its response are stored so, and a replay reads them", async () => {
  const requests = { size: { input: typed<string>(), output: typed<number>() } };
  const job = workflow("job", { version: 1, requests, keep: "result" }, async (p) => {
    const asked = await p.request("size");
    asked.reply(asked.value.length);
    return p.map([7], (n, p) => p.sleep("1m").then(() => n), { concurrency: 3 });
  });
  quietWorker({ workflows: [job] });
  const run = await cluster.client.start(job, null, { id: "1" });
  const reply = "a".repeat(32);
  await cluster.client.send("job/1/~in/?size", { reply, value: "four" }, { wait: "1s" });
  await cluster.untilQuiescent();
  expect(await cluster.client.recv(`job/1/~re/${reply}`)).toMatchObject({ closed: true, value: { value: 4 } });
  expect(await dataOf(run.id)).toMatchObject({
    slct: 10,
    maps: { 2: { total: 1, completed: 0, failed: 0, running: 1 } },
    journal: [
      { op: "start" },
      { op: "1", is: "recv job/1/~in/?size", data: { reply, value: "four" } },
      { op: "1.2.1", is: `close job/1/~re/${reply}`, did: true, answer: { name: "size" } },
      { op: "2", is: "map", did: true, concurrency: 3, given: "1 items 4e88853b" },
    ],
  });
  expect(await cluster.complete(run.result())).toEqual([7]);
});

test("a run that moves past p.since stores `older`, and a replay reads it", async () => {
  const waits: Code = (p) => p.sleep("1m").then(() => p.sleep("1m"));
  const old = work(waits);
  const run = await start("1");
  await cluster.advance("5s");
  await cluster.complete(old.stop());
  const marked: Code = async (p) => [p.since(2), await waits(p, null)][0];
  work(marked, {}, { version: 2, migrate: true });
  await cluster.advance("1m");
  expect(await dataOf(run.id)).toMatchObject({ version: "2", older: [{ version: "2", at: "0" }] });
  expect(await cluster.complete(run.result())).toBe(false);
});

test("bytes and a lookalike are stored so", async () => {
  const code: Code = async (p, input) => [input, await p.inbox("go")];
  const input = [new Uint8Array([1, 2, 3]), { $slct: "bytes", base64: "AQID" }];
  const run = await start("1", input as never);
  await cluster.client.run(run.id).tell("go", null);
  await cluster.untilQuiescent();
  expect(await dataOf(run.id)).toMatchObject({
    slct: 10,
    turn: 0,
    input: [
      { $slct: "bytes", base64: "AQID" },
      { $slct: "escaped", json: '{"$slct":"bytes","base64":"AQID"}' },
    ],
  });
  expect(await dataOf((await cluster.client.start("job", input)).id)).toMatchObject({ slct: 12, version: "" });
  work(code);
  expect(await cluster.complete(run.result())).toEqual([input, null]);
});

test("a history of format 1 gives its messages", async () => {
  const { client, fetch } = cluster;
  const [chan, text] = ["job/~history/1", (text: string) => ({ type: "text", text })];
  const message = (id: string, role: string) => ({ id, role, parts: [text(id)] });
  await client.makeChannel(chan, 10);
  for (const entry of [
    { key: "a", messages: [message("1", "user"), message("2", "assistant")], value: text("long") },
    { key: "unused", after: "a", messages: [message("3", "user")] },
    {
      key: "b",
      after: "a",
      messages: [message("2", "assistant"), message("4", "user")],
      continues: true,
      removed: ["1"],
    },
  ])
    await client.send(chan, entry);
  const body = JSON.stringify({ Input: { $slct: "history", chan, last: "b", bytes: 200 }, CodeVersion: "1" });
  await fetch("http://memory/run/job%2F1", { method: "PUT", headers: { "content-type": "application/json" }, body });
  work((_, input) => Promise.resolve(input));
  expect(await cluster.complete(client.run("job/1").result())).toEqual([
    { id: "2", role: "assistant", parts: ["2", "long", "2"].map(text) },
    message("4", "user"),
  ]);
});
