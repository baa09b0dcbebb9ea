/** A new version takes over after a crash in a step: the step keeps its idempotency key, and no other one gets it. */
import { beforeEach, describe, expect, test } from "vitest";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

/** The steps after the crash, each with the `same` key as the step that has begun, or a `new` one. */
let ran: string[] = [];
let begunKey: string | undefined;
beforeEach(() => void ([ran, begunKey] = [[], undefined]));

type Code = (p: RunContext) => PromiseLike<unknown>;
/** A workflow that runs `rest` at some place. */
type Place = (p: RunContext, rest: Code) => PromiseLike<unknown>;
const step = (p: RunContext, name: string) =>
  p.step(name, ({ idempotencyKey }) => ran.push(`${name} ${idempotencyKey === begunKey ? "same" : "new"}`));
const charge: Code = (p) => step(p, "charge");
const checkAndCharge: Code = (p) => step(p, "check").then(() => charge(p));

const first: Place = (p, rest) => rest(p);
const afterTimer: Place = (p, rest) => p.sleep("1s").then(() => rest(p));
const afterSignal: Place = (p, rest) => p.loop(0, async (_, p) => (await p.inbox("go"), p.done(await rest(p))));
const places: [string, Place][] = [
  ["after a step", (p, rest) => p.step("reserve", () => null).then(() => rest(p))],
  ["after a timer", afterTimer],
  ["after a signal in a loop", afterSignal],
  ["in a compensation", (p, rest) => (p.defer(() => rest(p)), afterTimer(p, () => Promise.reject(new Failure("no"))))],
];

const run = () => cluster.client.run("main/1").get();

// A warm worker has completed a run before, so it knows the step and can save the write that announces it.
describe.for([
  { worker: "a cold worker", ids: ["1"], codec: [] },
  { worker: "a warm worker with a codec", ids: ["0", "1"], codec: [encrypted(new Uint8Array(16))] },
])("$worker dies", ({ ids, codec }) => {
  async function crash(place: Place): Promise<void> {
    const dying: Code = (p) =>
      p.step("charge", ({ idempotencyKey }) => {
        if (p.info.key !== "1") return;
        begunKey = idempotencyKey;
        worker.kill();
      });
    const old = workflow("main", { version: 1 }, (p) => place(p, dying));
    const worker = quietWorker({ workflows: [old], codec, lease: "2s" });
    for (const id of ids) {
      await cluster.newClient({ codec }).start(old, null, { id });
      await cluster.untilQuiescent();
      if (place === afterSignal) await cluster.newClient({ codec }).run(`main/${id}`).tell("go", null);
      await cluster.advance("1s");
    }
    expect(begunKey).toBeDefined();
  }

  function deploy(version: number, place: Place, rest: Code) {
    const main = workflow("main", { version, migrate: () => ({ input: null }) }, (p) => place(p, rest));
    return quietWorker({ workflows: [main], codec });
  }
  const end = () => cluster.complete(cluster.client.run("main/1").get({ until: "ended", wait: "40s" }));

  test.for(places)("%s, and new code repeats the step with its key", async ([, place]) => {
    await crash(place);
    deploy(2, place, (p) => charge(p).then(() => step(p, "mail")));
    await end();
    expect(ran).toEqual(["charge same", "mail new"]);
  });

  test.for<[string, Place]>([
    ["in the first step", first],
    ["after a timer", afterTimer],
    ["after a signal in a loop", afterSignal],
  ])("%s, and code with another step there leaves the run to the old version", async ([, place]) => {
    await crash(place);
    const worker = deploy(2, place, checkAndCharge);
    await cluster.advance("2s");
    expect([await run(), ran]).toMatchObject([{ Status: "pending", Problem: { Code: "code_changed" } }, []]);
    await worker.stop();
    deploy(1, place, charge);
    await end();
    expect(ran).toEqual(["charge same"]);
  });
});

describe("a run is cancelled after its worker has died in the first step, and only a new version is left", () => {
  const hang = () => new Promise(() => undefined);
  function main(version: number, attempt: () => unknown) {
    return workflow("main", { version, migrate: () => ({ input: null }) }, async (p) => {
      p.defer(() => p.step("refund", () => void ran.push("refund")));
      await p.step("charge", attempt);
      await p.sleep("1h");
    });
  }

  async function cancelAndDeploy(): Promise<void> {
    await cluster.client.run("main/1").cancel();
    quietWorker({ workflows: [main(2, () => ran.push("charge"))] });
    await cluster.advance("10m");
  }

  test("it owes its compensations if the step has no record, and a retry executes them", async () => {
    const old = main(1, () => worker.kill());
    const worker = quietWorker({ workflows: [old], lease: "2s" });
    await cluster.client.start(old, null, { id: "1" });
    await cluster.advance("3s");
    await cancelAndDeploy();
    expect((await cluster.client.listRuns({ status: "owed" })).Runs).toMatchObject([{ ID: "main/1" }]);
    await cluster.complete(cluster.client.run("main/1").retry());
    await cluster.advance("10m");
    expect([(await run()).Status, ran]).toEqual(["cancelled", ["refund"]]);
  });

  test("it compensates if the step was settled", async () => {
    const old = main(1, hang);
    const worker = quietWorker({ workflows: [old] });
    await cluster.client.start(old, null, { id: "1" });
    await expect.poll(run, { timeout: 30_000 }).toMatchObject({ Now: [{ Name: "charge" }] });
    worker.kill();
    await cluster.client.run("main/1").settle("charge", { error: "declined" });
    const { Records } = await cluster.client.getTimeline("main/1");
    expect(Records.filter(({ Kind }) => Kind === "step")).toMatchObject([{ Name: "charge", Status: "failed" }]);
    await cancelAndDeploy();
    expect([(await run()).Status, ran]).toEqual(["cancelled", ["refund"]]);
  });
});

test("a loop that numbers its steps moves to a new version, if its worker has died before it began the next one", async () => {
  const pages = (version: number) =>
    workflow("main", { version, migrate: true }, (p) =>
      p.loop(0, async (n, p) => {
        await p.sleep("1s");
        if (n === 1 && version === 1) worker.kill();
        await step(p, `page ${n}`);
        return n === 1 ? p.done(null) : n + 1;
      }),
    );
  const worker = quietWorker({ workflows: [pages(1)], lease: "2s" });
  await cluster.client.start(pages(1), null, { id: "1" });
  await cluster.advance("3s");
  quietWorker({ workflows: [pages(2)] });
  await cluster.advance("1m");
  expect([(await run()).Status, ran]).toEqual(["completed", ["page 0 new", "page 1 new"]]);
});

test("a map that numbers its steps moves to a new version, if its worker has died after a wrong guess", async () => {
  const pages = (version: number) =>
    workflow("main", { version, migrate: true }, (p) =>
      p.map([0, 1, 5], async (n, p) => {
        await p.sleep(`${n + 1}s`);
        if (n === 5 && version === 1) worker.kill();
        await step(p, `page ${n}`);
      }),
    );
  const worker = quietWorker({ workflows: [pages(1)], lease: "2s" });
  await cluster.client.start(pages(1), null, { id: "1" });
  await cluster.advance("7s");
  quietWorker({ workflows: [pages(2)] });
  await cluster.advance("1m");
  expect([(await run()).Status, ran]).toEqual(["completed", ["page 0 new", "page 1 new", "page 5 new"]]);
});
