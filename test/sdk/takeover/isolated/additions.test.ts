/** Fixtures of what was added to stored formats after 0.3.0, and what workers of 0.3.0 do with it (docs/upgrades.md). */
import { beforeEach, describe, expect, test } from "vitest";
import type { WrittenError } from "../../../../runs/format/run.js";
import {
  channel,
  Failure,
  typed,
  workflow,
  type Codec,
  type RunContext,
  type StandardSchema,
  type WorkerOptions,
} from "../../../../sdk/sdk.js";
import { readError } from "../../../../sdk/values/errors.js";
import { cluster, dataOf, failureOf, quietWorker, useTestCluster } from "../../cluster-fixture.js";
import { releases, type Version } from "../../releases.js";

useTestCluster({ namespace: undefined });

type Code = (p: RunContext, input: string | null) => PromiseLike<unknown>;

function clientOf(version: Version, more: Pick<WorkerOptions, "codec"> = {}) {
  const { fetch, time: clock } = cluster;
  const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };
  return releases[version].createClient({ endpoints: "http://memory", fetch, clock, retry, ...more });
}

/** Starts a worker of a release for the workflow `job`. It needs no stop: its clock stands still after the test. */
function deploy(version: Version, code: Code, more: Pick<WorkerOptions, "codec" | "warn"> = {}, options = {}) {
  const { process, worker } = releases[version];
  const client = clientOf(version, more.codec && { codec: more.codec });
  const workflows = [process("job", { version: 1, ...options }, code)];
  return worker({
    processes: workflows,
    client,
    clock: cluster.time,
    cached: 0,
    grace: 0,
    warn: () => undefined,
    ...more,
  });
}

const start = (id: string, input: string | null = null) =>
  cluster.client.start({ name: "job", version: "1" }, input, { id });

