/**
 * What the host refuses of one run concerns no other run of the session.
 */
import { expect, test } from "vitest";
import { workflow } from "../../sdk/workflow/workflow.ts";
import type { TestCluster } from "../../src/testing/testing.ts";
import { waitFor } from "../e2e/harness.ts";
import type { Line } from "./raw-worker.ts";
import { hostedCluster, Scripted, type Code } from "./scripted.ts";

const Place = "shop.py:41";
const deep = JSON.parse("[".repeat(80) + "]".repeat(80)) as unknown;
const healthy: Code = function* () {
  return (yield { Do: "select", Cases: [{}] })["Case"];
};

function reasonOfPause({ client }: TestCluster, id: string): Promise<string> {
  return waitFor("the pause", async () => (await client.getState(id, { journal: false })).PausedReason);
}

async function expectUnharmed(cluster: TestCluster, worker: Scripted): Promise<void> {
  expect(await (await cluster.client.start("healthy", null)).result()).toBe(0);
  expect(worker.all("end")).toEqual([]);
}

test("a wrong command pauses its run with its place", async () => {
  const commands: readonly (readonly [Line, string])[] = [
    [{ Do: "call", Name: "child", Options: { id: 17 } }, "`call`: Options.id must be string, but is 17"],
    [{ Do: "spawn", Name: "child", Options: { labels: { n: 1 } } }, "Options.labels.n must be string, but is 1"],
    [{ Do: "tell", Op: "1", ID: null, Name: "go" }, "`tell`: ID is missing or null"],
    [{ Do: "step", Name: "x".repeat(2000) }, "Name must NOT have more than 1024 characters"],
    [{ Do: "step", Name: "s", Options: { retry: { exhausted: "wait" } } }, 'must be fail or pause, but is "wait"'],
    [{ Do: "select", Cases: [{ At: -1 }] }, "Cases.0.At must be >= 0, but is -1"],
    [{ Do: "select", Cases: [{ Inbox: null }] }, "Inbox of a case is null"],
    [{ Do: "tell", Op: "1", ID: "", Name: "go" }, "The state ID is empty"],
    [{ Do: "end", Value: deep }, "a value has more than 64 levels"],
    [{ Do: "dance" }, 'Do is unknown: "dance"'],
  ];
  const { cluster, host } = hostedCluster();
  const wrong: Code = function* (at: number) {
    yield { ...commands[at]?.[0], Place };
  };
  const worker = await Scripted.open(host, { wrong, healthy });
  for (const [at, [, problem]] of commands.entries()) {
    const reason = await reasonOfPause(cluster, (await cluster.client.start("wrong", at)).id);
    expect(reason).toContain(problem);
    expect(reason).toContain(Place);
  }
  await expectUnharmed(cluster, worker);
});

test("an ID that the code can catch as an error has its place in the frames", async () => {
  const { cluster, host } = hostedCluster();
  const catching: Code = function* () {
    return (yield { Do: "spawn", Name: "child", Options: { id: "x".repeat(600) }, Place })["Error"];
  };
  await Scripted.open(host, { catching });
  const run = await cluster.client.start("catching", null);
  expect(await run.result()).toMatchObject({ Code: "bad_id", Frames: [`spawn (${Place})`] });
});

test("a wrong message of an attempt fails its step, with the place of that step", async () => {
  const messages: readonly (readonly [Line, string])[] = [
    [{ Is: "heartbeat", Value: deep }, "`heartbeat` of the step: a value has more than 64 levels"],
    [{ Is: "publish", Stream: 7 }, "`publish` of the step: Stream must be string, but is 7"],
    [{ Is: "ended", Notes: [] }, "`ended` of the step: Notes must be object, but is a list of 0"],
    [{ Is: "ended", Error: { Message: "no" }, RetryAfter: -1 }, "RetryAfter must be >= 0, but is -1"],
  ];
  const { cluster, host } = hostedCluster();
  const oneStep: Code = function* () {
    return (yield { Do: "step", Name: "s", Place })["Error"];
  };
  const worker = await Scripted.open(host, { oneStep, healthy }, { attempt: () => undefined });
  for (const [at, [message, problem]] of messages.entries()) {
    const run = await cluster.client.start("oneStep", null);
    const { N } = await waitFor("the attempt", () => worker.all("attempt")[at]);
    worker.send({ ...message, N });
    if (message["Is"] !== "ended") {
      await waitFor("the abort", () => worker.all("abort").find((line) => line["N"] === N));
      worker.send({ Is: "ended", N }, { ...message, N });
    }
    const Message: unknown = expect.stringContaining(`${problem} (${Place})`);
    expect(await run.result()).toMatchObject({ Code: "bad_request", Message, MaybeDone: true });
  }
  await expectUnharmed(cluster, worker);
});

test("stored runs that the host cannot hold are paused before their replay, and a check names them", async () => {
  const { cluster, host } = hostedCluster({ heldBytesMax: 2 ** 18 });
  const written = workflow("huge", { version: "1" }, async (p) => {
    for (let n = 0; n < 100; n++) await p.step("s", () => "x".repeat(2000));
    await p.sleep("1h");
  });
  const writer = cluster.worker({ workflows: [written] });
  const { id } = await cluster.client.start("huge", null);
  await cluster.advance("1m");
  await writer.stop();

  const checker = await Scripted.open(host, { huge: healthy }, { name: "checker", hello: { Check: {} } });
  const report = await waitFor("the report", () => checker.all("report")[0]);
  expect(JSON.stringify(report)).toContain("that a host keeps for one run");

  const worker = await Scripted.open(host, { huge: healthy, healthy });
  await cluster.advance("1h");
  expect(await reasonOfPause(cluster, id)).toContain("that a host keeps for one run");
  expect(worker.all("turns")).toEqual([]);
  await expectUnharmed(cluster, worker);
});
