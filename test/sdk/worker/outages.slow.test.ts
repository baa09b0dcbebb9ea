/**
 * Workers whose service is away, whose lease has run out, or that die: what they say, lose and repeat.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { workflow, worker, type RunContext, type StepContext } from "../../../sdk/sdk.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

/** Moves time on while a step runs. */
async function pass(ms: number): Promise<void> {
  const { time } = cluster;
  const turns = async () => {
    for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
  };
  const end = time.now() + ms;
  for (await turns(); time.now() < end; await turns()) time.step(Math.min(time.nextMs ?? end, end));
}

/** A step that runs until `finish` is called. */
function slowWorkflow(options = {}) {
  const steps: StepContext[] = [];
  let finish: (value: string) => void = () => undefined;
  const slow = workflow("slow", { version: 1 }, (p) =>
    p.step("slow", (step) => (steps.push(step), new Promise<string>((resolve) => (finish = resolve))), options),
  );
  return { slow, steps, finish: (value: string) => finish(value) };
}

describe("W16 a worker that gets no work because the service", () => {
  const refused = () => Promise.reject(new TypeError("fetch failed", { cause: new Error("connect ECONNREFUSED") }));
  const unauthorized = () => Promise.resolve(new Response("who are you?", { status: 401 }));

  test.each([
    ["cannot be reached", refused, "cannot be reached: connect ECONNREFUSED"],
    ["does not know it", unauthorized, ".* of status 401 that is not the service's"],
  ])("%s says so within two seconds, then once a minute, and when that is over", async (_, fail, reason) => {
    const texts: string[] = [];
    let isAway = true;
    const fetch: typeof cluster.fetch = (...args) => (isAway ? fail() : cluster.fetch(...args));
    const client = createClient({ endpoints: "http://slct", fetch, clock: cluster.time });
    const { slow } = slowWorkflow();
    const workflows = [slow, workflow("other", { version: 1 }, () => Promise.resolve())];
    const lonely = worker({ workflows, client, clock: cluster.time, warn: (text) => void texts.push(text) });
    const line: unknown = expect.stringMatching(`^no work comes from the service: http://slct ${reason}$`);
    await pass(2000);
    expect(texts).toEqual([line]);
    await pass(115_000);
    expect(texts).toEqual([line, line]);
    isAway = false;
    await pass(5000);
    expect(texts).toEqual([line, line, "the service gives work again"]);
    const stopped = lonely.stop();
    await pass(1000);
    await stopped;
  });

  test("takes the connection and stays silent says so, too", async () => {
    const silent = createServer(() => undefined).listen(0, "127.0.0.1");
    await once(silent, "listening");
    const endpoints = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const { slow } = slowWorkflow();
    const text = await new Promise((resolve) => {
      const lonely = worker({ workflows: [slow], endpoints, warn: (text) => (resolve(text), void lonely.stop()) });
    });
    expect(text).toMatch(new RegExp(`^no work comes from the service: ${endpoints} did not \\w+ in time$`));
    silent.closeAllConnections();
    silent.close();
  });
});

describe("a worker stops", () => {
  test("W40 soon after its grace when the service is gone", async () => {
    let isGone = false;
    const fetch: typeof cluster.fetch = (...args) =>
      isGone ? Promise.reject(new TypeError("fetch failed")) : cluster.fetch(...args);
    const client = createClient({ endpoints: "http://slct", fetch, clock: cluster.time });
    const { slow, steps } = slowWorkflow();
    const running = worker({ workflows: [slow], client, clock: cluster.time, grace: "1s", warn: () => undefined });
    await cluster.client.start(slow, null);
    await until(() => steps.length > 0);
    isGone = true;
    let isStopped = false;
    void running.stop().then(() => (isStopped = true));
    await pass(3500);
    expect(isStopped).toBe(true);
  });

  test("W12 at once while its runs wait, and the next worker has them", async () => {
    const waits = workflow("waits", { version: 1 }, (p) => p.recv("word"));
    const first = cluster.worker({ workflows: [waits] });
    const started = await cluster.client.start(waits, null);
    await cluster.untilQuiescent();
    await first.stop();
    cluster.worker({ workflows: [waits] });
    await cluster.client.send("word", "fine");
    expect(await started.result()).toBe("fine");
  });
});

describe("a program that is blocked for 20 seconds, beside another worker,", () => {
  /** Everything that was due meanwhile comes afterwards. */
  const block = () => void cluster.time.step(cluster.time.now() + 20_000);

  async function runsOf(run: (p: RunContext, block: () => void) => Promise<unknown>): Promise<number> {
    let runs = 0;
    const blocking = workflow("blocking", { version: 1 }, (p) => run(p, () => (runs++, block())));
    for (let n = 0; n < 2; n++) cluster.worker({ workflows: [blocking], guard: "off" });
    await cluster.complete((await cluster.client.start(blocking, null)).result());
    return runs;
  }

  test("by a step, keeps its run", async () => {
    expect(await runsOf((p, block) => p.step("compute", block))).toBe(1);
  });

  test("by the code of a run, loses it once at most", async () => {
    expect(await runsOf((_, block) => Promise.resolve(block()))).toBeLessThanOrEqual(2);
  });
});

