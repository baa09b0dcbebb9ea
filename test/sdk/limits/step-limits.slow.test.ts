/** The options `rate` and `concurrency` of a step. */
import { expect, test } from "vitest";
import { Failure, workflow, type StepContext, type StepLimits, type StepOptions } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Options = StepOptions & StepLimits;

/** Notes when each attempt begins, in seconds after the first one. */
function provider(answer: (name: string, step: StepContext) => unknown = () => null) {
  const calls: [name: string, second: number][] = [];
  let firstMs: number | undefined;
  const call = (name: string) => (step: StepContext) => {
    firstMs ??= cluster.time.now();
    calls.push([name, Math.round((cluster.time.now() - firstMs) / 1000)]);
    return answer(name, step);
  };
  const secondsOf = (prefix: string) => calls.flatMap(([name, second]) => (name.startsWith(prefix) ? second : []));
  return { call, secondsOf };
}

async function runAll(definition: ReturnType<typeof workflow<string, unknown>>, inputs: readonly string[]) {
  const runs = [];
  for (const input of inputs) runs.push(await cluster.client.start(definition, input));
  return cluster.complete(Promise.all(runs.map((run) => run.result())));
}

test("each key has its own rate, across runs and workers, and every attempt counts", async () => {
  const { call, secondsOf } = provider((name, { attempt }) => {
    if (name === "b1" && attempt === 1) throw new Error("down");
  });
  const job = workflow("job", { version: 1 }, (p, name: string) =>
    p.step("ask", call(name), { rate: { limit: "1/10s", key: name.slice(0, 1) } }),
  );
  quietWorker({ workflows: [job] });
  quietWorker({ workflows: [job] });
  await runAll(job, ["a1", "a2", "a3", "b1"]);
  expect([secondsOf("a"), secondsOf("b")]).toEqual([
    [0, 10, 20],
    [0, 10],
  ]);
});

test.for([
  ["rate", { rate: { limit: "100/s" } }],
  ["concurrency", { concurrency: { limit: 100 } }],
] as const)("one retryAfter holds the %s of its key, and no other key", async ([kind, options]) => {
  const { call, secondsOf } = provider((name, step) => {
    if (name !== "a1" || step.attempt > 1) return;
    step.retryAfter("60s");
    throw new Error("429");
  });
  const job = workflow("job", { version: 1 }, async (p, name: string) => {
    if (name !== "a1") await p.sleep("5s");
    const limit = { ...Object.values(options)[0], key: name.slice(0, 1) } as never;
    return p.step("ask", call(name), { [kind]: limit });
  });
  quietWorker({ workflows: [job] });
  await runAll(job, ["a1", "a2", "b1"]);
  expect([secondsOf("a1"), secondsOf("a2"), secondsOf("b")]).toEqual([[0, 60], [60], [5]]);
});

test("more steps than a state has selects keep to their concurrency, and a backlog starves no other key", async () => {
  const running = { now: 0, most: 0, done: 0, doneBeforeOther: NaN };
  const work = async () => {
    running.most = Math.max(running.most, ++running.now);
    await new Promise(setImmediate);
    running.now -= 1;
    running.done += 1;
  };
  const job = workflow<string, unknown>("job", { version: 1 }, async (p) => {
    const all = Array.from({ length: 1100 }, () => p.step("ask", work, { concurrency: { limit: 40, key: "a" } }));
    const note = () => void (running.doneBeforeOther = running.done);
    await Promise.all([...all, p.step("ask", note, { concurrency: { limit: 40, key: "b" } })]);
  });
  quietWorker({ workflows: [job] });
  await runAll(job, [""]);
  expect(running).toMatchObject({ most: 40, done: 1100 });
  expect(running.doneBeforeOther).toBeLessThanOrEqual(40);
});

