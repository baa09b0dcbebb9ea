/** Debounce and batches. */
import { expect, test } from "vitest";
import type { Client, DefinitionRef } from "../../../sdk/client.ts";
import { accepts, activity, batch, debounce, implement, workflow, type Windows } from "../../../sdk/sdk.ts";
import { explore, type TestCluster } from "../../../src/testing/testing.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const echo = workflow("echo", { version: 1 }, (p, input: unknown) => Promise.resolve({ input, headers: p.headers }));
const pass = ({ time }: TestCluster, ms: number) => new Promise<void>((resolve) => time.after(ms, resolve));

/** The runs of the windows of the key `k`, when all have ended. Of two at one moment, that with the lower input is first. */
async function windowsOf(client: Client) {
  await client.run("w/k").result();
  const { States } = await client.listStates({ prefix: "echo/k/" });
  const runs = States.map(async ({ ID, CreatedAt }) => ({
    CreatedAt,
    ...(await client.run<{ input: unknown; headers: object }>(ID).result()),
  }));
  const textOf = ({ input }: { input: unknown }) => JSON.stringify(input).replace(/\W/g, "");
  return (await Promise.all(runs)).sort(
    (one, other) => one.CreatedAt - other.CreatedAt || textOf(one).localeCompare(textOf(other)),
  );
}

/** Sends the events 1, 2, … at these times. */
async function send(own: TestCluster, windows: Windows<number>, times: readonly number[]): Promise<void> {
  for (const [at, ms] of times.entries()) {
    if (ms > (times[at - 1] ?? 0)) await pass(own, ms - (times[at - 1] ?? 0));
    await windows.add(own.client, "k", at + 1, { requestId: `${at}` });
  }
}

const minute = 60_000;
const quiet = "2m";

/** Times are minutes, so that the death of a worker moves no event to another window. */
const rules: readonly (readonly [
  rule: string,
  Windows<number>,
  times: number[],
  windows: [minute: number, input: unknown][],
])[] = [
  [
    "quiet time",
    debounce("w", echo, { quiet }),
    [0, 1, 4],
    [
      [3, 2],
      [6, 3],
    ],
  ],
  [
    "longest wait of a debounce",
    debounce("w", echo, { quiet: "3m", maxWait: "5m" }),
    [0, 2, 4, 6],
    [
      [5, 3],
      [9, 4],
    ],
  ],
  [
    "size and longest wait",
    batch("w", echo, { maxSize: 2, maxWait: "3m" }),
    [0, 1, 2],
    [
      [1, [1, 2]],
      [5, [3]],
    ],
  ],
  ["all events of a quiet time", batch("w", echo, { quiet, maxSize: 9, maxWait: "1h" }), [0, 1], [[3, [1, 2]]]],
  [
    "bytes",
    batch("w", echo, { maxSize: 9, maxWait: "3m", maxBytes: 2 }),
    [0, 1, 2],
    [
      [2, [1, 2]],
      [5, [3]],
    ],
  ],
];

test.each(rules)("%s, with a crash at every write", async (_, windows, times, expected) => {
  await explore([windows, echo], {
    runs: 0,
    scenario: async (own) => {
      const startMs = own.time.now();
      await send(
        own,
        windows,
        times.map((one) => one * minute),
      );
      const found = await windowsOf(own.client);
      expect(found.map(({ CreatedAt, input }) => [Math.round((CreatedAt - startMs) / minute), input])).toEqual(
        expected,
      );
    },
  });
});

test("events that meet the end of a window, or of the key's run, are handled once", async () => {
  const windows = batch<number>("w", echo, { maxSize: 2, maxWait: "1s" });
  await explore([windows, echo], {
    runs: 8,
    cancel: true,
    scenario: async (own) => {
      await send(own, windows, [0, 1000, 2000, 2000]);
      await own.client.run("w/k").result();
      const { Runs } = await own.client.listRuns({ type: "echo" });
      const inputs = await Promise.all(Runs.map(async ({ ID }) => (await own.client.run(ID).get()).Input));
      expect(inputs.flat().sort()).toEqual([1, 2, 3, 4]);
    },
  });
});

test("an event that comes while the end of the key's run is on its way opens a window", async () => {
  const windows = debounce<number>("w", echo, { quiet });
  quietWorker({ workflows: [windows, echo] });
  let late: Promise<void> | undefined;
  cluster.onRequest = async ({ body }) => {
    if (late === undefined && body?.includes('"Close":[{"Chan":"app:w/k/result"'))
      await (late = windows.add(cluster.client, "k", 2));
    return undefined;
  };
  await windows.add(cluster.client, "k", 1);
  expect((await cluster.complete(windowsOf(cluster.client))).map(({ input }) => input)).toEqual([1, 2]);
});

