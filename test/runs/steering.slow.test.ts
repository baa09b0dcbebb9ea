/** Starting by name, terminating, forking, previews of retries, lists and actions by filter. */
import { beforeEach, describe, expect, test } from "vitest";
import { activity, Failure, implement, object, typed, workflow, type RunContext } from "../../sdk/sdk.ts";
import { cluster, failureOf, until, useTestCluster } from "../sdk/cluster-fixture.ts";
import { pass, recordsOf, startWorker, work } from "./fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
let ran: string[] = [];
let keys: string[] = [];
let isDown = true;
beforeEach(() => void ([ran, keys, isDown] = [[], [], true]));

const step = (p: RunContext, name: string, ms = 1) =>
  p.step(name, async ({ idempotencyKey }) => {
    ran.push(name);
    keys.push(idempotencyKey);
    await work(ms);
    if (isDown && name === "bank") throw new Failure("the bank is down");
    return name;
  });
async function steps(p: RunContext, ...names: string[]) {
  for (const name of names) await step(p, name);
}
const hang = activity("tasks", "hang");
const activities = [implement(hang, (_, a) => a.pending())];
const child = workflow("child", { version: 1 }, (p, names: string[]) => steps(p, ...names).then(() => names.length));
const sleeper = workflow("sleeper", { version: 1 }, (p) => p.sleep("1 day"));
const account = object("account", { version: 1 }, { initial: () => 0, handlers: { wait: (o) => o.sleep("1 day") } });

/** Starts `main/1`, and lets it get as far as it can in a second. */
async function begin(code: Code, warn?: (line: string) => void) {
  const main = workflow("main", { version: 1 }, code);
  const workflows = [main, child, sleeper, ...account.workflows];
  const worker = startWorker({ workflows, activities, ...(warn && { warn }) });
  await cluster.client.start(main, null, { id: "1", labels: { tenant: "acme" } });
  await pass(1000);
  return worker;
}
const statusOf = async (id: string) => (await cluster.client.run(id).get()).Status;
const codeOf = async (call: Promise<unknown>) => (await failureOf(call)).code;

test("a start by name takes the newest version, and stores that before the first step", async () => {
  const versionOf = (version: number) => workflow("main", { version }, (p) => p.step("wait", () => work(100, version)));
  const started = await cluster.client.start("main", null);
  expect(await started.get()).not.toHaveProperty("CodeVersion");
  startWorker({ workflows: [versionOf(10), versionOf(9)] });
  await pass(10);
  expect(await started.get()).toMatchObject({ Status: "running", CodeVersion: "10" });
  expect(await cluster.complete(started.result())).toBe(10);
});

