/** A retry continues a child that the code has given an `id`, or deletes it so that it can start again. */
import { beforeEach, expect, test } from "vitest";
import { Failure, object, workflow, type RunContext } from "../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

let begun: string[] = [];
let isDown = true;
beforeEach(() => void ([begun, isDown] = [[], true]));

const begin = (p: RunContext) => p.step("begin", () => void begun.push(p.info.id));
const bank = (p: RunContext) => p.step("bank", () => (isDown ? Promise.reject(new Failure("down")) : null));
const ship = workflow("ship", { version: 1 }, (p) => begin(p).then(() => p.sleep("1m")));
const only = workflow("only", { version: 1, concurrency: { limit: 1, full: "drop" } }, (p) => p.sleep("1m"));
const pay = workflow("pay", { version: 1 }, (p) => begin(p).then(() => bank(p)));
const middle = workflow("middle", { version: 1 }, (p) => p.call(ship, null, { id: "1" }));
const account = object("account", { version: 1 }, { initial: () => 0, handlers: { bank, begin } });

async function startMain(code: (p: RunContext) => PromiseLike<unknown>): Promise<void> {
  const main = workflow("main", { version: 1 }, code);
  cluster.worker({ workflows: [main, ship, only, pay, middle, ...account.workflows] });
  await cluster.client.start(main, null, { id: "1" });
  await cluster.advance("5s");
}

const statusOf = async (id: string) => (await cluster.client.run(id).get()).Status;

async function expectRetryToComplete(
  options: { readonly from?: string; readonly force?: boolean } = {},
): Promise<void> {
  await cluster.advance("2m");
  expect(await statusOf("main/1")).toBe("failed");
  isDown = false;
  expect(await cluster.client.run("main/1").retry(options)).toBe(true);
  await cluster.advance("2m");
  expect(await statusOf("main/1")).toBe("completed");
}

test.each([
  ["terminate", "1", {}],
  ["terminate", "1", { from: "ship" }],
  ["cancel", "0123456789abcdef0123456789abcdef", {}],
] as const)("after %s of the child %s, with the options %o", async (verb, id, options) => {
  await startMain((p) => p.call(ship, null, { id }));
  await cluster.client.run(`ship/${id}`)[verb]();
  await cluster.advance("1s");
  await cluster.client.previewRetry("main/1", options);
  expect(await statusOf(`ship/${id}`)).toBe(verb === "cancel" ? "cancelled" : "terminated");
  await expectRetryToComplete(options);
  expect(begun).toEqual("from" in options ? [`ship/${id}`, `ship/${id}`] : [`ship/${id}`]);
});

test("after a full limit has dropped it", async () => {
  await cluster.client.start(only, null);
  await startMain((p) => p.sleep("1s").then(() => p.call(only, null, { id: "1" })));
  await expectRetryToComplete();
});

test("after several have ended while the parent awaited them all", async () => {
  await startMain((p) => Promise.all(["1", "2"].map((id) => p.call(ship, null, { id }))));
  for (const id of ["ship/1", "ship/2"])
    await cluster.client
      .run(id)
      .terminate()
      .then(() => cluster.advance("1s"));
  await expectRetryToComplete();
});

test.each([{}, { from: "bank" }])("after the failure has cancelled it and its own child: %o", async (options) => {
  await startMain((p) =>
    p.scope((p) => Promise.all([p.call(middle, null, { id: "1" }), p.sleep("1s").then(() => bank(p))])),
  );
  await cluster.client.run("ship/1").cancel();
  await expectRetryToComplete(options);
});

test("a forced retry from an earlier point starts a failed child again, and no completed one", async () => {
  await startMain((p) => p.call(ship, null, { id: "1" }).then(() => p.call(pay, null, { id: "1" })));
  await expectRetryToComplete({ from: "ship", force: true });
  expect(begun).toEqual(["ship/1", "pay/1", "pay/1"]);
});

test("a message that has failed is sent again", async () => {
  await startMain((p) => p.call(account.of("a").bank, undefined, { id: "1" }));
  await expectRetryToComplete();
});

test("a dropped child without an id stays as it has ended, because the new one has another ID", async () => {
  await startMain((p) => p.call(ship, null));
  const [first = ""] = begun;
  await cluster.client.run(first).terminate();
  await expectRetryToComplete({ from: "ship" });
  expect(await statusOf(first)).toBe("terminated");
});

test("a child that the retry does not start again stays as it has ended", async () => {
  await startMain(async (p) => {
    p.spawn(ship, null, { id: "spawned" });
    await p.scope((p) => Promise.race([p.call(ship, null, { id: "late" }), p.sleep("1s")]));
    await p.sleep("1m").then(() => bank(p));
  });
  await cluster.client.run("ship/spawned").cancel();
  await expectRetryToComplete();
  expect([await statusOf("ship/spawned"), await statusOf("ship/late")]).toEqual(["cancelled", "cancelled"]);
});

test("a run that the parent has only awaited is not deleted", async () => {
  await cluster.client.start(ship, null, { id: "1" });
  await startMain((p) => p.run("ship/1").result());
  await cluster.client.run("ship/1").terminate();
  await cluster.advance("1s");
  await cluster.client.run("main/1").retry();
  expect(await statusOf("ship/1")).toBe("terminated");
});
