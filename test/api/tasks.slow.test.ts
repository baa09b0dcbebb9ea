/** The routes of docs/api/runs.md, with real callers, and TypeScript workers at the same queue. */
import { describe, expect, test } from "vitest";
import type { TaskOut } from "../../protocol/http/runs.ts";
import { activity, encrypted, implement, workflow, type ActivityOptions, type Failure } from "../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";
import { ask, change } from "./run-fixture.ts";

useTestCluster({ namespace: "shop", largeValues: true });

const scanWith = (options: ActivityOptions<unknown, unknown> = {}) =>
  activity<unknown, unknown>("ocr", "scan", options);

/** Starts `main/1`, which calls the task `ocr/1`. It gives the result, or what it has caught. */
async function call(options?: ActivityOptions<unknown, unknown>): Promise<() => Promise<unknown>> {
  const caught = ({ code, message, details, maybeDone }: Failure) => ({ code, message, details, maybeDone });
  const main = workflow("main", { version: 1 }, (p) =>
    p.call(scanWith(options), { page: 1 }, { id: "1" }).catch(caught),
  );
  quietWorker({ workflows: [main] });
  await cluster.client.start(main, null, { id: "1", headers: { tenant: "acme" } });
  await cluster.untilQuiescent();
  return () => cluster.client.run("main/1").result({ wait: 0 });
}

async function poll(query = "serves=scan"): Promise<TaskOut[]> {
  return (await change(`GET /queue/shop:ocr/poll?${query}`, undefined, { headers: { "slct-worker": "py" } }))
    .body as unknown as TaskOut[];
}

async function take(query?: string): Promise<TaskOut> {
  const tasks = await poll(query);
  expect(tasks).toHaveLength(1);
  return tasks[0] as TaskOut;
}

const report = ({ ID, Lock }: TaskOut, action: string, body = {}) =>
  change(`POST /run/${encodeURIComponent(ID)}/${action}`, { Lock, ...body });
const busy = { Error: { Message: "the scanner is busy", Code: "busy" } };

test("a task is completed once, and its timeline has the attempt", async () => {
  const result = await call();
  const task = await take("");
  expect(task).toMatchObject({
    ID: "shop:ocr/1",
    Input: { page: 1 },
    Attempt: 1,
    Headers: { tenant: "acme" },
    LeaseMs: 30_000,
  });
  expect((await report({ ...task, Lock: "other" }, "complete")).body.code).toBe("lock_error");
  expect((await ask(`POST /run/shop:ocr%2F1/complete`, `{"Lock":"${task.Lock}","Output":1e400}`)).status).toBe(400);
  await cluster.advance("2s");
  for (const Output of ["text", "repeated"])
    expect((await report(task, "complete", { Output })).body).toEqual({ ID: task.ID, Status: "completed" });
  expect((await report(task, "fail", busy)).body.code).toBe("lock_error");
  expect(await result()).toBe("text");
  const [, step] = (await cluster.client.getTimeline("ocr/1")).Records;
  expect(step).toMatchObject({ Name: "scan", Output: "text", Worker: "py", EndedAt: (step?.StartedAt ?? 0) + 2000 });
});

test("the policy of the caller sets the pauses and the last attempt", async () => {
  const result = await call({ retry: { attempts: 2, first: "10s", factor: 1 } });
  const first = await take();
  await report(first, "heartbeat", { Details: { line: 7 } });
  expect((await report(first, "fail", busy)).body.Status).toBe("waiting");
  expect((await cluster.client.listRuns({ status: "retrying" })).Runs).toMatchObject([{ ID: "ocr/1" }]);
  await cluster.advance("7s");
  expect(await poll()).toEqual([]);
  await cluster.advance("3s");
  const second = await take();
  expect(second).toMatchObject({ Attempt: 2, IdempotencyKey: first.IdempotencyKey, LastDetails: { line: 7 } });
  // This attempt does not count.
  await report(second, "fail", { ...busy, RetryAfter: "1s" });
  await cluster.advance("1s");
  expect((await report(await take(), "fail", busy)).body.Status).toBe("failed");
  expect(await result()).toMatchObject({ code: "busy", message: "the scanner is busy", maybeDone: true });
});

