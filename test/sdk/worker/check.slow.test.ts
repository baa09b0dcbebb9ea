/** `check` names the runs that new code would break, and the code that no run needs. */
import { describe, expect, test } from "vitest";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { activity, check, debounce, encrypted, Failure, implement, object, workflow } from "../../../sdk/sdk.ts";
import type { CheckOptions, RunContext } from "../../../sdk/sdk.ts";
import { nextTurn } from "../../../src/testing/virtual-time.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

let attempts = 0;
let old: ReturnType<typeof quietWorker>;

/** `wait` is a signal, `+name` a step since version 2, and `name` a step. A run hangs or fails in the step that its key names. */
async function perform(p: RunContext, word: string): Promise<unknown> {
  if (word === "wait") return p.inbox("go");
  if (word === "throw") throw new TypeError(`no address in ${p.info.id}`);
  if (word.startsWith("+") && !p.since(2)) return undefined;
  return p.step(word.replace("+", ""), () => {
    attempts += 1;
    if (p.info.key === `fail-${word}`) throw new Failure("declined");
    if (p.info.key === `hang-${word}`) old.kill();
    return "x".repeat(1500);
  });
}

function order(version: number, words: string, migrate = version > 1) {
  return workflow("order", { version, migrate }, async (p) => {
    for (const word of words.split(" ")) await perform(p, word);
  });
}
const v1 = order(1, "reserve wait charge wait ship");
const v2 = order(2, "reserve wait +screen charge wait ship");
const unmarked = order(2, "reserve wait screen charge wait ship");

async function tell(key: string, count = 1): Promise<void> {
  for (let n = 0; n < count; n++) {
    await cluster.client.run(`order/${key}`).tell("go", null);
    await cluster.advance("2s");
  }
}

/** Starts runs of version 1, and gives each so many signals. */
async function begin(signals: Record<string, number>) {
  old = quietWorker({ workflows: [v1], lease: "1m" });
  for (const [id, count] of Object.entries(signals)) {
    await cluster.client.start(v1, null, { id });
    await cluster.advance("2s");
    await tell(id, count);
  }
  return old;
}

async function lines(workflows: CheckOptions["workflows"], options: Partial<CheckOptions> = {}): Promise<string[]> {
  const { findings } = await check({ client: cluster.client, workflows, ...options });
  return findings.map(({ verdict, message }) => `${verdict} ${message.replace(/check\.slow\.test\.ts:\d+/, "LINE")}`);
}
const misfit = 'the journal has "step charge", the code asks for "step screen" (LINE)';

test("unchanged code has no finding, and the check neither writes nor runs a step", async () => {
  await (await begin({ 1: 0, 2: 1, 3: 2, "fail-charge": 1 })).stop();
  await tell("1");
  await cluster.client.start("order", null);
  const [before, methods, progress] = [attempts, new Set<string>(), [] as object[]];
  cluster.onRequest = ({ method }) => void methods.add(method);
  const report = await check({ client: cluster.client, workflows: [v1], onProgress: (one) => progress.push(one) });
  expect(report).toEqual({ ok: true, findings: [], checked: { open: 3, completed: 1, failed: 1, skipped: 0 } });
  expect([attempts, [...methods], progress.at(-1)]).toEqual([before, ["GET"], { ...report.checked, total: 3 }]);
});

