/**
 * What a signal, a request and a message to an object cost in entries of the log.
 */
import { expect, test } from "vitest";
import { object, typed, workflow } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const desk = workflow(
  "desk",
  { version: 1, requests: { work: { input: typed<number>(), output: typed<number>() } } },
  (p) =>
    p.loop<null, never>(null, async (_, inner) => {
      const request = await inner.select({ work: inner.request("work") });
      for (let step = 0; step < request.value; step++) await inner.step(`step ${step}`, () => step);
      if (request.value < 0) await inner.sleep("1s");
      request.reply(request.value);
      return null;
    }),
);

/** The entries of the third call. The earlier ones create what it needs, and show the worker which steps come. */
async function entriesOf(call: () => Promise<unknown>): Promise<number> {
  const indexAfterCall = async () => {
    await cluster.complete(call());
    await cluster.untilQuiescent();
    await cluster.client.listStates({ limit: 1 });
    return cluster.client.index;
  };
  await indexAfterCall();
  const before = await indexAfterCall();
  return (await indexAfterCall()) - before;
}

test.each([
  [0, 2],
  [1, 2],
  [2, 3],
])("a request with %i steps takes %i entries, and none for the wait for its reply", async (steps, entries) => {
  quietWorker({ workflows: [desk] });
  const run = await cluster.client.start(desk);
  expect(await entriesOf(async () => expect(await run.ask("work", steps)).toBe(steps))).toBe(entries);
});

test.each([
  ["many steps", 10],
  ["a sleep", -1],
])("a reply that follows %s arrives too", async (_, steps) => {
  quietWorker({ workflows: [desk] });
  const run = await cluster.client.start(desk);
  expect(await cluster.complete(run.ask("work", steps))).toBe(steps);
});

test("a request ends at once if its run is deleted during the step", async () => {
  const begun = Promise.withResolvers<void>();
  const requests = { work: { input: typed<null>(), output: typed<null>() } };
  const slow = workflow("slow", { version: 1, requests }, async (p) => {
    const request = await p.select({ work: p.request("work") });
    await p.step("hang", ({ signal }) => {
      begun.resolve();
      return new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
    });
    request.reply(null);
  });
  quietWorker({ workflows: [slow] });
  const run = await cluster.client.start(slow);
  const asked = run.ask("work", null).catch((error: unknown) => error);
  await begun.promise;
  await cluster.client.deleteState(run.id, { force: true });
  expect(await asked).toMatchObject({ code: "ended" });
});

test("a further signal for a missing run takes one entry, and two that restart its retention time", async () => {
  expect(await entriesOf(() => cluster.client.run("desk/late").tell("note", 1, { ahead: true }))).toBe(3);
});

test("a message to an object takes its start, a poll, a commit of the object and two of its own", async () => {
  const counter = object("counter", { version: 1 }, { initial: () => 0, handlers: { add: (o) => ++o.state } });
  quietWorker({ workflows: [...counter.workflows] });
  expect(await entriesOf(async () => (await cluster.client.start(counter.of("a").add)).result())).toBe(5);
});
