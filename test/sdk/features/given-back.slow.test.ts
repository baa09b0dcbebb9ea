/** What a run shows when its worker releases it, and what its timeline says about a lost attempt. */
import { beforeEach, expect, test } from "vitest";
import { createClient, type Fetch } from "../../../sdk/client.ts";
import { activity, encrypted, implement, worker, workflow, type Codec, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

let down: "encode" | "decode" | undefined;
let keys: string[] = [];
beforeEach(() => void ([down, keys] = [undefined, []]));

const aes = encrypted(new Uint8Array(16));
const outage = () => Promise.reject(new Error("the key service is down"));
/** A codec that asks a key service. */
const codec: Codec = {
  name: aes.name,
  encode: (text) => (down === "encode" ? outage() : aes.encode(text)),
  decode: (bytes) => (down === "decode" ? outage() : aes.decode(bytes)),
};
const client = () => cluster.newClient({ codec: aes });

type Code = (p: RunContext) => PromiseLike<unknown>;
const charge: Code = (p) => p.step("charge", ({ idempotencyKey }) => keys.push(idempotencyKey));
const findings = async () =>
  (await cluster.client.listFindings()).Findings.map(({ Kind, Members }) => `${Kind} ${Members.join()}`);
const attemptsOf = async (id: string) =>
  (await client().getTimeline(id)).Records.flatMap(({ Attempts = [] }) => Attempts).map(
    ({ Error }) => `${Error?.Code}: ${Error?.Message}`,
  );

/** Starts a run whose worker loses the key service before the run begins, or while it sleeps. */
async function release(side: typeof down, when: "at the start" | "after a wait"): Promise<void> {
  const main = workflow("main", { version: 1, concurrency: 1 }, (p) => p.sleep("1s").then(() => charge(p)));
  quietWorker({ workflows: [main], codec });
  if (when === "at the start") down = side;
  await client().start(main, null, { id: "1" });
  await cluster.untilQuiescent();
  down = side;
  if (when === "after a wait") await cluster.advance("1s");
}

test.for([
  ["decode", "at the start"],
  ["decode", "after a wait"],
  ["encode", "at the start"],
] as const)("a run that its worker cannot %s %s shows why at once, and continues by itself", async ([side, when]) => {
  await release(side, when);
  expect(await cluster.client.run("main/1").get()).toMatchObject({
    Status: "pending",
    Problem: { Code: "given_back", Message: expect.stringContaining("the key service is down") as string },
  });
  expect(await findings()).toEqual(["given_back main/1"]);
  down = undefined;
  await cluster.complete(client().run("main/1").result());
  expect([(await client().run("main/1").get()).Problem, await findings(), new Set(keys).size]).toEqual([
    undefined,
    [],
    1,
  ]);
});

test.for([
  ["cancel", "cancelled"],
  ["terminate", "terminated"],
] as const)("%s ends a run that was released, and its problem", async ([action, status]) => {
  await release("decode", "after a wait");
  await client().run("main/1")[action]();
  down = undefined;
  await cluster.advance("5s");
  const { Status, Problem } = await client().run("main/1").get();
  expect([Status, Problem, await findings(), keys]).toEqual([status, undefined, [], []]);
});

test("a step with one attempt keeps its result through an outage of the codec", async () => {
  const main = workflow("main", { version: 1 }, (p) =>
    p.step("charge", () => (down = "encode"), { retry: { attempts: 1 } }),
  );
  quietWorker({ workflows: [main], codec });
  await client().start(main, null, { id: "1" });
  await cluster.advance("2m");
  down = undefined;
  expect([await cluster.complete(client().run("main/1").result()), await attemptsOf("main/1")]).toEqual(["encode", []]);
});

const died = "the worker died during attempt 1 of step render";
const stopped = "attempt 1 of step render was lost: its worker has stopped";

test.for([
  { end: "kill", of: "a step", attempts: 2, error: `worker_died: ${died}`, status: "completed" },
  { end: "stop", of: "a step", attempts: 2, error: `attempt_lost: ${stopped}`, status: "completed" },
  { end: "kill", of: "an activity", attempts: 2, error: `worker_died: ${died}`, status: "completed" },
  { end: "stop", of: "an activity", attempts: 2, error: `attempt_lost: ${stopped}`, status: "completed" },
  { end: "kill", of: "a step", attempts: 1, error: `worker_died: ${died}`, status: "failed" },
  { end: "stop", of: "a step", attempts: 1, error: `worker_died: ${stopped}`, status: "failed" },
] as const)("$end in $of with $attempts attempts: $error", async ({ end, of, attempts, error, status }) => {
  let begun = 0;
  // The second attempt throws, so the third one runs only if the lost one does not count.
  const render = () =>
    ++begun === 1 ? new Promise<null>(() => undefined) : begun === 2 ? Promise.reject(new Error("busy")) : null;
  const task = activity<null, null>("tasks", "render", { retry: { attempts } });
  const main = workflow("main", { version: 1 }, (p) =>
    of === "a step" ? p.step("render", render, { retry: { attempts } }) : p.call(task, null, { id: "1" }),
  );
  const options = { workflows: [main], activities: [implement(task, render)], grace: 0 };
  const worker = quietWorker(options);
  await cluster.client.start(main, null, { id: "1" });
  await until(() => begun === 1);
  await worker[end]();
  quietWorker(options);
  await cluster.complete(
    cluster.client
      .run("main/1")
      .result()
      .catch(() => undefined),
  );
  const [lost] = await attemptsOf(of === "a step" ? "main/1" : "tasks/1");
  expect([lost, (await cluster.client.run("main/1").get()).Status]).toEqual([error, status]);
});

test("a run whose layout a worker does not know advises to upgrade that worker", async () => {
  const main = workflow("main", { version: 1 }, charge);
  const fetch: Fetch = async (url, init) => {
    const response = await cluster.fetch(url, init);
    if (!url.includes("/poll") || !response.ok) return response;
    return new Response((await response.text()).replace(/"slct":\d+/, '"slct":99'), response);
  };
  const clock = cluster.newWorkerClock();
  const own = createClient({ endpoints: "http://memory", fetch, clock, namespace: "app", token: "slct_test" });
  const old = worker({ workflows: [main], client: own, clock, warn: () => undefined });
  const run = await cluster.client.start(main);
  await cluster.untilQuiescent();
  await cluster.complete(old.stop());
  const Message = expect.stringContaining("That worker is too old") as string;
  expect(await run.get()).toMatchObject({ Status: "pending", Problem: { Code: "given_back", Message } });
});
