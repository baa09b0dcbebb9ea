/**
 * What a step and a replay cost in a session, and what follows a wrong guess or a wrong command.
 */
import { expect, test } from "vitest";
import { waitFor } from "../e2e/harness.ts";
import { hostedCluster, Scripted, type Code } from "./scripted.ts";

const step = { Do: "step", Name: "work" };
const go = { Do: "select", Cases: [{ Inbox: "go" }] };

const steps: Code = function* (count: number) {
  for (let n = 0; n < count; n++) yield step;
  return (yield go)["Value"];
};

test("a step costs one log entry and two requests, and the replay of 2,000 steps at most five requests", async () => {
  const { cluster, host } = hostedCluster();
  const worker = await Scripted.open(host, { steps }, { hello: { Cached: 0 } });
  const costOf = async (count: number) => {
    const before = { requests: worker.requests, entries: cluster.client.index };
    const run = await cluster.client.start("steps", count);
    await waitFor("the wait", async () => (await run.get()).Status === "waiting", 120_000);
    await cluster.advance("2s");
    await run.get();
    return { run, requests: worker.requests - before.requests, entries: cluster.client.index - before.entries };
  };
  await costOf(1);
  const [few, many] = [await costOf(10), await costOf(2000)];
  expect(many.requests - few.requests).toBe(2 * 1990);
  expect(many.entries - few.entries).toBe(1990);

  const before = worker.requests;
  await many.run.tell("go", "done");
  expect(await many.run.result()).toBe("done");
  expect(worker.requests - before).toBeLessThanOrEqual(5);
});

test("each kind of event is guessed right", async () => {
  const { cluster, host } = hostedCluster();
  const child: Code = function* (fails: boolean) {
    return yield fails ? { Do: "end", Error: { Message: "no", Code: "odd", Class: "Odd" } } : { Do: "end", Value: 1 };
  };
  const select = (...Cases: object[]) => ({ Do: "select", Cases });
  const kinds: Code = function* () {
    yield step;
    yield { ...step, Name: "fail" };
    yield [{ Do: "call", Name: "child", Value: false }, select({ Result: "3" })];
    yield [{ Do: "call", Name: "child", Value: true }, select({ Result: "5" })];
    yield select({ Recv: "empty" }, {});
    yield select({ Recv: "empty" }, { After: 5 });
    yield select({ Recv: "closed" });
    yield select({ Send: "roomy", Value: 1 });
    yield select({ Recv: "roomy" });
    yield select({ Take: [{ Limit: "db" }] });
    yield select({ Inbox: "first" });
    yield go;
  };
  const attempt = ({ Op }: { Op?: unknown }) =>
    Op === "2" ? { Error: { Message: "no" }, Final: true } : { Value: [1] };
  const worker = await Scripted.open(host, { kinds, child }, { hello: { Cached: 0 }, attempt });
  const { client } = cluster;
  await Promise.all([client.closeChannel("closed", "bye"), client.makeChannel("roomy", 1)]);
  await client.putLimit("db", 1);
  const run = await client.start("kinds", null);
  await run.tell("first", { a: 1 }, { headers: { by: "me" } });
  await cluster.advance("1m");
  const before = worker.all("turns").length;
  await run.tell("go", null);
  await run.result();
  const asked = worker.all("turns").slice(before);
  expect(asked.map(({ Turns }) => (Turns as []).length)).toEqual([12, 1]);
});

test("after a wrong guess a new execution gets the turns so far, and the run completes", async () => {
  const { cluster, host } = hostedCluster();
  // The host refuses this select before it has a number, so the journal's names are one behind the worker's.
  const shifted: Code = function* () {
    const first = (yield step)["Value"];
    const refused = (yield { Do: "select", Cases: [{ Recv: "" }] })["Error"];
    const second = (yield step)["Value"];
    yield go;
    return [first, refused, second];
  };
  const worker = await Scripted.open(host, { shifted }, { hello: { Cached: 0 } });
  const run = await cluster.client.start("shifted", null);
  await cluster.advance("2s");
  await run.tell("go", null);
  expect(await run.result()).toMatchObject(["1", { Code: "bad_id" }, "3"]);
  expect(worker.all("attempt")).toHaveLength(2);
  await waitFor("the last forget", () => worker.all("forget").length === 3);
  expect(host.counts.executions).toBe(0);
});

test.each([
  [{ ...step, Op: "2", Place: "a.rb:7" }, "the next operation of its branch is 1, not 2 (a.rb:7)"],
  [{ ...step, Op: "4.1" }, "there is no branch 4"],
  [{ Do: "select", Cases: [{ Result: "9" }] }, "9 is no call, child or promise"],
  [{ Do: "next", Key: "1" }, "nothing with the key 1 runs"],
  [{ Do: "since", Op: "", Version: "1", Value: false }, "since(1) is true here"],
  [{ Do: "map", Op: "1", Count: 3, Concurrency: 0 }, "concurrency must be a whole number from 1"],
  [{ Do: "branch", Place: "a.rb:9" }, "waits for something that is no step, select or timer"],
])("the command %j pauses its run, and the session continues", async (command, reason) => {
  const { cluster, host } = hostedCluster();
  const wrong: Code = function* () {
    yield command;
  };
  await Scripted.open(host, { wrong });
  const run = await cluster.client.start("wrong", null);
  expect(await waitFor("the pause", async () => (await run.get()).PausedReason)).toContain(reason);
  expect(host.counts).toMatchObject({ sessions: 1, executions: 0 });
});

test("a check replays the open runs, names the line of a change, and keeps no execution", async () => {
  const { cluster, host } = hostedCluster();
  await Scripted.open(host, { steps });
  await cluster.client.start("steps", 2, { id: "1" });
  await cluster.advance("2s");
  const changed: Code = function* () {
    yield { ...step, Name: "other", Place: "a.rb:3" };
  };
  const checker = await Scripted.open(host, { steps: changed }, { hello: { Check: {} } });
  await waitFor("the end", () => checker.all("end").length > 0);
  const findings = [{ verdict: "breaks", code: "mismatch", runs: ["steps/1"], place: "a.rb:3" }];
  expect(checker.all("report")).toMatchObject([{ Report: { ok: false, findings } }]);
  expect([checker.all("attempt").length, checker.all("forget").length]).toEqual([0, 1]);
});

test("a schedule and a batch start a workflow that another worker has", async () => {
  const { cluster, host } = hostedCluster();
  const hello = {
    Schedules: [{ Name: "hourly", Workflow: "steps", Input: 0, Options: { every: 3_600_000 } }],
    Debounces: [{ Name: "edits", Workflow: "steps", Options: { quiet: 1000 } }],
  };
  await Scripted.open(host, {}, { hello, name: "planner" });
  await Scripted.open(host, { steps });
  await cluster.client.startAndTell("edits", null, "event", 0, { id: "doc" });
  await cluster.advance("61m");
  const { Runs } = await cluster.client.listRuns({ type: "steps" });
  expect(Runs.map(({ Status, CodeVersion }) => [Status, CodeVersion])).toEqual(Array(2).fill(["waiting", "1"]));
});