test.for([
  [2, "fail", busy, "Step scan has failed 2 times: the scanner is busy"],
  [1, "release", { Begun: true }, "Step scan has failed once: the worker died during attempt 1 of step scan"],
] as const)("a policy can pause the task after %i attempts, at a %s", async ([attempts, action, body, Message]) => {
  const result = await call({ retry: { attempts, exhausted: "pause" } });
  const keys = new Set<string>();
  for (let made = 1; made <= attempts; made++) {
    const task = await take();
    keys.add(task.IdempotencyKey);
    expect((await report(task, action, body)).body.Status).toBe(made < attempts ? "waiting" : "paused");
    await cluster.advance("1h");
  }
  expect(await poll()).toEqual([]);
  expect((await cluster.client.run("ocr/1").get()).Problem).toMatchObject({ Code: "out_of_attempts", Message });
  await cluster.client.run("ocr/1").resume();
  const next = await take();
  expect([next.Attempt, ...keys]).toEqual([attempts + 1, next.IdempotencyKey]);
  await report(next, "complete", { Output: "text" });
  expect(await result()).toBe("text");
});

test.for<[string, ActivityOptions<unknown, unknown>, object, true | undefined]>([
  ["a final error", {}, { Final: true }, undefined],
  ["a code that is never retried", { retry: { never: ["busy"] } }, {}, true],
])("%s ends the task, and a retry of its caller repeats it with the same key", async ([, options, more, maybeDone]) => {
  const main = workflow("main", { version: 1 }, (p) => p.call(scanWith(options), null));
  quietWorker({ workflows: [main] });
  await cluster.client.start(main, null, { id: "1" }).then(() => cluster.untilQuiescent());
  const first = await take();
  await report(first, "fail", { ...busy, ...more });
  expect(await failureOf(cluster.client.run("main/1").result())).toMatchObject({ code: "busy", maybeDone });
  await cluster.client.run("main/1").retry();
  const again = await take();
  expect(again).toMatchObject({ ID: first.ID, Attempt: 1, IdempotencyKey: first.IdempotencyKey });
  await report(again, "complete", { Output: 5 });
  expect(await cluster.client.run("main/1").result()).toBe(5);
});

