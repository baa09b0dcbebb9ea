/** A run that wakes begins its step without a request, and its state still says which step may have begun. */
import { expect, onTestFinished, test } from "vitest";
import type { RunningData } from "../../../runs/format/run.ts";
import type { RunContext } from "../../../sdk/workflow/context.ts";
import { workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

type Step = (name: string) => PromiseLike<unknown>;
type Iteration = (p: RunContext, step: Step, n: number) => Promise<unknown>;

const child = workflow("child", { version: 1 }, (p, n: number) => p.step("work", () => n));

/** The requests and log entries of a run. Each step checks that the service knows of it. */
async function costOf(iteration: Iteration, count: number): Promise<{ requests: number; entries: number }> {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const unrecorded: string[] = [];
  let recorded: readonly string[] = [];
  let requests = 0;
  const looping = workflow("looping", { version: 1 }, async (p) => {
    const step: Step = (name) => p.step(name, () => recorded.includes(`step ${name}`) || unrecorded.push(name));
    for (let n = 0; n < count; n++) await iteration(p, step, n);
  });
  cluster.worker({ workflows: [looping, child] });
  cluster.onRequest = ({ body = "" }) => {
    requests += 1;
    if (!body.includes('"looping"') && !body.includes('"Details"')) return;
    const { Data, Details } = JSON.parse(body) as Record<string, Partial<RunningData> | undefined>;
    const { begun = [], next = [] } = Data ?? Details ?? {};
    recorded = [...begun.map(({ is }) => is), ...next.map((one) => one.slice(one.indexOf(" ") + 1))];
  };
  await cluster.complete(client.start(looping, null, { id: "1" }).then((run) => run.result()));
  expect(unrecorded).toEqual([]);
  return { requests, entries: client.index };
}

function after(wait: (p: RunContext, n: number) => PromiseLike<unknown>, work: (step: Step, n: number) => unknown) {
  const iteration: Iteration = async (p, step, n) => {
    await wait(p, n);
    await work(step, n);
  };
  return iteration;
}

const sleep = (p: RunContext) => p.sleep("10ms");
const signal = async (p: RunContext, n: number) => {
  await p.run("looping/1").tell("go", n);
  await p.select({ go: p.inbox("go") });
};

test.each<[string, Iteration, requests: number, entries: number]>([
  ["a sleep and a step", after(sleep, (step) => step("look")), 1, 2],
  ["a sleep and a numbered step", after(sleep, (step, n) => step(`page ${10 * n}`)), 1, 2],
  ["a sleep and two steps at once", after(sleep, (step) => Promise.all([step("a"), step("b")])), 1, 2],
  ["a sleep and one of two steps", after(sleep, (step, n) => step(n % 2 === 0 ? "even" : "odd")), 1, 2],
  ["a sleep and a step that is always new", after(sleep, (step, n) => step("x".repeat(n + 1))), 2, 3],
  ["a signal and a step", after(signal, (step) => step("read")), 2, 2],
  [
    "a child and a step",
    after(
      (p, n) => p.call(child, n),
      (step) => step("note"),
    ),
    3,
    3,
  ],
])("the cost of an iteration with %s", async (_, iteration, requests, entries) => {
  const few = await costOf(iteration, 6);
  const more = await costOf(iteration, 16);
  expect(more.entries - few.entries).toBe(10 * entries);
  // The longer run may ask once whether the cluster has journals.
  expect(more.requests - few.requests).toBeOneOf([10 * requests, 10 * requests + 1]);
});
