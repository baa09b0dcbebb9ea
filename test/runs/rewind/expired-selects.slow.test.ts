/** The retry of a run that has thrown because the timer of its select has fired. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../../sdk/cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;

const offer =
  (whenLate: Code = () => Promise.resolve()): Code =>
  async (p) => {
    const { tag } = await p.select({ sent: p.send("van", "piano"), late: p.after("2h") });
    if (tag === "sent") return;
    await whenLate(p);
    throw new Failure("nobody came");
  };

async function failed(code: Code) {
  const order = workflow("order", { version: 1 }, (p) => code(p as RunContext));
  quietWorker({ workflows: [order] });
  const run = await cluster.newClient({ onWarning: () => undefined }).start(order, null, { id: "1" });
  await cluster.advance("3h");
  expect((await run.get()).Status).toBe("failed");
  return run;
}

async function expectSent(run: Awaited<ReturnType<typeof failed>>): Promise<void> {
  await cluster.advance("1h");
  expect(await cluster.client.recv("van")).toMatchObject({ value: "piano" });
  await cluster.complete(run.result());
}

test.for<[string, Code]>([
  ["its main function", offer()],
  ["a scope", (p) => p.scope(offer())],
  ["a loop", (p) => p.loop(null, (_, p) => offer()(p).then(() => p.done()))],
])("it waits again in %s, and the dry run lists that select", async ([, code]) => {
  const run = await failed(code);
  const { Again, Warnings } = await cluster.client.previewRetry(run.id);
  expect([Again, Warnings]).toMatchObject([[{ Kind: "select" }], [expect.stringContaining("waits again")]]);
  expect(await run.retry()).toBe(true);
  await expectSent(run);
});

test("after further work, its warning names the reset that waits again", async () => {
  const run = await failed(offer((p) => p.step("apologize", () => null)));
  const { Warnings } = await cluster.client.previewRetry(run.id);
  expect(Warnings).toEqual([expect.stringContaining("reset the run to 1.")]);
  await run.reset("1");
  await expectSent(run);
});
