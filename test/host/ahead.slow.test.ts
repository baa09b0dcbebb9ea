/**
 * Results that are ready together reach the worker in one message, and the run is stored as if they had come one by one.
 */
import { expect, test } from "vitest";
import { waitFor } from "../e2e/harness.ts";
import type { Line } from "./raw-worker.ts";
import { hostedCluster, Scripted, type Code } from "./scripted.ts";

const step = { Do: "step", Name: "work" };
const go = { Do: "select", Cases: [{ Inbox: "go" }] };
const child: Code = function* (n: number) {
  return yield { Do: "end", Value: n };
};

const times = <T>(count: number, make: (n: number) => T) => Array.from({ length: count }, (_, n) => make(n));

/** Begins with these commands, and returns the events of their answers after a signal. */
function gathering(commands: readonly Line[], answers: number, onEvent: (event: Line) => readonly Line[] = () => []) {
  return function* () {
    const events = [yield commands];
    while (events.length < answers) events.push(yield onEvent(events.at(-1) as Line));
    yield go;
    return events;
  } satisfies Code;
}

async function play(code: Code) {
  const { cluster, host } = hostedCluster();
  await cluster.client.putLimit("db", 1000);
  const worker = await Scripted.open(host, { code, child }, { hello: { Cached: 0 } });
  const run = await cluster.client.start("code", null);
  const eventsOf = ({ Turns }: Line) => (Turns as Line[][]).flat();
  await waitFor("the wait", async () => JSON.stringify(await cluster.client.getState(run.id)).includes("/go"), 60_000);
  const starts = worker.all("turns").filter((one) => JSON.stringify(eventsOf(one)[0]).includes('"Workflow":"code"'));
  const numbers = new Set(starts.map(({ Run }) => Run));
  const live = worker.all("turns").filter(({ Run, Replay }) => numbers.has(Run) && !Replay);
  await run.tell("go", null);
  const replayed = (await run.result()) as Line[];
  return { worker, live, replayed, sent: live.flatMap(eventsOf).filter(({ Op }) => Op !== undefined), starts };
}

test.each([
  ["steps", times(1000, () => step)],
  ["takes", times(100, () => ({ Do: "select", Cases: [{ Take: [{ Limit: "db" }] }] }))],
])("%s that end together need one message, and a replay gets the same events", async (_, commands) => {
  const { live, sent, replayed } = await play(gathering(commands, commands.length));
  expect(live.map(({ Turns }) => (Turns as []).length)).toEqual([1, commands.length]);
  expect(replayed).toEqual(sent);
});

test("the results of children share messages", async () => {
  const call = (n: number) => [
    { Do: "call", Name: "child", Value: n },
    { Do: "select", Cases: [{ Result: `${2 * n + 1}` }] },
  ];
  const { live, replayed } = await play(gathering(times(100, call).flat(), 100));
  expect(live.length).toBeLessThan(25);
  expect(new Set(replayed.map(({ Value = 0 }) => Value)).size).toBe(100);
});

test("after a wrong guess the run is replayed once, and no step runs twice", async () => {
  // The host answers each of these selects at once, so that answer comes before the next result.
  const refused = ({ Error }: Line) => (Error ? [] : [{ Do: "select", Cases: [{ Recv: "" }] }]);
  const commands = times(20, () => step);
  const { worker, replayed } = await play(gathering(commands, 39, refused));
  expect(replayed.map(({ Error }) => Error !== undefined)).toEqual(times(39, (n) => n % 2 === 1));
  expect(worker.all("attempt")).toHaveLength(20);
  const ahead = worker.all("turns").filter(({ Replay, Turns }) => !Replay && (Turns as []).length > 1);
  expect(ahead).toHaveLength(1);
});
