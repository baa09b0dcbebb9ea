/** A child with a key from the code may belong to another run. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const job = workflow("job", { version: 1 }, (p) => p.sleep("1h"));
const owner = workflow("owner", { version: 1 }, (p) => p.call(job, null, { id: "shared" }));
const keys = ["shared", "own"];
const fail = (p: RunContext) => p.sleep("1s").then(() => Promise.reject(new Failure("down")));

test.for<[string, (p: RunContext) => PromiseLike<unknown>]>([
  ["scope", (p) => p.scope((p) => Promise.all([...keys.map((id) => p.spawn(job, null, { id }).result), fail(p)]))],
  ["map", (p) => p.map([...keys, ""], (id, p) => (id ? p.call(job, null, { id }) : fail(p)))],
])("a %s that fails cancels no child that another run has started", async ([, code]) => {
  const main = workflow("main", { version: 1 }, code);
  quietWorker({ workflows: [job, owner, main] });
  for (const caller of [owner, main]) {
    await cluster.client.start(caller, null);
    await cluster.advance("1m");
  }
  const runs = await Promise.all(keys.map((key) => cluster.client.run(`job/${key}`).get()));
  expect(runs.map(({ Status }) => Status)).toEqual(["waiting", "cancelled"]);
});

test.for<[string, (p: RunContext) => PromiseLike<unknown>]>([
  ["signal", (p) => p.run("other/1").tell("note", null)],
  ["request", (p) => p.run("other/1").ask("question", null)],
  ["wait", (p) => p.run("other/1").result()],
])("a retry also retries a run that is not a child, if a %s has failed at it", async ([, code]) => {
  let isDown = true;
  const other = workflow("other", { version: 1 }, async (p) => {
    await p.step("work", () => (isDown ? Promise.reject(new Failure("down")) : null));
    await p.sleep("1h");
  });
  const main = workflow("main", { version: 1 }, (p) =>
    Promise.resolve(code(p)).catch((cause: unknown) => Promise.reject(new Failure("not reached", { cause }))),
  );
  quietWorker({ workflows: [other, main] });
  for (const one of [other, main]) {
    await cluster.client.start(one, null, { id: "1" });
    await cluster.advance("1s");
  }
  isDown = false;
  await cluster.client.run("main/1").retry();
  await cluster.advance("2h");
  expect((await cluster.client.run("other/1").get()).Status).toBe("completed");
});
