/** The finding `unread` lists the signals that a run has not dealt with. */
import { expect, test } from "vitest";
import { Failure, typed, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const signals = { pay: typed<number>(), address: typed<string>() };
const findings = async () =>
  (await cluster.client.listFindings()).Findings.flatMap(({ Kind, Members, Error }) =>
    Kind === "unread" ? `${Members.join()}: ${Error}` : [],
  );

async function begin(code: (p: RunContext) => Promise<unknown>, inboxes: readonly string[] = ["pay"]) {
  const main = workflow("main", { version: 1, signals }, code);
  const lines: string[] = [];
  quietWorker({ workflows: [main], warn: (line) => lines.push(line) });
  const run = cluster.client.run((await cluster.client.start(main, null, { id: "1" })).id);
  for (const inbox of inboxes) await run.tell(inbox, 1);
  await cluster.advance("1m");
  return { run, lines };
}

const drop = (p: RunContext) =>
  p.scope((p) => p.inbox("pay").then(() => p.inbox("address")), { timeout: "5s" }).catch(() => null);
const cutOff = async (p: RunContext) => {
  void p.go((p) => p.inbox("pay").then(() => p.sleep("1h")));
  await p.sleep("5s");
};

test.for([
  ["are left in its inboxes", (p: RunContext) => p.sleep("5s"), "1 signal or value from pay"],
  ["a scope has received before its timeout", drop, "1 signal or value from pay"],
  ["a branch has received before its end", cutOff, "1 signal or value from pay"],
] as const)("it lists the signals that %s, until retention deletes the run", async ([, code, text]) => {
  const { lines } = await begin(code);
  expect([await findings(), lines]).toEqual([[`main/1: Its code has not dealt with ${text}.`], []]);
  await cluster.advance("8d");
  expect([await findings(), (await cluster.client.listRuns({})).Runs]).toEqual([[], []]);
});

test("it counts all inboxes, although the state lists only some", async () => {
  await begin(
    (p) => p.sleep("5s"),
    Array.from({ length: 12 }, (_, n) => `in${n}`),
  );
  expect(await findings()).toEqual([expect.stringMatching(/12 signals or values from in0, in1, in10 and others/)]);
});

test("it does not list a run that has read its signals, or is still open", async () => {
  const { run } = await begin((p) => p.sleep("1h").then(() => p.inbox("pay")));
  expect(await findings()).toEqual([]);
  await cluster.complete(run.result());
  expect(await findings()).toEqual([]);
});

test("it lists a terminated run", async () => {
  const { run } = await begin((p) => p.sleep("1h"));
  await run.terminate();
  expect(await findings()).toHaveLength(1);
});

test("it lists a run that continues for a week after the drop", async () => {
  await begin((p) => drop(p).then(() => p.sleep("30d")));
  expect(await findings()).toHaveLength(1);
  await cluster.advance("8d");
  expect(await findings()).toEqual([]);
});

test("a retry that reads the signals ends the finding", async () => {
  let isDown = true;
  const { run } = await begin(async (p) => {
    await p.sleep("5s");
    await p.step("charge", () => (isDown ? Promise.reject(new Failure("no")) : null));
    await p.inbox("pay");
  });
  expect(await findings()).toHaveLength(1);
  isDown = false;
  await run.retry();
  await cluster.complete(run.result());
  expect(await findings()).toEqual([]);
});