describe("the trace of an error", () => {
  const stored = async () => (await cluster.client.run("ocr/1").get()).Error;

  test("reaches the timeline and the caller", async () => {
    const main = workflow("main", { version: 1 }, (p) =>
      p.call(scanWith({ retry: { attempts: 2, first: 1 } }), null, { id: "1" }),
    );
    quietWorker({ workflows: [main] });
    await cluster.client.start(main, null, { id: "1" }).then(() => cluster.untilQuiescent());
    const Cause = { Message: "no key", Code: "key", Class: "KeyError", Frames: ["load (pages.py:5)"] };
    const Error = { ...busy.Error, Class: "Busy", Frames: ["scan (ocr.py:12)", "main (ocr.py:30)"], Cause };
    const step = async () => (await cluster.client.getTimeline("ocr/1", { values: "full" })).Records[1];
    expect((await report(await take(), "fail", { Error })).headers.get("slct-warning")).toBeNull();
    expect(await step()).toMatchObject({ Status: "retrying", Error });
    await cluster.advance("1s");
    await report(await take(), "fail", { Error });
    expect(await step()).toMatchObject({ Error, Attempts: Array(2).fill({ Error: { Class: "Busy" } }) });
    expect(await failureOf(cluster.client.run("main/1").result())).toMatchObject({
      className: "Busy",
      frames: Error.Frames,
      cause: { message: "no key", code: "key", className: "KeyError", frames: Cause.Frames },
    });
  });

  test("is cut to its limits", async () => {
    await call();
    const long = "x".repeat(20_000);
    const chain = (n: number): object => ({ Message: `cause ${n}`, ...(n < 9 && { Cause: chain(n + 1) }) });
    const Cause = { Message: long, Code: long, Frames: Array(9).fill(long), Cause: chain(2) };
    const Error = { Message: "no", Class: long, Frames: Array(9).fill("a\nb"), Cause };
    await report(await take(), "fail", { Error, Final: true });
    const cut = (length: number) => `${long.slice(0, length - 1)}…`;
    expect(await stored()).toEqual({
      ...{ Message: "no", Code: "failed", Class: cut(100), Frames: Array(8).fill("a\ufffdb") },
      Cause: {
        ...{ Message: cut(16_384), Code: cut(1024), Frames: Array(5).fill(`…${long.slice(0, 199)}`) },
        Cause: { Message: "cause 2", Cause: { Message: "cause 3", Cause: { Message: "cause 4" } } },
      },
    });
  });

  test.for<[string, object]>([
    ['"Class":7,"Frames":"scan","Cause":"no key"', {}],
    ['"Class":null,"Frames":null,"Cause":null', {}],
    ['"Class":{},"Frames":[0.1234567890123456789,"scan",{}],"Cause":{"Message":7}', { Frames: ["scan"] }],
    [
      '"cause":{"message":"a\\ud800","code":7,"details":0.1234567890123456789,"cause":[]}',
      { Cause: { Message: "a\ufffd" } },
    ],
  ])("keeps what is usable of %s", async ([fields, kept]) => {
    await call();
    const body = `{"Lock":"${(await take()).Lock}","Final":true,"Error":{"Message":"no",${fields}}}`;
    expect((await ask("POST /run/shop:ocr%2F1/fail", body)).body).toMatchObject({ Status: "failed" });
    expect(await stored()).toEqual({ Message: "no", Code: "failed", ...kept });
  });

  test("has no key twice", async () => {
    const body = '{"Lock":"1","Error":{"Message":"no","class":"a","class":"b"}}';
    expect((await ask("POST /run/shop:ocr%2F1/fail", body)).body.code).toBe("bad_json");
  });
});

test("both kinds of worker take turns at one task", async () => {
  const result = await call();
  const first = await take();
  await report(first, "heartbeat", { Details: 1 });
  await report(first, "fail", busy);
  const seen: unknown[] = [];
  const scan = implement(scanWith(), (_, a) => {
    seen.push(a.attempt, a.idempotencyKey, a.lastDetails);
    a.heartbeat(2);
    a.retryAfter("1m");
    throw new Error("busy too");
  });
  const worker = quietWorker({ activities: [scan] });
  await cluster.advance("1s");
  await cluster.complete(worker.stop());
  await cluster.advance("1m");
  const third = await take();
  expect([...seen, third.Attempt, third.LastDetails]).toEqual([2, first.IdempotencyKey, 1, 3, 2]);
  await report(third, "complete");
  expect(await result()).toBeUndefined();
  expect((await cluster.client.getTimeline("ocr/1")).Records[1]?.Attempts).toHaveLength(2);
});

test("a task waits for the kind of worker that has its activity, also in an old backlog", async () => {
  const result = await call();
  expect(await poll("serves=other")).toEqual([]);
  await cluster.advance("10m");
  await cluster.client.pauseState("ocr/1");
  await poll();
  await cluster.client.resumeState("ocr/1");
  const worker = quietWorker({ activities: [implement(activity("ocr", "other"), () => undefined)] });
  await cluster.advance("10s");
  await cluster.complete(worker.stop());
  await cluster.advance("5s");
  await report(await take(), "complete", { Output: 1 });
  expect(await result()).toBe(1);
});

test("a lease that ends costs a lost attempt, and so does a release after the beginning", async () => {
  await call({ retry: { attempts: 2 }, timeout: "1h" });
  await report(await take("serves=scan&lease=5"), "heartbeat", { Details: "half", For: 5 });
  await cluster.advance("6s");
  const second = await take();
  expect(second).toMatchObject({ Attempt: 2, LastDetails: "half" });
  await report(second, "release");
  await report(await take(), "release", { Begun: true });
  const third = await take();
  expect([third.Attempt, (await report(third, "fail", busy)).body.Status]).toEqual([3, "waiting"]);
});