describe("BREAKS", () => {
  test.for([
    ["a mismatch", [unmarked], misfit],
    ["a dropped version", [order(2, "reserve", false)], "the code has no version 1 of order. Keep that version"],
    ["a lower version", [order(0, "reserve", true)], "roll back under a higher one"],
    ["a dropped workflow", [], "the code has no workflow order"],
    ["a removed wait", [order(2, "reserve wait charge")], 'the code would end at once, without "recv order/1/~in/go"'],
    ["a bug", [order(1, "reserve throw")], "TypeError: no address in order/1 (LINE)"],
  ] as const)("%s is one finding for all its runs", async ([, workflows, text]) => {
    await begin({ 1: 1, 2: 1 });
    const report = await check({ client: cluster.client, workflows });
    expect(report).toMatchObject({
      ok: false,
      findings: [{ verdict: "breaks", count: 2, runs: ["order/1", "order/2"] }],
    });
    expect((await lines(workflows))[0]).toContain(text);
  });

  test.for([
    ["its lease", { "hang-charge": 1 }],
    ["an earlier run", { 1: 2, "hang-charge": 1 }],
  ] as const)("a new step before a running one, which %s names", async ([, runs]) => {
    await begin(runs);
    for (const code of [unmarked, order(1, "reserve wait screen charge wait ship")])
      expect(await lines([code])).toEqual([`breaks 1 run, order/hang-charge: ${misfit}`]);
    expect(await lines([v2])).toEqual(["keep p.since(2) in order: 1 open run needs the old way"]);
    await cluster.advance("2m");
    expect(await cluster.client.run("order/hang-charge").get()).toMatchObject({ Status: "pending" });
    expect(await lines([unmarked])).toEqual([`breaks 1 run, order/hang-charge: ${misfit}`]);
  });

  test("a completed run shows where an open one can get", async () => {
    await begin({ 1: 0, 2: 2 });
    expect(await lines([unmarked])).toEqual([
      `breaks open runs that take the way of 1 completed run, order/2: ${misfit}`,
    ]);
    expect((await lines([order(2, "reserve wait charge wait")]))[0]).toContain('end at once, without "step ship"');
    expect(await lines([unmarked], { samples: 0 })).toEqual([]);
  });

  test("a run that cannot be decoded, and then nothing can go", async () => {
    const codec = encrypted(new Uint8Array(16));
    quietWorker({ workflows: [v1], codec });
    await cluster.newClient({ codec }).start(v1, null, { id: "1" });
    await cluster.newClient({ codec }).run("order/1").tell("go", null);
    await cluster.untilQuiescent();
    expect(await lines([v1, v2])).toEqual([expect.stringContaining("breaks 1 run, order/1: it cannot be decoded")]);
    expect(await lines([unmarked], { codec })).toEqual([`breaks 1 run, order/1: ${misfit}`]);
  });
});

test("virtual time waits for the codec of a check", async () => {
  const real = encrypted(new Uint8Array(16));
  const decode = async (bytes: Uint8Array) => {
    for (let turn = 0; turn < 1000; turn++) await nextTurn();
    return real.decode(bytes);
  };
  quietWorker({ workflows: [v1], codec: real });
  await cluster.newClient({ codec: real }).start(v1, null, { timeout: "1h" });
  await cluster.untilQuiescent();
  const beganMs = cluster.time.now();
  await cluster.complete(check({ client: cluster.client, workflows: [v1], codec: { ...real, decode } }));
  expect(cluster.time.now()).toBe(beganMs);
});

test("a failed run and an unrecorded first step are warnings", async () => {
  await begin({ "fail-charge": 1, "hang-reserve": 0 });
  expect(await lines([unmarked])).toEqual([
    expect.stringContaining("warn 1 run, order/hang-reserve: its running step is not recorded yet"),
    `warn a retry of 1 failed run, order/fail-charge: ${misfit}`,
  ]);
});

test("a call stays while a run needs it or can come to need it, and deleting it then breaks no run", async () => {
  await (await begin({ 1: 1, 2: 0 })).stop();
  expect(await lines([v2])).toEqual(["keep p.since(2) in order: 1 open run needs the old way"]);
  const worker = quietWorker({ workflows: [v2] });
  await tell("1");
  expect(await lines([v2])).toEqual(["keep p.since(2) in order: 1 open run of version 1 can still take the old way"]);
  expect(await lines([v1, v2])).toContain("keep version 1 of order: 1 open run needs it");
  await tell("2");
  expect(await lines([v1, v2])).toEqual([
    "remove p.since(2) in order: no open run needs the old way",
    "remove version 1 of order: no open run has it",
  ]);
  expect(await lines([unmarked])).toEqual([]);
  await worker.stop();
  quietWorker({ workflows: [unmarked] });
  await tell("2");
  expect(await cluster.client.run("order/2").get()).toMatchObject({ Status: "completed" });
});

test.for(["failed", "cancelled"])("a %s run that owes a compensation keeps its code", async (status) => {
  const owing = (version: number) =>
    workflow("order", { version, migrate: version > 1 }, async (p) => {
      if (version > 1) await perform(p, "+screen");
      p.defer(() => perform(p, "refund"));
      await perform(p, "charge");
      await perform(p, "wait");
      throw new Failure("no");
    });
  const [first, second] = [owing(1), owing(2)];
  quietWorker({ workflows: [first] });
  const { id } = await cluster.client.start(first, null, { id: "fail-refund" });
  await cluster.advance("2s");
  await (status === "failed" ? tell("fail-refund") : cluster.client.run(id).cancel());
  await cluster.advance("2s");
  const why = "it is needed for the failed compensations of 1 run";
  expect(await lines([second])).toEqual([`keep p.since(2) in order: ${why}`]);
  expect(await lines([first, second])).toContain(`keep version 1 of order: ${why}`);
});