describe("terminate", () => {
  test("needs no worker, ends awaited tasks and calls, and lets spawned children continue", async () => {
    const worker = await begin((p) =>
      Promise.all([p.call(hang), p.call(sleeper, null, { id: "1" }), p.spawn(sleeper, null, { id: "2" }).result]),
    );
    const task = (await recordsOf("main/1")).find(({ Name }) => Name === "tasks.hang")?.Child ?? "";
    await cluster.complete(worker.stop());
    const waited = cluster.client.run("main/1").get({ until: "ended", wait: "1m" });
    expect(await cluster.client.run("main/1").terminate("a mistake")).toBe(true);
    expect(await waited).toMatchObject({
      Status: "terminated",
      Labels: { tenant: "acme" },
      Error: { Message: "a mistake" },
    });
    expect(await codeOf(cluster.client.run("main/1").result())).toBe("terminated");
    expect(await codeOf(cluster.client.run("main/1").tell("x", 1))).toBe("ended");
    startWorker({ workflows: [sleeper], activities });
    await pass(1);
    expect(await Promise.all([task, "sleeper/1", "sleeper/2"].map(statusOf))).toEqual([
      "cancelled",
      "cancelled",
      "waiting",
    ]);
  });

  test("gives the caller of a paused run an error, and compensates nothing", async () => {
    const broken = workflow("broken", { version: 1 }, async (p) => {
      p.defer(() => step(p, "compensate"));
      return (await step(p, "a")).repeat(-1);
    });
    startWorker({ workflows: [broken] });
    await begin((p) => p.call(broken, null, { id: "1" }).catch(({ code }: Failure) => code));
    expect(await cluster.client.run("broken/1").get()).toMatchObject({ Status: "paused", Problem: { Code: "bug" } });
    await cluster.client.run("broken/1").terminate();
    expect([await cluster.client.run("main/1").result(), ran]).toEqual(["terminated", ["a"]]);
  });

  test("aborts the step that runs", async () => {
    let signal: AbortSignal | undefined;
    const lines: string[] = [];
    await begin(
      (p) => p.step("long", (s) => ((signal = s.signal), work(3_600_000))),
      (line) => lines.push(line),
    );
    await pass(2000);
    await cluster.client.run("main/1").terminate();
    await until(() => signal?.aborted === true);
    await pass(1);
    expect(lines).toEqual(["run main/1 (version 1) was terminated: its steps are aborted (lock_error)"]);
    expect(await recordsOf("main/1")).toContainEqual(expect.objectContaining({ Name: "long", Status: "terminated" }));
  });

  test("stops a run whose short steps follow each other for ever", async () => {
    const main = workflow("main", { version: 1 }, (p) =>
      p.loop(0, async (n, p) => n + (await p.step("spin", () => ran.push("")))),
    );
    startWorker({ workflows: [main] });
    await cluster.client.start(main, null, { id: "1" });
    await until(() => ran.length > 10);
    await cluster.client.run("main/1").terminate();
    await pass(1);
    expect(await statusOf("main/1")).toBe("terminated");
  });

  test("frees the place of the run at its limit", async () => {
    const single = workflow("single", { version: 1, concurrency: 1, signals: { go: typed() } }, (p) => p.inbox("go"));
    startWorker({ workflows: [single] });
    for (const id of ["1", "2"]) await cluster.client.start(single, null, { id }).then(() => pass(1));
    await cluster.client.run("single/2").tell("go", "second");
    await cluster.client.run("single/1").terminate();
    expect(await cluster.client.run("single/2").result()).toBe("second");
  });

  test("of an object fails the message that it handles, and those that wait", async () => {
    await begin((p) => Promise.all([1, 2].map(() => p.call(account.of("a").wait).catch(({ code }: Failure) => code))));
    await cluster.client.run("account/a").terminate();
    expect((await cluster.client.run<string[]>("main/1").result()).toSorted()).toEqual(["ended", "terminated"]);
  });

  test("that was cut short is completed by the next one, and an ended run stays as it is", async () => {
    await begin((p) => p.call(child, ["a"], { id: "1" }).then(() => p.sleep("1 day")));
    await cluster.client.pauseState("main/1", "it is being terminated");
    expect(await cluster.client.run("main/1").terminate()).toBe(true);
    expect(await cluster.client.run("child/1").terminate()).toBe(false);
    expect((await cluster.client.getState("main/1")).Status).toBe("done");
    expect([await statusOf("main/1"), await statusOf("child/1")]).toEqual(["terminated", "completed"]);
    expect(await codeOf(cluster.client.run("main/2").terminate())).toBe("not_found");
  });
});

test("a cancellation resumes a paused run, so that its code can compensate", async () => {
  await begin(async (p) => (p.defer(() => step(p, "compensate")), p.sleep("1 day")));
  await cluster.client.pauseState("main/1");
  expect(await cluster.client.run("main/1").cancel()).toBe(true);
  await pass(10);
  expect([await statusOf("main/1"), ran]).toEqual(["cancelled", ["compensate"]]);
});