test("an event that almost fills a request is refused, or gets a window of its own, and its key continues", async () => {
  const { client } = cluster;
  const windows = debounce("w", echo, { quiet: "1s" });
  quietWorker({ workflows: [windows, echo] });
  expect((await failureOf(windows.add(client, "k", "x".repeat(4 * 2 ** 20 - 1000)))).code).toBe("too_large");
  await windows.add(client, "k", Array<number>(49_950).fill(0));
  await windows.add(client, "k", "small");
  await cluster.advance("5s");
  expect(await windowsOf(client)).toMatchObject([{ input: "small" }]);
  expect((await client.listRuns({ status: "failed" })).Runs).toMatchObject([{ Type: "w" }]);
});

test("a backlog fills its batches, no window is too large to store, and an idle key costs nothing", async () => {
  const windows = batch<unknown>("w", echo, { maxSize: 3, maxWait: 1 });
  const zeros = (n: number, length: number) => [n, ...new Array<number>(length).fill(0)];
  const events = [1, 2, 3, zeros(4, 15_000), zeros(5, 45_000), zeros(6, 15_000), zeros(7, 15_000), 8];
  for (const event of events) await windows.add(cluster.client, "k", event);
  const firsts = workflow("echo", { version: 1, keep: "result" }, (_, list: unknown[]) =>
    Promise.resolve({ input: list.map((one) => [one].flat()[0]) }),
  );
  const worker = quietWorker({ workflows: [windows, firsts] });
  const found = await cluster.complete(windowsOf(cluster.client));
  expect(found.map(({ input }) => input)).toEqual([[1, 2, 3], [4], [5], [6], [7, 8]]);
  await worker.stop();
  expect((await cluster.client.listTimers()).Timers).toEqual([]);
  await cluster.advance("15 days");
  expect([(await cluster.client.listStates()).States, (await cluster.client.listChannels()).Channels]).toEqual([
    [],
    [],
  ]);
});

test("the writes for an event do not grow with its window", async () => {
  const windows = batch<string>("w", echo, { maxSize: 100, maxWait: "1h" });
  cluster.worker({ workflows: [windows, echo] });
  let bytes = 0;
  cluster.onRequest = ({ body = "" }) => void (bytes += body.length);
  for (let n = 0; n < 30; n++) {
    bytes = 0;
    await windows.add(cluster.client, "k", "x".repeat(1000));
    await cluster.untilQuiescent();
  }
  expect(bytes).toBeLessThan(5000);
});

test("a window keeps its limits over a deployment, and its run gets the headers and dates of its events", async () => {
  const [before, after] = [3, 1].map((maxSize) => batch<unknown>("w", echo, { maxSize, maxWait: "1h" })) as [
    Windows<unknown>,
    Windows<unknown>,
  ];
  const old = quietWorker({ workflows: [before, echo] });
  await before.add(cluster.client, "k", 1, { headers: { first: "yes" } });
  await before.add(cluster.client, "k", 2);
  await cluster.untilQuiescent();
  await old.stop();
  await after.add(cluster.client, "k", new Date(0), { headers: { tenant: "a" } });
  await after.add(cluster.client, "k", 4);
  quietWorker({ workflows: [after, echo] });
  expect((await cluster.complete(windowsOf(cluster.client))).map(({ input, headers }) => [input, headers])).toEqual([
    [[1, 2, new Date(0)], { tenant: "a" }],
    [[4], {}],
  ]);
});

test("the target can be an activity, whose task outlives the key's run", async () => {
  const sum = activity<number[], number>("echo", "sum");
  const windows = batch("w", sum, { maxSize: 2, maxWait: "1s" });
  quietWorker({ workflows: [windows] });
  await cluster.complete(send(cluster, windows, [0, 0]).then(() => cluster.client.run("w/k").result()));
  quietWorker({ activities: [implement(sum, (list) => list.reduce((one, other) => one + other))] });
  const [task] = (await cluster.client.listRuns({ type: "echo" })).Runs;
  expect(await cluster.client.run(task?.ID ?? "").result()).toBe(3);
});

/** What the windows have started, as `name version input`. */
async function startedRuns(): Promise<string[]> {
  await cluster.advance("2h");
  const { Runs } = await cluster.client.listRuns();
  const runs = await Promise.all(Runs.filter(({ ID }) => ID !== "w/k").map(({ ID }) => cluster.client.run(ID).get()));
  return runs.map(({ Type, CodeVersion, Input }) => `${Type} ${CodeVersion} ${JSON.stringify(Input)}`).sort();
}