test("a worker of 0.3.0 carries out repairs, and the timeline keeps them", async () => {
  const { client } = cluster;
  let attempts = 0;
  deploy("0.3.0", (p) => p.step("charge", () => Promise.reject(new Error(`attempt ${++attempts}`))));
  const run = await start("1");
  for (const repair of [() => run.retry({ now: true }), () => run.reset("charge"), () => run.settle("1", { value: 7 })])
    await cluster.untilQuiescent().then<unknown>(repair);
  expect([await run.result(), attempts]).toEqual([7, 3]);
  const repairs = (await client.getTimeline(run)).Records.filter(({ Kind }) => Kind === "repair");
  expect(repairs.map(({ Name }) => Name)).toEqual(["now", "reset", "settle"]);
});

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
      await cluster.newClient(more).reject("reply", readError(traced));
      expect(sent.map((body) => JSON.parse(body) as unknown)).toEqual([{ Value: stored }]);
    });

    test.for([
      ["today", ["no", "late", "Declined", ["pay (bank.ts:1:2)"]]],
      ["0.3.0", ["no", "late", null, null]],
    ] as const)("is read by a worker of %s", async ([version, expected]) => {
      let promise = "";
      const code: Code = async (p) => {
        const response = p.promise();
        promise = response.id;
        const { message, cause, className = null, frames = null } = await failureOf(response);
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

test("a worker of 0.3.0 drops the names of inboxes, and continues runs that hold places or wait in a take", async () => {
  const { client } = cluster;
  const code: Code = async (p) => [await p.inbox("a/b"), await p.inbox("a/b")];
  const options = { concurrency: { key: (repo: string) => repo, limit: 1 } };
  const today = deploy("today", code, {}, options);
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
  await cluster.complete(today.stop());

  deploy("0.3.0", code, {}, options);
  await cluster.advance("1m");
  for (const id of ["job/1", "job/2"]) {
    await client.tell(id, "a/b", 1);
    await cluster.advance("10s");
    expect(await dataOf(id)).not.toHaveProperty("names");
    await client.tell(id, "a/b", 2);
    expect(await cluster.complete(client.result(id))).toEqual([1, 2]);
  }
});

// ------------------------------------------------------------------------------------------------------------ whole runs

/** The time at which a test cluster begins. */
const t = 1_893_456_000_000;
const head = { process: "job", version: "1" };
const running = { ...head, seed: "1f276d5f106de98f12d27f4c4a8e8c16", input: null, keepsDates: true };
const started = { op: "start", is: "start", at: t, case: 0, t };

/** The data and the journal of `job/1`, without stack frames, which have the line numbers of this file. */
async function storedRun(): Promise<unknown> {
  const { Data, Journal } = await cluster.client.getState("job/1");
  return JSON.parse(
    JSON.stringify({ Data, Journal }, (name, value: unknown) => (name === "frames" ? undefined : value)),
  );
}

/** Unlike with {@link deploy}, the cluster knows when this worker is quiet. */
function work(code: Code): void {
  quietWorker({ processes: [releases.today.process("job", { version: 1 }, code)] });
}

/** Runs a worker of an earlier release until it warns. @returns the warning */
async function warningOfOldWorker(code: Code, version: Version = "0.3.0"): Promise<string> {
  let warn!: (message: string) => void;
  const warned = new Promise<string>((resolve) => (warn = resolve));
  const worker = deploy(version, code, { warn });
  const warning = await cluster.complete(warned);
  await cluster.complete(worker.stop());
  return warning;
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
  const data = { ...running, minRelease: "0.4", turn: 2, waits: { [t]: ["1.0.1"] } };
  const large = "x".repeat(5000);
  const spill = { op: "spill", is: "spill", did: true, of: "input", whole: { input: large } };
  const layout7 = { Data: { slct: 7, ...data, journal: [started, refusal] }, Journal: undefined };
  const layout8 = { Data: { slct: 8, ...data, spilled: { input: 0 } }, Journal: [spill, started, refusal] };

  describe.for([
    { layout: 7, input: null, stored: layout7, endLayout: 1 },
    { layout: 8, input: large, stored: layout8, endLayout: 6 },
  ])("in layout $layout", ({ input, stored, endLayout }) => {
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

    test("is written so, and ends in an older layout", async () => {
      work(code);
      await start("1", input);
      await cluster.client.tell("job/1", "n", "seven");
      await cluster.untilQuiescent();
      expect(await storedRun()).toEqual(stored);
      await cluster.client.tell("job/1", "n", 7);
      expect(await cluster.complete(cluster.client.result("job/1"))).toEqual(result);
      expect(await dataOf("job/1")).toMatchObject({ slct: 1, ran: { slct: endLayout, minRelease: "0.4" } });
    });

    test("gets a signal from a client of 0.3.0, which awaits its result, while a worker of 0.3.0 leaves it alone", async () => {
      await put();
      const old = clientOf("0.3.0");
      const awaited = old.result("job/1");
      await old.tell("job/1", "n", 7);
      expect(await warningOfOldWorker(code)).toContain("unknown_process");
      expect([await storedRun(), (await old.getState("job/1")).Status]).toEqual([stored, "pending"]);
      work(code);
      expect(await cluster.complete(awaited)).toEqual(result);
      expect(await old.result("job/1")).toEqual(result);
    });

    test("is cancelled by a client of 0.3.0", async () => {
      await put();
      const old = clientOf("0.3.0");
      expect(await old.cancel("job/1", "not needed")).toBe(true);
      work(code);
      const failure = await failureOf(cluster.complete(old.result("job/1")));
      expect(failure).toMatchObject({ code: "cancelled", message: "not needed" });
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
    { op: "undo", is: "undo", did: true, t },
    { op: "1", is: "step refund", error, t, ms: 0, now: t },
    { op: "undo.1", is: "owed", did: error, causes: ["1"], counts: { "": 1 }, t },
  ];
  const result = { error: { message: "no stock; undoing it: bank is down", code: "failed" } };
  const Data = {
    ...{ slct: 1, ...head, result, failed: true },
    ran: { slct: 1, ...running, turn: 2, journal },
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

  test("is read by a client of 0.3.0, which cannot start it again", async () => {
    await put();
    const old = clientOf("0.3.0");
    expect(await failureOf(old.result("job/1"))).toMatchObject(result.error);
    expect(await old.getRun("job/1")).toMatchObject({ Status: "failed", Problem: { Code: "owed" } });
    expect((await failureOf(old.retry("job/1"))).message).toContain("has kept no journal");
    expect(await storedRun()).toEqual({ Data });
  });

  test("is retried in layout 7, so a worker of 0.3.0 leaves its compensation to a new one", async () => {
    await put();
    let refunds = 0;
    const code = saga(() => (refunds++, null));
    expect(await cluster.client.retry("job/1")).toBe(true);
    expect([await warningOfOldWorker(code), refunds]).toEqual([expect.stringContaining("unknown_process"), 0]);
    expect(await dataOf("job/1")).toMatchObject({ slct: 7, minRelease: "0.4", retried: { isOwed: true } });
    work(code);
    const { message } = await failureOf(cluster.complete(cluster.client.result("job/1")));
    expect([message, refunds]).toEqual(["no stock", 1]);
  });
});

describe("in cluster version 3", () => {
  beforeEach(() => cluster.close());
  useTestCluster({ namespace: undefined, clusterVersion: 3 });

  test("a run with a take is written in layout 7, so a worker of 0.3.0 leaves it alone", async () => {
    const { client } = cluster;
    const code: Code = (p) => p.take("db").then(() => p.inbox("go"));
    await client.putLimit("db", 1);
    const first = quietWorker({ processes: [releases.today.process("job", { version: 1 }, code)] });
    await start("1");
    await cluster.untilQuiescent();
    await first.stop();
    await client.tell("job/1", "go", 7);
    expect(await warningOfOldWorker(code)).toContain("unknown_process");
    const journal = [started, { op: "1", is: "take db", at: t, case: 0, data: t, t, ms: 0 }];
    expect(await storedRun()).toMatchObject({ Data: { slct: 7, minRelease: "0.4", journal, takes: { 1: "spent" } } });
    work(code);
    expect(await cluster.complete(clientOf("0.3.0").result("job/1"))).toBe(7);
  });
});

/** Runs a worker of a release for one second. */
async function shift(version: Version, workflows: Required<WorkerOptions>["processes"]): Promise<void> {
  const worker = releases[version].worker({
    processes: workflows,
    client: clientOf(version),
    clock: cluster.time,
    cached: 0,
    grace: 0,
  });
  cluster.guests.add(worker);
  await cluster.advance("1s");
  await cluster.complete(worker.stop());
}

test.for<readonly Version[]>([
  ["today", "0.3.0", "today"],
  ["0.3.0", "today", "0.3.0"],
])("a window continues with workers of %s, %s and %s", async (versions) => {
  const target = { name: "job", version: "1" };
  for (const [n, version] of versions.entries()) {
    const rows = releases[version].batch<number>("rows", target, { maxSize: 3, maxWait: "1h" });
    await rows.add(clientOf(version), "k", n);
    await shift(version, [rows]);
    if (n === 0 && version === "today")
      expect(Object.values((await dataOf("rows/k")).loops ?? {})).toMatchObject([{ carry: { rule: { target } } }]);
  }
  expect((await cluster.client.listStates({ type: "job" })).States).toMatchObject([{ Data: { input: [0, 1, 2] } }]);
});

test("a loop that has spared the channels of a child continues with a worker of 0.3.0", async () => {
  const code: Code = (p) =>
    p.loop<string, string>("", async (last, p) => {
      if (last === "") return p.spawn({ name: "child", version: "1" }, null, { id: "1" }).id;
      await p.inbox("go");
      return p.done(last);
    });
  const jobOf = (version: Version) => [releases[version].process("job", { version: 1 }, code)];
  await start("1");
  await shift("today", jobOf("today"));
  expect((await dataOf("job/1")).loops).toEqual({
    1: { n: 1, carry: "child/1", spared: ["child/1"], childTypes: ["child"], t, now: t },
  });
  await cluster.client.tell("job/1", "go", null);
  await shift("0.3.0", jobOf("0.3.0"));
  expect(await cluster.client.result("job/1")).toBe("child/1");
});

describe("a retry with a cancelled child", () => {
  const keys: string[] = [];
  beforeEach(() => void (keys.length = 0));

  function definitionsOf(version: Version) {
    const { process } = releases[version];
    const child = process("child", { version: 1 }, async (p) => {
      await p.step("charge", ({ idempotencyKey }) => keys.push(idempotencyKey));
      p.defer(() => p.step("refund", () => null));
      await p.sleep("1h");
    });
    return [
      process("job", { version: 1, timeout: "1m" }, (p) => p.scope((p) => p.call(child, null, { id: "1" }))),
      child,
    ] as const;
  }

  async function fail(version: Version) {
    const workflows = definitionsOf(version);
    const client = clientOf(version);
    const worker = releases[version].worker({
      processes: workflows,
      client,
      clock: cluster.time,
      grace: 0,
      warn: () => undefined,
    });
    await client.start(workflows[0], null, { id: "1" });
    await cluster.advance("2m");
    return worker;
  }

  test("is stored with its name in a list, and waits for a worker that is newer than 0.4.0", async () => {
    await fail("0.4.0");
    await cluster.client.retry("job/1");
    await cluster.advance("10s");
    const checks = { ending: [], inTheWay: [], beforeMs: expect.any(Number) as number };
    expect(await dataOf("job/1")).toMatchObject({
      slct: 7,
      process: ["job"],
      minRelease: "0.5",
      gaps: { children: {}, checks },
    });
    expect((await cluster.client.getRun("job/1")).Problem).toMatchObject({ Code: "no_version" });
    quietWorker({ processes: definitionsOf("today") });
    await cluster.advance("40s");
    expect([keys.length, new Set(keys).size]).toEqual([2, 2]);
  });

  test("by a client of 0.4.0 gives the child new keys in `childKeys`, which a new worker reads", async () => {
    await fail("today");
    await cluster.complete(clientOf("0.4.0").retry("job/1"));
    await cluster.untilQuiescent();
    const seed = (await dataOf("child/1")).seed.slice(32);
    expect(await dataOf("job/1")).toMatchObject({ slct: 7, childKeys: { "1.1": { seed } } });
    expect([keys.length, new Set(keys).size]).toEqual([2, 2]);
  });
});

test("a run that has drawn after a reset is stored with its epochs", async () => {
  deploy("today", async (p) => {
    await p.step("point", () => null);
    await p.loop(0, (_, p) => p.sleep("1h").then(() => p.random()));
  });
  const run = await start("1");
  await cluster.untilQuiescent();
  await run.reset("point");
  await cluster.untilQuiescent();
  expect(await dataOf(run.id)).toMatchObject({ slct: 3, journal: [{ op: "start" }, { op: "1", epoch: 1 }] });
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
      slct: 8,
      ...running,
      process: ["job"],
      minRelease: "0.5",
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

  test("is written with its name in a list", async () => {
    work(code);
    const run = await start("1", input);
    await cluster.untilQuiescent();
    await run.reset("point");
    await cluster.untilQuiescent();
    expect(await storedRun()).toEqual(stored);
    await cluster.client.tell("job/1", "go", 7);
    expect(await cluster.complete(run.result())).toEqual(result);
  });

  test("is left alone by a worker of 0.4.0, and a newer one draws the same value again", async () => {
    const waitFor = (ID: string, Chan: string) => ({ ID, Cases: [{ Op: 1 as const, Chan }] });
    await cluster.client.putState("job/1", {
      Data: stored.Data,
      Journal: { Add: stored.Journal },
      Selects: [waitFor("cancel", "job/1/cancel"), waitFor("2", "job/1/~in/go")],
      Own: ["job/1/cancel", "job/1/result"],
    });
    const old = clientOf("0.4.0");
    await old.tell("job/1", "go", 7);
    expect(await warningOfOldWorker(code, "0.4.0")).toContain("unknown_process");
    expect(await storedRun()).toEqual(stored);
    work(code);
    expect(await cluster.complete(old.result("job/1"))).toEqual(result);
  });

  test("takes a signal, a request and a cancellation from a client of 0.4.0", async () => {
    work(code);
    const run = await start("1", input);
    await cluster.untilQuiescent();
    await run.reset("point");
    await cluster.untilQuiescent();
    const old = clientOf("0.4.0");
    await old.startAndTell("job", input, "other", 1, { id: "1" });
    const asked = old.ask("job/1", "size", null, { wait: "1s" }).catch((error: { code: string }) => error.code);
    expect(await cluster.complete(asked)).toBe("not_ready");
    await old.cancel("job/1");
    await cluster.untilQuiescent();
    expect((await old.getRun("job/1")).Status).toBe("cancelled");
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
    slct: 7,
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

test("a run of 0.3.0 that moves past p.since stores `older`, and a replay reads it", async () => {
  const waits: Code = (p) => p.sleep("1m").then(() => p.sleep("1m"));
  const old = deploy("0.3.0", waits);
  const run = await start("1");
  await cluster.advance("5s");
  await cluster.complete(old.stop());
  const marked: Code = async (p) => [p.since(2), await waits(p, null)][0];
  deploy("today", marked, {}, { version: 2, migrate: true });
  await cluster.advance("1m");
  expect(await dataOf(run.id)).toMatchObject({ version: "2", older: [{ version: "2", at: "0" }] });
  expect(await cluster.complete(run.result())).toBe(false);
});

test("bytes and a lookalike are stored so, in layouts that a worker of 0.3.0 leaves alone", async () => {
  const code: Code = async (p, input) => [input, await p.inbox("go")];
  const input = [new Uint8Array([1, 2, 3]), { $slct: "bytes", base64: "AQID" }];
  deploy("0.3.0", code);
  const run = await start("1", input as never);
  await cluster.client.tell(run.id, "go", null);
  await cluster.untilQuiescent();
  expect(await dataOf(run.id)).toMatchObject({
    slct: 7,
    turn: 0,
    input: [
      { $slct: "bytes", base64: "AQID" },
      { $slct: "escaped", json: '{"$slct":"bytes","base64":"AQID"}' },
    ],
  });
  expect(await dataOf((await cluster.client.start("job", input)).id)).toMatchObject({ slct: 9, version: "" });
  deploy("today", code);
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
  deploy("today", (_, input) => Promise.resolve(input));
  expect(await cluster.complete(client.result("job/1"))).toEqual([
    { id: "2", role: "assistant", parts: ["2", "long", "2"].map(text) },
    message("4", "user"),
  ]);
});