describe("fork", () => {
  const inLoop: Code = (p) =>
    p.loop(0, async (n, p) => (await steps(p, `a${n}`, n === 1 ? "bank" : "b"), n === 2 ? p.done() : n + 1));

  test.for<[string, Code, string | undefined, string]>([
    ["at a name", (p) => steps(p, "a", "b", "c"), "b", "b c"],
    ["at an operation", (p) => steps(p, "a", "a", "a"), "3", "a"],
    ["at the beginning", (p) => steps(p, "a", "b"), undefined, "a b"],
    ["of a failed run", (p) => steps(p, "a", "bank", "c"), "bank", "bank c"],
    ["after a child", (p) => p.call(child, [p.info.id]).then(() => step(p, "b")), "b", "b"],
    ["at a child", (p) => step(p, "a").then(() => p.call(child, ["inner"])), "child", "inner"],
    [
      "after a timer and an inbox",
      (p) => p.select({ a: p.inbox("x"), b: p.after(5) }).then(() => step(p, "b")),
      "b",
      "b",
    ],
    [
      "after names with its key",
      async (p) => {
        await p.select({ paid: p.recv(`paid-${p.info.key}`), late: p.after(5) });
        await p.call(child, [], { id: p.info.key }).then(() => step(p, "b"));
      },
      "b",
      "b",
    ],
    ["in the iteration that has failed", inLoop, "bank", "bank a2 b"],
    [
      "at a wait that is open",
      (p) =>
        step(p, "a")
          .then(() => p.sleep("1h"))
          .then(() => step(p, "b")),
      "2",
      "b",
    ],
    [
      "with a long journal",
      async (p) => {
        for (let n = 0; n < 250; n++) await p.step("filler", () => "x".repeat(100));
        await step(p, "last");
      },
      "last",
      "last",
    ],
  ])("%s runs the rest with new keys", async ([, code, from, expected]) => {
    await begin(code);
    const [original, earlier] = [await cluster.client.run("main/1").get(), keys];
    [ran, keys, isDown] = [[], [], false];
    await cluster.client.pauseState("main/1");
    const options = { id: "2", ...(from && { from }) };
    expect(await cluster.client.fork("main/1", options)).toEqual({ id: "main/2", created: true });
    await cluster.complete(cluster.client.run("main/2").result());
    expect(ran.join(" ")).toBe(expected);
    expect(keys.filter((key) => earlier.includes(key))).toEqual([]);
    expect(await cluster.client.run("main/2").get()).toMatchObject({ ForkOf: "main/1", Labels: original.Labels });
    expect(await cluster.client.fork("main/1", options)).toEqual({ id: "main/2", created: false });
  });

  test.for<[string, Code, object, RegExp]>([
    [
      "a misspelt step",
      (p) => steps(p, "charge"),
      { from: "chrage" },
      /no step or call "chrage". Did you mean "charge"/,
    ],
    ["an iteration that has ended", inLoop, { from: "a0" }, /iteration that has ended/],
    [
      "an open child",
      (p) => Promise.all([p.call(sleeper, null, { id: "1" }), step(p, "a")]),
      { from: "a" },
      /child sleeper\/1 has not ended/,
    ],
    ["a buffer of the run", async (p) => (p.chan(1), step(p, "a")), { from: "a" }, /its own channel/],
    ["the ID of another run", (p) => step(p, "a"), { id: "1" }, /exists/],
    ["another type", (p) => step(p, "a"), { id: "other/1" }, /begins with main\//],
  ])("refuses %s", async ([, code, options, message]) => {
    await begin(code);
    await expect(cluster.client.fork("main/1", options)).rejects.toThrow(message);
    expect((await cluster.client.listRuns({ type: "main" })).Runs).toHaveLength(1);
  });

  test("goes on in another version", async () => {
    await begin((p) => steps(p, "a", "bank"));
    startWorker({ workflows: [workflow("main", { version: 2 }, (p) => steps(p, "a", "other"))] });
    await cluster.complete(
      cluster.client.run((await cluster.client.fork("main/1", { from: "bank", version: 2 })).id).result(),
    );
    expect(ran).toEqual(["a", "bank", "other"]);
  });
});

test.for<[string, Code, string | undefined, string, string]>([
  ["the failed step", (p) => steps(p, "a", "bank"), undefined, "main/1 bank same", ""],
  ["all from a step", (p) => steps(p, "a", "b", "bank"), "b", "main/1 b new, main/1 bank new", ""],
  [
    "the failed step of a child",
    (p) => p.call(child, ["a", "bank"], { id: "1" }),
    undefined,
    "main/1 child same, child/1 bank same",
    "",
  ],
  [
    "nothing of another branch",
    async (p) => {
      const [, bank] = await Promise.allSettled([step(p, "a", 50), step(p, "bank")]);
      if (bank.status === "rejected") throw bank.reason;
    },
    undefined,
    "main/1 bank same",
    "",
  ],
  [
    "what followed from the failure",
    (p) => step(p, "bank").finally(() => step(p, "clean")),
    undefined,
    "main/1 bank same",
    "main/1 clean new",
  ],
  [
    "all after compensating",
    async (p) => (p.defer(() => step(p, "compensate")), steps(p, "a", "bank")),
    undefined,
    "main/1 a new, main/1 bank new",
    "",
  ],
])("the preview of a retry names %s", async ([, code, from, again, aside]) => {
  await begin(code);
  const options = { force: aside !== "", ...(from !== undefined && { from }) };
  const [before, earlier] = [await cluster.client.getState("main/1"), keys];
  const { Again, SetAside = [] } = await cluster.client.previewRetry("main/1", options);
  const renewed = SetAside.map((row) => ({ ...row, Keys: "new" as const }));
  const text = (list: typeof Again) => list.map(({ ID, Name, Keys }) => `${ID} ${Name} ${Keys}`).join(", ");
  expect([text(Again), text(renewed)]).toEqual([again, aside]);
  expect(await cluster.client.getState("main/1")).toEqual(before);
  for (const { ID, Op, Name } of Again)
    expect(await recordsOf(ID)).toContainEqual(expect.objectContaining({ Op, Name }));

  [ran, keys, isDown] = [[], [], false];
  await cluster.client.run("main/1").retry(options);
  await cluster.complete(cluster.client.run("main/1").result());
  const told = [...Again, ...renewed].filter(({ Kind }) => Kind === "step").map(({ Name, Keys }) => `${Name} ${Keys}`);
  expect(ran.map((name, at) => `${name} ${earlier.includes(keys[at] ?? "") ? "same" : "new"}`)).toEqual(told);
});

describe("many runs", () => {
  const many = workflow("many", { version: 1 }, async (p, what: string) => {
    if (what === "failed") throw new Failure("no");
    if (what === "retrying")
      await p.step("flaky", () => (isDown ? Promise.reject(new Error("busy")) : 1), { retry: { first: "1m" } });
    if (what !== "completed") await p.sleep("1 day");
  });
  const all = ["cancelled", "completed", "failed", "paused", "retrying", "terminated", "waiting"] as const;
  const listed = async (status: (typeof all)[number]) =>
    (await cluster.client.listRuns({ status })).Runs.map(({ ID }) => ID);

  beforeEach(async () => {
    startWorker({ workflows: [many] });
    for (const id of all) await cluster.client.start(many, id, { id, labels: { own: "1" } });
    await cluster.client.putState("many/plain", { Data: 1 });
    await pass(1);
    await cluster.client.run("many/cancelled").cancel();
    await cluster.client.run("many/terminated").terminate();
    await cluster.client.pauseState("many/paused");
    await pass(1);
  });

  test("are found by each status, and a plain state is none of them", async () => {
    for (const status of all.filter((one) => one !== "waiting"))
      expect(await listed(status)).toEqual([`many/${status}`]);
    const { Runs, Counts } = await cluster.client.listRuns({ type: "many", counts: true });
    expect(Runs.map(({ Labels }) => Labels)).toEqual(all.map(() => ({ own: "1" })));
    expect(Counts).toMatchObject({ waiting: 2, retrying: 1, cancelled: 1, terminated: 1, failed: 1, paused: 1 });
    isDown = false;
    await cluster.advance("1m");
    expect(await listed("retrying")).toEqual([]);
    expect((await cluster.client.getState("many/retrying")).Labels).toEqual({ own: "1" });
  });

  test("that begin to retry at the same moment on a new worker are all found", async () => {
    const flaky = workflow("flaky", { version: 1 }, (p) =>
      p.step("call", () => work(5).then(() => Promise.reject(new Error("busy")))),
    );
    for (const id of ["1", "2", "3"]) await cluster.client.start(flaky, null, { id });
    startWorker({ workflows: [flaky] });
    await pass(10);
    expect((await cluster.client.listRuns({ type: "flaky", status: "retrying" })).Runs).toHaveLength(3);
  });

  test("are changed by a filter, but not by a dry run or a filter that is too wide", async () => {
    const { client } = cluster;
    const open = ["many/paused", "many/retrying", "many/waiting"];
    expect((await client.changeRuns("terminate", { type: "many" }, { dryRun: true })).Changed).toEqual(open);
    for (const filter of [
      {},
      { labels: { own: "1" } },
      { type: "" },
      { type: "many", status: undefined },
      { type: "many", lables: {} },
    ])
      expect(await codeOf(client.changeRuns("terminate", filter as never))).toBe("bad_request");
    expect((await client.changeRuns("retry", { type: "many" }, { from: "none" })).Refused).toMatchObject([
      { ID: "many/failed" },
    ]);
    expect((await client.changeRuns("cancel", { prefix: "many/", status: "retrying" })).Changed).toEqual([
      "many/retrying",
    ]);
    await pass(1);
    expect((await client.changeRuns("terminate", { type: "many" })).Changed).toEqual(["many/paused", "many/waiting"]);
  });
});