test.for(["its lease ends", "it is released", "a TypeScript worker follows"])(
  "a task with one attempt is not begun again if %s",
  async (how) => {
    const result = await call({ retry: { attempts: 1 } });
    await report(await take(), "release");
    const task = await take();
    await (how === "it is released" ? report(task, "release", { Begun: true }) : cluster.advance("31s"));
    if (how.includes("TypeScript")) quietWorker({ activities: [implement(scanWith(), () => "ran again")] });
    await cluster.untilQuiescent();
    expect(await poll()).toEqual([]);
    expect(await result()).toMatchObject({ code: "worker_died", maybeDone: true });
  },
);

test.for<[string, ActivityOptions<unknown, unknown>, object, string]>([
  ["its time, whatever its heartbeats", { timeout: "10s" }, {}, "step"],
  ["its silence, whatever keeps its lease", { heartbeat: "10s" }, { KeepAlive: true }, "heartbeat"],
])("an attempt fails at the limit of %s", async ([, limit, beat, Kind]) => {
  const result = await call({ ...limit, retry: { attempts: 2, first: 1 } });
  for (const attempt of [1, 2]) {
    const task = await take();
    expect(task).toMatchObject({ Attempt: attempt, LeaseMs: 10_000 });
    await cluster.advance("6s");
    expect((await report(task, "heartbeat", { ...beat, Details: attempt })).body).toMatchObject({ LeaseMs: 4000 });
    await cluster.advance("5s");
    expect((await report(task, "complete")).body.code).toBe("lock_error");
    expect(await poll()).toEqual([]);
    await cluster.advance(1);
  }
  expect(await result()).toMatchObject({ code: "timeout", details: { Kind, Details: 2 } });
});

test("heartbeats keep an attempt alive, and a result after a limit below a second is too late", async () => {
  const result = await call({ heartbeat: 500, retry: { never: ["timeout"] } });
  const task = await take();
  for (let beats = 0; beats < 4; beats++)
    expect((await cluster.advance(400).then(() => report(task, "heartbeat"))).status).toBe(200);
  await cluster.advance(600);
  expect((await report(task, "complete")).body.code).toBe("lock_error");
  expect(await result()).toMatchObject({ code: "timeout" });
});

test.for(["waits", "runs", "sleeps"])("a task is cancelled while it %s", async (when) => {
  const result = await call();
  const task = when === "waits" ? undefined : await take();
  if (task && when === "sleeps") await report(task, "fail", busy);
  await cluster.client.run("ocr/1").cancel("not needed");
  if (task && when === "runs") {
    expect((await report(task, "heartbeat")).body).toMatchObject({
      Cancelled: true,
      Reason: "not needed",
    });
    expect((await report(task, "fail", busy)).body.Status).toBe("cancelled");
  } else expect(await poll()).toEqual([]);
  expect(await result()).toMatchObject({ code: "cancelled", message: "not needed" });
  expect((await cluster.client.getState("ocr/1")).Status).toBe("done");
  expect((await cluster.client.listRuns({ status: "cancelled" })).Runs).toMatchObject([{ ID: "ocr/1" }]);
});