const ref = (name: string, version = "1"): DefinitionRef<unknown, unknown> => ({ name, version });
const last = (target: DefinitionRef<unknown, unknown>) => debounce<unknown>("w", target, { quiet });
const list = (target: DefinitionRef<unknown, unknown>) => batch<unknown>("w", target, { maxSize: 9, maxWait: quiet });

test.for<[string, Windows<unknown>, Windows<unknown>, later: number[], started: string[]]>([
  ["a debounce becomes a batch", last(ref("a")), list(ref("a", "2")), [3, 4], ["a 1 2", "a 2 [3,4]"]],
  ["a batch becomes a debounce", list(ref("a")), last(ref("a", "2")), [3, 4], ["a 1 [1,2]", "a 2 4"]],
  ["the same version takes a list now", last(ref("a")), list(ref("a")), [3], ["a 1 [2]", "a 1 [3]"]],
  ["the same version takes one event now", list(ref("a")), last(ref("a")), [], ["a 1 1", "a 1 2"]],
  ["a batch gets a new version", list(ref("a")), list(ref("a", "2")), [3], ["a 1 [1,2]", "a 2 [3]"]],
  ["a debounce gets a new version", last(ref("a")), last(ref("a", "2")), [3], ["a 2 3"]],
  ["a workflow replaces an activity", last(activity<unknown>("q", "a")), last(ref("b")), [], ["q 1 2"]],
])("events stay with the code that they were made for: %s", async ([, before, after, later, started]) => {
  const old = quietWorker({ workflows: [before] });
  for (const event of [1, 2]) await before.add(cluster.client, "k", event);
  await cluster.untilQuiescent();
  await old.stop();
  quietWorker({ workflows: [after] });
  for (const event of later) await after.add(cluster.client, "k", event);
  expect(await startedRuns()).toEqual(started);
});

const nested = (levels: number): unknown => (levels === 0 ? 0 : [nested(levels - 1)]);

test.for([
  { kind: "batch", windows: list(ref("a")), levels: 58, started: ["a 1 [1]", "a 1 [3]"] },
  { kind: "debounce", windows: last(ref("a")), levels: 59, started: ["a 1 3"] },
])("an event of a $kind that no run can take fails alone, and is kept", async ({ windows, levels, started }) => {
  quietWorker({ workflows: [windows] });
  for (const event of [1, nested(levels), 3]) await windows.add(cluster.client, "k", event);
  expect(await startedRuns()).toEqual([...started, expect.stringContaining(JSON.stringify(nested(levels)))]);
  expect((await cluster.client.listRuns({ status: "failed" })).Runs).toMatchObject([
    {
      Error: { Message: expect.stringContaining("cannot start a: the input of a run cannot be stored") as string },
    },
  ]);
});

test("the ID of a window's run leaves out a key for which it has no room", async () => {
  const name = "a".repeat(100);
  const windows = list(ref(name));
  quietWorker({ workflows: [windows] });
  await windows.add(cluster.client, "k".repeat(48), 1);
  expect(await startedRuns()).toContain(`${name} 1 [1]`);
});

test.for([
  { kind: "batch", define: list, inputs: [["100"], ["200", "300"]] },
  { kind: "debounce", define: last, inputs: ["300"] },
])("the schema converts the events of a $kind from code and from outside", async ({ define, inputs }) => {
  const cents = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(cents) : typeof value === "number" ? `${value * 100}` : value;
  const validate = (value: unknown) => ({ value: cents(value) });
  const run = accepts({ "~standard": { version: 1, vendor: "test", validate } }, (_, input) =>
    Promise.resolve({ input }),
  );
  const target = workflow("echo", { version: 1 }, run);
  const windows = define(target);
  quietWorker({ workflows: [windows, target] });
  await windows.add(cluster.client, "k", 1);
  for (const value of [2, 3]) await cluster.client.send("w/k/~in/event", { value, raw: "outside" });
  expect((await cluster.complete(windowsOf(cluster.client))).map(({ input }) => input)).toEqual(inputs);
});

test.each([
  [() => debounce("w", echo, {} as never), "`quiet` must be a duration above 0"],
  [() => debounce("w", echo, { quiet: Infinity }), "`quiet` must be"],
  [() => debounce("w", echo, { quiet, maxwait: "1m" } as never), "did you mean `maxWait`"],
  [() => batch("w", echo, { maxSize: 0, maxWait: "1s" }), "`maxSize` must be a whole number from 1 to 10000"],
  [() => batch("w", echo, { maxSize: 1, maxWait: "1s", maxBytes: 2 ** 21 }), "`maxBytes` must be"],
  [() => debounce("echo", echo, { quiet }), "two names"],
])("wrong options are refused: %#", (define, message) => {
  expect(define).toThrow(message);
});
