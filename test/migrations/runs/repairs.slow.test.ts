/** A worker of 0.5.0 has paused or failed a run. Today's repairs continue it, and set work aside only by force. */
import { beforeEach, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../../sdk/cluster-fixture.ts";
import { logger, useLeftRuns, type Code } from "./left-runs.ts";

useTestCluster();
const leftRun = useLeftRuns("repairs", "10m");

let calls: { readonly name: string; readonly key: string }[] = [];
let isBroken = true;
beforeEach(() => {
  calls = [];
  isBroken = true;
});

const step = (p: RunContext, name: string) => p.step(name, ({ idempotencyKey: key }) => void calls.push({ name, key }));

function bug(): void {
  if (isBroken) throw new TypeError("a bug");
}

/** The worker of 0.5.0 has ten minutes, and today's worker then has the corrected code. */
async function handedOver(code: Code) {
  const run = await leftRun(code, calls);
  isBroken = false;
  cluster.worker({ workflows: [workflow("order", { version: 1 }, code)], logger });
  const outcome = async (repair?: Promise<unknown>) => {
    await repair;
    await cluster.advance("2h");
    const { Status, Problem } = await run.get();
    return [Problem?.Code ?? Status, calls.map(({ name }) => name).join(" ")];
  };
  return { run, outcome };
}

const unlocking =
  (body: Code): Code =>
  async (p) => {
    try {
      await body(p);
    } finally {
      await step(p, "unlock");
    }
  };
const charging: Code = async (p) => {
  await step(p, "read");
  bug();
  await step(p, "charge");
};
const inLoop =
  (body: Code): Code =>
  (p) =>
    p.loop(0, async (n, p) => (n === 0 ? 1 : p.done(await body(p))));

test.for<[string, Code]>([
  ["outside of a try", charging],
  ["in an iteration", inLoop(charging)],
  ["in an item", (p) => p.map([1], (_, p) => charging(p))],
])("a plain resume continues after a bug %s", async ([, code]) => {
  const { run, outcome } = await handedOver(code);
  expect(await outcome(run.resume())).toEqual(["completed", "read charge"]);
});

test("a step that has returned next to the bug does not execute again", async () => {
  const { run, outcome } = await handedOver((p) => Promise.all([charging(p), step(p, "lock")]));
  expect(await outcome(run.resume())).toEqual(["completed", "read lock charge"]);
});

test.for<[string, Code]>([
  ["its function", unlocking(charging)],
  ["an item", unlocking((p) => p.map([1], (_, p) => charging(p)))],
  ["a loop", unlocking(inLoop(charging))],
  ["two loops", unlocking(inLoop(inLoop(charging)))],
])("the finally around a bug in %s is set aside only by force", async ([, code]) => {
  const { run, outcome } = await handedOver(code);
  expect(await outcome(run.resume())).toEqual(["code_changed", "read unlock"]);
  expect(await outcome(run.resume({ force: true }))).toEqual(["completed", "read unlock charge unlock"]);
  expect(new Set(calls.map(({ key }) => key)).size).toBe(4);
});

test.for<[string, (body: Code) => Code]>([
  ["an item", (body) => (p) => p.map([1], (_, p) => body(p))],
  ["an iteration", inLoop],
])("a run continues that has caught the bug of %s", async ([, around]) => {
  const { outcome } = await handedOver(async (p) => {
    try {
      await around((p) => step(p, "read").then(() => Promise.reject(new Error("no rows"))))(p);
    } catch {
      await step(p, "mail");
    }
    await p.sleep("1h");
  });
  expect(await outcome()).toEqual(["completed", "read mail"]);
});

const ship = (p: RunContext) =>
  p.step("ship", ({ idempotencyKey: key }) => {
    calls.push({ name: "ship", key });
    if (isBroken) throw new Failure("no stock");
  });

test("a plain retry repeats a failed step with its key", async () => {
  const { run, outcome } = await handedOver((p) => Promise.all([ship(p), step(p, "mail")]));
  expect(await outcome(run.retry())).toEqual(["completed", "ship mail ship"]);
  expect(calls[2]).toEqual(calls[0]);
});

test("a retry is paused for the work that has followed the failure", async () => {
  const { run, outcome } = await handedOver(unlocking(ship));
  expect(await outcome(run.retry())).toEqual(["code_changed", "ship unlock"]);
  expect(await outcome(run.resume({ force: true }))).toEqual(["completed", "ship unlock ship unlock"]);
  expect(new Set(calls.map(({ key }) => key)).size).toBe(3);
});

test("a failed compensation keeps its key when the catch of a bug is set aside", async () => {
  const { run, outcome } = await handedOver(async (p) => {
    p.defer(() => ship(p));
    try {
      bug();
    } catch {
      await step(p, "mail");
      throw new Failure("it has failed");
    }
    await p.sleep("1m");
  });
  expect(await outcome(run.retry())).toEqual(["code_changed", "mail ship"]);
  expect(await outcome(run.resume({ force: true }))).toEqual(["failed", "mail ship ship"]);
  expect(calls[2]).toEqual(calls[1]);
});