test.for(["failure", "backoff", "cancellation", "lost race"])("a %s frees the permit", async (way) => {
  const options: Options = { concurrency: 1, retry: { first: "1h", max: "1h" } };
  const { call, secondsOf } = provider((name, { signal }) => {
    if (name === "second") return null;
    if (way === "failure") throw new Failure("no");
    if (way === "backoff") throw new Error("down");
    return new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error("aborted"))));
  });
  const job = workflow("job", { version: 1 }, async (p, name: string) => {
    const step = p.step("ask", call(name), options);
    await (name === "first" && way === "lost race" ? p.select({ step, late: p.after("1s") }) : step).then(
      null,
      () => 0,
    );
    if (name === "first") await p.scope((p) => p.sleep("1d"), { cancel: "ignore" });
  });
  quietWorker({ workflows: [job] });
  const first = await cluster.client.start(job, "first");
  await until(() => secondsOf("first").length > 0);
  const second = await cluster.client.start(job, "second");
  if (way === "cancellation") await first.cancel();
  // The cluster is not quiet while a step runs, so the test moves the clock.
  await until(() => (cluster.time.step(cluster.time.now() + 5), secondsOf("second").length > 0));
  await cluster.complete(second.result());
  expect(secondsOf("second")[0]).toBeLessThan(60);
});

test.for(["code that does not fit", "an operator"])("a run that %s pauses gives up its permit", async (cause) => {
  const { call, secondsOf } = provider((name, step) => {
    if (name !== "early" || step.attempt > 1) return;
    step.retryAfter("1m");
    throw new Error("429");
  });
  const version = (opening: string) =>
    workflow<string, unknown>("job", { version: 1 }, async (p, name) => {
      await p.step(name === "paused" ? opening : "open", () => null);
      return p.step("ask", call(name), { concurrency: 1, rate: "1/h" });
    });
  const deploy = async (opening: string, time: string) => {
    const worker = quietWorker({ workflows: [version(opening)] });
    await cluster.advance(time);
    await worker.stop();
  };
  const early = await cluster.client.start("job", "early");
  await deploy("open", "1s");
  await early.terminate();
  const paused = await cluster.client.start("job", "paused");
  await deploy("open", "1s");
  await cluster.advance("1h");
  expect((await cluster.client.getState(paused.id)).Places).toHaveLength(2);

  if (cause === "an operator") await cluster.client.pauseState(paused.id, "a look");
  await cluster.client.start("job", "later");
  await deploy(cause === "an operator" ? "open" : "other", "90m");
  expect([secondsOf("paused").length, secondsOf("later").length]).toEqual([0, 1]);

  await cluster.client.resumeState(paused.id);
  await deploy("open", "2h");
  expect(secondsOf("paused").map((second) => second - secondsOf("later")[0]!)).toEqual([3600]);
});

test("a deployment adds and removes the limit of a step under an open run, whose key stays", async () => {
  const keys: string[] = [];
  const version = (options: Options) =>
    workflow<string, unknown>("job", { version: 1 }, async (p) => {
      await p.step("ask", () => null, options);
      await p.sleep("1m");
      const ask = ({ idempotencyKey }: StepContext) => {
        if (keys.push(idempotencyKey) < 3) throw new Error("down");
      };
      await p.step("ask", ask, { ...options, retry: { first: "10m", max: "10m" } });
      await p.sleep("1d");
    });
  const deploy = async (options: Options, time: string) => {
    const worker = quietWorker({ workflows: [version(options)] });
    await cluster.advance(time);
    await worker.stop();
  };
  const run = await cluster.client.start("job", "");
  await deploy({}, "2m");
  await deploy({ rate: "1/h", concurrency: 1 }, "30m");
  expect(keys).toHaveLength(2);
  await deploy({}, "1h");
  expect(keys).toEqual(Array(3).fill(keys[0]));
  const { Places, Selects } = await cluster.client.getState(run.id);
  expect([Places, Selects.filter(({ ID }) => ID.startsWith("take."))]).toEqual([undefined, []]);
});

test.for([
  [{ rate: "fast" }, "a rate above 0"],
  [{ rate: "100/M" }, "M"],
  [{ concurrency: 0 }, "a whole number from 1 on"],
  [{ concurrency: { limit: 1, key: undefined } }, "`concurrency.key` is undefined"],
  [{ rate: { limit: "1/s", key: () => "a" } }, "key"],
  [{ rate: { limit: "1/s", full: "drop" } }, "full"],
] as const)("%j pauses the run before the step", async ([options, reason]) => {
  const { call, secondsOf } = provider();
  const job = workflow("job", { version: 1 }, (p) => p.step("ask", call("a"), options as Options));
  quietWorker({ workflows: [job] });
  const { id } = await cluster.client.start(job, null);
  await cluster.advance("1s");
  expect((await cluster.client.getState(id)).PausedReason).toContain(reason);
  expect(secondsOf("a")).toEqual([]);
});
