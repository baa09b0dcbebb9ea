/** A run that is interrupted or terminated cancels the children that it has called. */
import { beforeEach, describe, expect, test } from "vitest";
import { activity, implement, workflow, type Failure } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../cluster-fixture.ts";
import { act, bug, correctBug, ran, start, step, useBrokenRuns, type Code } from "./broken-fixture.ts";

useBrokenRuns();

const dispatch = workflow("dispatch", { version: 1 }, (p) => p.deadline("10m").then(() => step(p, "dispatch")));
beforeEach(() => void quietWorker({ workflows: [dispatch] }));

const call: Code = (p) => p.call(dispatch, null, { id: "1" });
const child = () => cluster.client.run("dispatch/1");
const statusOfChild = async () => (await child().get()).Status;

describe.for(["cancel", "timeout", "terminate"] as const)("at a %s", (how) => {
  async function stop(code: Code) {
    const run = await start(code, how === "timeout" ? { timeout: "1m" } : {});
    if (how !== "timeout") await run[how]();
    await cluster.advance("2m");
    return run;
  }

  test.for<[string, Code]>([
    ["that it awaits", call],
    [
      "that is a case of its select",
      (p) => p.select({ sent: p.call(dispatch, null, { id: "1" }), late: p.after("1h") }),
    ],
    ["that it awaits in a branch", (p) => p.go(call)],
    ["that it would await later", (p) => Promise.resolve([call(p)]).then(([sent]) => p.sleep("1h").then(() => sent))],
    ["before its cleanup ends", (p) => call(p).then(null, () => p.sleep("1h"))],
  ])("a run cancels the child %s", async ([, code]) => {
    await stop(code);
    expect(await statusOfChild()).toBe("cancelled");
  });

  test.for<[string, Code]>([
    ["a spawned child", (p) => p.spawn(dispatch, null).result],
    ["the call of a protected scope", (p) => p.scope(call, { cancel: "ignore" })],
  ])("%s continues", async ([, code]) => {
    await stop(code);
    await cluster.advance("1h");
    expect(ran).toEqual(["dispatch"]);
  });

  test("the child of another run continues", async () => {
    const other = workflow("other", { version: 1 }, call);
    quietWorker({ workflows: [other] });
    await cluster.client.start(other, null);
    await cluster.advance("1s");
    await stop(call);
    expect(await statusOfChild()).toBe("waiting");
  });

  test("a run that a bug has paused cancels its child and its activity", async () => {
    const pay = activity("bank", "pay");
    await stop(async (p) => {
      const calls = [call(p), p.call(pay, null)];
      await p.sleep("1s");
      bug();
      await Promise.all(calls);
    });
    quietWorker({ activities: [implement(pay, (_, { idempotencyKey }) => void act("pay", idempotencyKey))] });
    await cluster.advance("1h");
    expect(ran).toEqual([]);
  });
});

test.for<[string, Code]>([
  ["awaits it", call],
  ["would await it later", (p) => Promise.resolve([call(p)]).then(([sent]) => p.sleep("6m").then(() => sent))],
  ["has a bug", (p) => Promise.all([call(p), p.go((p) => p.sleep("1s").then(bug))])],
])("a retry lets the child continue, if its caller %s", async ([, code]) => {
  const run = await start(code, { timeout: "5m" });
  await cluster.advance("9m");
  expect(await statusOfChild()).toBe("cancelled");
  correctBug();
  await run.retry();
  await cluster.advance("3m");
  expect(ran).toEqual(["dispatch"]);
});

test("a call that begins after the cancellation has arrived is cancelled, but that of a cleanup is not", async () => {
  const run = await start(async (p) => {
    await p.scope((p) => p.sleep("1m"), { cancel: "ignore" });
    await call(p).then(null, () => p.call(dispatch, null));
  });
  await run.cancel();
  await cluster.advance("1h");
  expect([await statusOfChild(), ran]).toEqual(["cancelled", ["dispatch"]]);
});

test("the timeout of a scope does not cancel a call of the code around it", async () => {
  const run = await start(async (p) => {
    const sent = p.call(dispatch, null);
    const first = await p
      .scope((p) => p.select({ sent }), { timeout: "1m" })
      .then(null, (error: Failure) => error.code);
    return [first, await sent];
  });
  expect(await cluster.complete(run.result())).toEqual(["timeout", "dispatch"]);
});
