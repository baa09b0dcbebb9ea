/** Each further attempt behind a take asks its rates again, even while a long step keeps the lease of the run. */
import { beforeEach, describe, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();
beforeEach(() => cluster.client.putLimit("api", "1/m"));

type Code = (p: RunContext) => PromiseLike<unknown>;

/** The code around a take and its step. */
const shapes: Record<string, (p: RunContext, code: Code) => PromiseLike<unknown>> = {
  "a branch": (p, code) => p.go(code),
  "a map": async (p, code) => (await p.map([0], (_, p) => code(p)))[0],
  "a loop": (p, code) => p.go((p) => p.loop(null, async (_, p) => p.done(await code(p)))),
};

/** A step that fails four times, and a long step that runs until then. `minutes` has the times of the attempts. */
function steps() {
  const beganMs = cluster.time.now();
  const minutes: number[] = [];
  let endLongStep = (): void => undefined;
  const succeeded = new Promise<void>((resolve) => (endLongStep = resolve));
  const work = () => {
    minutes.push(Math.round((cluster.time.now() - beganMs) / 60_000));
    if (minutes.length < 5) throw new Error("busy");
    endLongStep();
    return minutes.length;
  };
  const flaky: Code = (p) => p.step("flaky", work, { retry: { first: "1s", max: "1s" } });
  const long: Code = (p) => p.step("long", () => succeeded);
  return { flaky, long, minutes };
}

function scene(shape: string) {
  const { flaky, long, minutes } = steps();
  const behindTake: Code = (p) => p.take("api").then(() => flaky(p));
  const job = workflow("job", { version: 1 }, async (p) => {
    const [, attempts] = await Promise.all([p.go(long), shapes[shape]?.(p, behindTake)]);
    return attempts;
  });
  return { job, minutes };
}

/** Moves the clock without waiting for quiet, because a step runs all the time. */
async function passUntil(condition: () => boolean): Promise<void> {
  for (let seconds = 0; !condition(); seconds++) {
    if (seconds > 900) throw new Error(`not met after 15 minutes: ${String(condition)}`);
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
    const endMs = cluster.time.now() + 1000;
    while (cluster.time.step(endMs));
  }
}

describe.for([0, 10])("with %i cached runs", (cached) => {
  test.for(Object.keys(shapes))("in %s, each of five attempts waits for the rate", async (shape) => {
    const { job, minutes } = scene(shape);
    quietWorker({ workflows: [job], cached });
    const run = await cluster.client.start(job, null);
    await passUntil(() => minutes.length === 5);
    expect([await cluster.complete(run.result()), minutes]).toEqual([5, [0, 1, 2, 3, 4]]);
  });
});

test("after a crash, the result of an earlier take lets no attempt pass the rate", async () => {
  const { job, minutes } = scene("a branch");
  const worker = quietWorker({ workflows: [job], lease: "3s" });
  const run = await cluster.client.start(job, null);
  await passUntil(() => minutes.length === 2);
  const crashMs = cluster.time.now() + 10_000;
  await passUntil(() => cluster.time.now() >= crashMs);
  worker.kill();
  quietWorker({ workflows: [job] });
  await passUntil(() => minutes.length === 5);
  expect([await cluster.complete(run.result()), minutes]).toEqual([5, [0, 1, 2, 3, 4]]);
});

test.for(["retry", "fork"] as const)("a %s takes its place again, and so do the attempts after it", async (repair) => {
  const { flaky, long, minutes } = steps();
  let isMended = false;
  const job = workflow("job", { version: 1 }, async (p) => {
    await p.take("api");
    await p.step("check", () => (isMended ? null : Promise.reject(new Failure("down"))));
    const [, attempts] = await Promise.all([p.go(long), flaky(p)]);
    return attempts;
  });
  quietWorker({ workflows: [job] });
  const run = await cluster.client.start(job, null);
  await cluster.complete(failureOf(run.result()));
  isMended = true;
  await (repair === "fork" ? cluster.client.fork(run.id, { from: "check", id: "copy" }) : run.retry());
  await passUntil(() => minutes.length === 5);
  const repaired = cluster.client.run(repair === "fork" ? "job/copy" : run.id);
  expect([await cluster.complete(repaired.result()), minutes]).toEqual([5, [1, 2, 3, 4, 5]]);
});