describe("limits", () => {
  const define = (limit: object) => ask("PUT /definition/shop:ocr", { Activity: "scan", Limits: [limit] });
  const start = (id: string) => ask(`PUT /run/shop:ocr%2F${id}`, { Activity: "scan", Input: { tenant: id[0] } });

  test.for(["the caller", "an earlier definition", "a later definition"])("of %s hold for each key", async (who) => {
    const limit = { Kind: "concurrency", Value: 1, Key: { Field: "tenant" } };
    const scan = scanWith({ concurrency: { key: String, limit: 1 } });
    if (who === "an earlier definition") await define(limit);
    for (const id of ["a1", "a2", "b1"])
      await (who === "the caller" ? cluster.client.start(scan, id[0], { id }) : start(id));
    if (who === "a later definition") await define(limit);
    const tasks = await poll("max=5");
    expect(tasks.map(({ ID }) => ID)).toEqual(["shop:ocr/a1", "shop:ocr/b1"]);
    await report(tasks[0] as TaskOut, "complete");
    expect((await take()).ID).toBe("shop:ocr/a2");
  });

  test("a rate counts a failed attempt and a lost one", async () => {
    await call({ rate: { limit: "1/h", attempts: true } });
    await report(await take(), "fail", busy);
    for (const Attempt of [2, 3]) {
      await cluster.advance("59m");
      expect(await poll()).toEqual([]);
      await cluster.advance("61s");
      expect(await take()).toMatchObject({ Attempt });
    }
  });

  test.for([
    ["a worker that reports nothing, a second after the poll", false, undefined, 11_000],
    ["its first heartbeat", false, 200, 10_200],
    ["the heartbeat of a worker that reports the beginning", true, 5000, 15_000],
  ] as const)("a rate counts the task of %s", async ([, reports, beginMs, nextMs]) => {
    await define({ Kind: "rate", Value: "1/10s" });
    for (const id of ["1", "2"]) await start(id);
    const headers = reports ? { "slct-begun": "true" } : {};
    const [task] = (await change("GET /queue/shop:ocr/poll?serves=scan", undefined, { headers })).body as unknown as [
      TaskOut,
    ];
    expect(task.AwaitsBegin).toBe(true);
    await report(task, "heartbeat", { Begun: false });
    await cluster.advance(beginMs ?? 0);
    if (beginMs !== undefined) await report(task, "heartbeat");
    await cluster.advance(nextMs - (beginMs ?? 0) - 10);
    expect(await poll()).toEqual([]);
    await cluster.advance(20);
    expect((await take()).ID).toBe("shop:ocr/2");
  });

  test("the node reads the key of a large input", async () => {
    await define({ Kind: "concurrency", Value: 1, Key: { Field: "tenant" } });
    for (const id of ["a1", "a2", "b1"])
      await cluster.client.start(scanWith(), { scan: "x".repeat(300_000), tenant: id[0] }, { id });
    const { body } = await change("GET /queue/shop:ocr/poll?serves=scan&max=5", undefined, {
      headers: { "slct-values": "true" },
    });
    const ids = (body as unknown as TaskOut[]).map(({ ID }) => ID);
    expect(ids).toEqual(["shop:ocr/a1", "shop:ocr/b1"]);
  });

  test("a task at a full limit is dropped", async () => {
    await define({ Kind: "concurrency", Value: 1, Full: "drop" });
    for (const id of ["1", "2"]) await start(id);
    await take();
    expect(await poll()).toEqual([]);
    expect((await failureOf(cluster.client.run("ocr/2").result())).message).toContain("ocr:scan is full");
  });

  test("a key that needs code leaves the task to a TypeScript worker", async () => {
    await define({ Kind: "concurrency", Value: 1, Key: "code" });
    const result = await call();
    const { body, headers } = await change("GET /queue/shop:ocr/poll?serves=scan&wait=30");
    expect([body, headers.get("slct-warning")]).toEqual([[], expect.stringContaining("scan has a limit")]);
    expect((await cluster.client.run("ocr/1").get()).Problem?.Message).toContain("needs a TypeScript worker");
    quietWorker({ activities: [implement(scanWith({ concurrency: { key: () => 1, limit: 1 } }), () => "limited")] });
    await cluster.advance("1s");
    expect(await result()).toBe("limited");
  });
});

test("a poll leaves encoded tasks and workflows alone, and refuses what is no queue", async () => {
  await cluster.newClient({ codec: encrypted(new Uint8Array(32)) }).start(scanWith(), null);
  await cluster.client.start({ name: "ocr", version: "1" }, { activity: "scan" });
  const { body, headers } = await change("GET /queue/shop:ocr/poll?max=5");
  expect([body, headers.get("slct-warning")]).toEqual([[], expect.stringContaining("codec")]);
  expect((await cluster.client.countStates({ type: "ocr" })).Counts.pending).toBe(2);
  const codes = ["shop:a%2Fb/poll?serves=x", "other:ocr/poll?serves=x"].map((rest) => ask(`GET /queue/${rest}`));
  expect((await Promise.all(codes)).map(({ body }) => body.code)).toEqual(["bad_id", "forbidden"]);
});