test("a call that no run reaches is found, and the workers of its version are named", async () => {
  await begin({});
  await cluster.advance("1s");
  const next = workflow("order", { version: 2, migrate: true }, (p) => p.sleep(p.since(2) ? "1h" : "2h"));
  expect(await lines([next])).toEqual([expect.stringMatching(/^remove p.since\(2\).*stop the workers of version 1/)]);
});

test("schedules and windows need the version that they start", async () => {
  const edits = debounce("edits", v1, { quiet: "1h" });
  quietWorker({ workflows: [edits, ...scheduler.workflows] });
  await schedules(cluster.client).set("nightly", v1, null, { every: "1 day" });
  await edits.add(cluster.client, "7", null);
  await cluster.advance("2s");
  const next = order(2, "ship", false);
  expect(await lines([edits, v1, next, scheduler])).toEqual(["keep version 1 of order: edits/7 starts runs with it"]);
  expect(await lines([edits, next])).toEqual([
    expect.stringContaining("breaks 2 runs, such as edits/7: it will start"),
  ]);
  expect(await lines([next], { types: ["order"] })).toEqual([expect.stringContaining("slct.schedule/nightly")]);
});

test("objects, tasks, queued runs, raw states and the runs of others pass", async () => {
  const { client } = cluster;
  const cart = (version: number) => object("cart", { version }, { initial: () => 0, handlers: { add: () => 1 } });
  const single = workflow("single", { version: 1, concurrency: 1 }, (p) => p.sleep("1h"));
  quietWorker({ workflows: [...cart(1).workflows, single] });
  await (await client.start(cart(1).of("7").add, undefined as never)).result();
  for (const workflow of [single, single, v1]) await client.start(workflow, null);
  await client.start(activity<null, null>("mail", "send"), null);
  await client.putState("raw/1", { Data: 1, Selects: [{ ID: "a", Cases: [{ Op: 1, Chan: "x" }] }] });
  await cluster.advance("2s");
  expect(await lines([cart(2), single], { ignore: ["order"] })).toEqual([]);
  const other = implement(activity<null, null>("mail", "print"), () => null);
  expect(await lines([other], { types: ["mail"] })).toEqual([expect.stringMatching(/^warn 1 run, mail.*send/)]);
  await expect(lines([v1], { types: ["ordr"] })).rejects.toThrow("has the workflow ordr");
});

test("a field that the stored loop state lacks is a warning", async () => {
  const plan = (first: object) =>
    workflow("plan", { version: 1 }, (p) => p.loop(first, async (state, p) => p.sleep("1 day").then(() => state)));
  quietWorker({ workflows: [plan({ price: 5, coupon: null })] });
  await cluster.client.start(plan({}), null, { id: "1" });
  await cluster.advance("1h");
  expect(await lines([plan({ price: 7, note: undefined })])).toEqual([]);
  expect(await lines([plan({ cents: 500, coupon: null })])).toEqual([
    expect.stringMatching(
      /^warn 1 run, plan\/1: the code starts a loop with "cents", which the stored loop state lacks/,
    ),
  ]);
});

describe("a rollback", () => {
  const added = workflow("order", { version: 2, migrate: true }, async (p: RunContext) => {
    if (p.since(2)) await p.step("screen", () => 1);
    await p.inbox("go");
    await p.inbox("go");
  });
  const removed = workflow("order", { version: 3, migrate: true }, async (p: RunContext) => {
    if (p.since(2) && !p.since(3)) await p.step("screen", () => 1);
    await p.inbox("go");
    await p.inbox("go");
  });

  test.for([
    ["remove", order(1, "wait wait")],
    ["keep", added],
  ] as const)("has the verdict %s for both marks", async ([verdict, first]) => {
    quietWorker({ workflows: [first] });
    await cluster.client.start(first, null, { id: "1" });
    await cluster.advance("2s");
    const found = (await lines([removed])).map((line) => line.split(" in ")[0]);
    expect(found).toEqual([`${verdict} p.since(2)`, `${verdict} p.since(3)`]);
  });

  test("to older code is warned of the limits that stay", async () => {
    const limited = (version: number, concurrency: number) => workflow("order", { version, concurrency }, v1.run);
    quietWorker({ workflows: [limited(1, 5), limited(2, 1)] });
    await cluster.advance("2s");
    expect(await lines([limited(1, 5)])).toEqual([expect.stringMatching(/^warn .* slct definition rm order 2$/)]);
    expect(await lines([limited(3, 5)])).toEqual([]);
  });
});