test("a step that is known to be quick begins without another request", async () => {
  const paths: string[] = [];
  const fetch: typeof cluster.fetch = (input, init) => {
    paths.push(`${init?.method} ${new URL(String(input)).pathname}`);
    return cluster.fetch(input, init);
  };
  const client = createClient({ endpoints: "http://slct", fetch, clock: cluster.time });
  const quick = workflow("quick", { version: 1 }, (p) => p.step("count", () => 1));
  const running = worker({ workflows: [quick], client, clock: cluster.time });
  for (const id of ["1", "2", "3"]) {
    const started = await cluster.client.start(quick, null, { id });
    expect(await cluster.complete(started.result())).toBe(1);
  }
  await cluster.complete(running.stop());
  expect(paths.filter((path) => path.endsWith("/lock"))).toEqual(["POST /state/quick%2F1/lock"]);
});

describe("W32 a lock that has run out while the program was blocked", () => {
  test.each([
    ["is taken again by the worker's own poll", 100],
    ["is taken again by hand, without a free slot", 1],
  ])("%s", async (_, concurrency) => {
    let runs = 0;
    const compute = () => {
      const { time } = cluster;
      const end = time.now() + 60_000;
      while ((time.nextMs ?? Infinity) <= end) time.step(time.nextMs ?? end);
      return ++runs;
    };
    const computing = workflow("computing", { version: 1 }, (p) => p.step("compute", compute));
    cluster.worker({ workflows: [computing], concurrency, lease: "1s", linger: 0 });
    const result = (await cluster.client.start(computing, null)).result();
    expect(await cluster.complete(result)).toBe(1);
  });
});

test("a step that follows a refused commit keeps its run", async () => {
  await cluster.client.makeChannel("taken", 1);
  const steps: ((value: string) => void)[] = [];
  const refused = workflow("refused", { version: 1 }, async (p) => {
    try {
      p.make("taken", 5);
      await p.sleep("1s");
      return "made";
    } catch {
      return p.step("slow", () => new Promise<string>((resolve) => steps.push(resolve)));
    }
  });
  for (let n = 0; n < 2; n++) cluster.worker({ workflows: [refused] });
  const started = await cluster.client.start(refused, null);
  await until(() => steps.length > 0);
  await pass(60_000);
  expect(steps.length).toBe(1);
  steps[0]?.("done");
  expect(await started.result()).toBe("done");
});

describe("W7 a step whose worker died", () => {
  test.each([
    ["is told that this is its second attempt", {}, [1, 2], { value: "done" }],
    ["does not run again with `attempts: 1`", { retry: { attempts: 1 } }, [1], { error: { code: "worker_died" } }],
  ])("%s", async (_, options, attempts, result) => {
    const { slow, steps, finish } = slowWorkflow(options);
    const first = cluster.worker({ workflows: [slow] });
    const started = await cluster.client.start(slow, null);
    await until(() => steps.length > 0);
    first.kill();
    cluster.worker({ workflows: [slow] });
    await pass(31_000);
    finish("done");
    const { Data } = await cluster.client.getState(started.id, { until: "done", wait: "1h" });
    expect(steps.map(({ attempt }) => attempt)).toEqual(attempts);
    expect(Data).toMatchObject({ result });
  });
});

describe("heartbeats", () => {
  test("W38 in great numbers are one request each second, with the last details", async () => {
    const { slow, steps } = slowWorkflow();
    const sent: string[] = [];
    cluster.onRequest = ({ method, path, body }) =>
      void (method === "POST" && path.includes("/lock") && sent.push(body ?? ""));
    cluster.worker({ workflows: [slow] });
    await cluster.client.start(slow, null);
    await until(() => steps.length > 0);
    for (let row = 1; row <= 500; row++) {
      steps[0]?.heartbeat(row);
      await pass(4);
    }
    await pass(1000);
    expect(sent.length).toBeLessThanOrEqual(4);
    expect(sent.at(-1)).toContain('{"1":500,');
  });

  test("W28 that JSON cannot hold, or that are too large, do not cost the lock", async () => {
    const { slow, steps, finish } = slowWorkflow();
    cluster.worker({ workflows: [slow], lease: "2s" });
    const started = await cluster.client.start(slow, null);
    await until(() => steps.length > 0);
    for (let n = 0; n < 10; n++) {
      steps[0]?.heartbeat(n % 2 === 0 ? 2 ** 60 : "x".repeat(5 * 1024 * 1024));
      await pass(1000);
    }
    finish("copied");
    expect(await started.result()).toBe("copied");
    expect(steps.length).toBe(1);
  });
});

test("a value that the worker has seen, but the code has not, survives a lock that runs out", async () => {
  const { time } = cluster;
  const finish: (() => void)[] = [];
  const both = workflow("both", { version: 1 }, async (p) => {
    const step = (name: string) => p.step(name, () => new Promise<void>((resolve) => finish.push(resolve)));
    const word = p.go((p) => p.recv<string>("word"));
    await Promise.all([step("a"), step("b")]);
    return word;
  });
  cluster.worker({ workflows: [both], lease: "5s", warn: () => undefined });
  const started = await cluster.client.start(both);
  await until(() => finish.length === 2);
  await pass(2000);
  // During the checkpoint of the first step, the second one ends and then the value comes.
  let patches = 0;
  cluster.onRequest = async ({ method }) => {
    // The poll of the worker gets the state with a new lock before the worker can ask for one.
    if (method === "POST") await pass(0);
    if (method !== "PATCH") return;
    if (++patches === 1) await cluster.client.send("word", "kept").then(() => pass(0));
    else if (patches === 2) time.step(time.now() + 6000);
  };
  for (const one of finish) one();
  await until(() => patches >= 2);
  await pass(5000);
  for (const one of finish) one();
  expect(await cluster.complete(started.result())).toBe("kept");
});
