/** What a run shows of itself, while it goes on and after its end. */
import { expect, test } from "vitest";
import { activity, encrypted, Failure, implement, object, typed, workflow, type RunContext } from "../../sdk/sdk.ts";
import type * as sdk from "../../sdk/sdk.ts";
import type { RecordOut, TimelineOut } from "../../sdk/client.ts";
import { checkTranscript } from "../datadriven.ts";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";
import { pass, recordsOf, startWorker, timelineText, work } from "./fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
const scan = activity<string, string>("ocr", "scan");
const activities = [implement(scan, (page) => work(20, `text of ${page}`))];
const child = workflow("child", { version: 1 }, (p, to: string) => p.run(to).tell("note", "from the child"));
const busy = ({ attempt }: sdk.StepContext) => work(10).then(() => Promise.reject(new Error(`busy ${attempt}`)));
const everySecond = { first: "1s", factor: 1, max: "1s" } as const;

interface Story {
  readonly code: Code;
  /** What happens to `main/1` after its start. Each `show` adds its timeline to the transcript. */
  readonly act?: (show: () => Promise<void>, id: string) => Promise<unknown>;
}

const stories: Record<string, Story> = {
  "steps, a sleep, a call and a child": {
    async code(p) {
      await Promise.all([p.step("slow", () => work(50, "x".repeat(2000))), p.step("quick", () => work(10, 1))]);
      await p.sleep("1s");
      p.spawn(child, p.info.id, { id: "1" });
      return [await p.call(scan, "page 1"), await p.inbox("note")];
    },
  },
  "a step that runs, is retried, and fails": {
    code: (p) => p.step("charge", busy, { retry: { attempts: 7, ...everySecond } }),
    async act(show) {
      await pass(5).then(show);
      await pass(1500).then(show);
    },
  },
  "a message wins against a timer, and another stays unread": {
    code: (p) => p.select({ said: p.inbox("approve"), late: p.after("1h") }).then(({ tag }) => tag),
    async act(show, id) {
      await cluster.client.run(id).tell("other", "y".repeat(2000));
      await pass(60_000).then(show);
      await cluster.client.run(id).tell("approve", { yes: true });
    },
  },
  "a timer wins, and a plain channel has a sender": {
    async code(p) {
      await p.select({ said: p.inbox("approve"), late: p.after("1s") });
      return p.recv("jobs");
    },
    async act() {
      await cluster.client.putState("giver", { Selects: [{ ID: "s", Cases: [{ Op: 2, Chan: "jobs", Data: 7 }] }] });
    },
  },
  "a loop keeps its last records and totals": {
    code: (p) =>
      p.loop(0, async (n, p) => {
        await p.step("poll", () => work(10, "a value"));
        return n < 24 ? n + 1 : p.done(await p.inbox("stop"));
      }),
    async act(show, id) {
      await pass(1000).then(show);
      await cluster.client.run(id).terminate("enough");
    },
  },
  "a cancellation interrupts a wait, and the run undoes its work": {
    async code(p) {
      p.defer(() => p.step("release", () => work(10)));
      await p.sleep("1h");
    },
    act: (_, id) => pass(500).then(() => cluster.client.run(id).cancel("no longer needed")),
  },
  "a retry keeps the failure that it has removed": {
    code: (p) =>
      Promise.all([
        p.sleep("1s"),
        p.step("charge", () => (cluster.time.now() % 1000 < 100 ? Promise.reject(new Failure("declined")) : "paid")),
      ]),
    act: (_, id) => pass(500).then(() => cluster.client.run(id).retry()),
  },
};

const shown = new Map<string, string>();

test.for(Object.entries(stories))("%s", async ([name, { code, act }]) => {
  const main = workflow("main", { version: 1 }, code);
  const startMs = cluster.time.now();
  const texts: string[] = [];
  const show = async () => void texts.push(timelineText(await cluster.client.getTimeline("main/1"), startMs));
  const { id } = await cluster.client.start(main, null, { id: "1" });
  await cluster.advance(3);
  startWorker({ workflows: [main, child], activities, name: "w1" });
  await act?.(show, id);
  await cluster.complete(cluster.client.run(id).get({ until: "ended", wait: "1h" }));
  await show();
  shown.set(name, texts.join("\n--\n"));
});

test("their timelines are those of timelines.txt", () => {
  checkTranscript(import.meta.dirname, "timelines.txt", (name) => shown.get(name) ?? "no such story");
});

test("the timeline costs no request, and without it a run keeps only its result", async () => {
  const counts: number[] = [];
  for (const keep of ["timeline", "result"] as const) {
    const code = stories["steps, a sleep, a call and a child"]?.code as Code;
    const main = workflow(keep, { version: 1, keep }, code);
    const worker = startWorker({ workflows: [main, child], activities });
    let writes = 0;
    cluster.onRequest = ({ method }) => void (writes += Number(method !== "GET"));
    const started = await cluster.client.start(main, null);
    await cluster.complete(started.result());
    counts.push(writes);
    const { Records, Missing } = await cluster.client.getTimeline(started);
    if (keep === "result") expect([Records.map(({ Kind }) => Kind), Missing]).toEqual([["start", "end"], ["steps"]]);
    await cluster.complete(worker.stop());
    await cluster.client.deleteState("child/1", { force: true });
  }
  expect(counts[0]).toBe(counts[1]);
});

test("pages from either end have each record once, also if values are large", async () => {
  const long = workflow("long", { version: 1 }, async (p) => {
    for (let n = 1; n <= 12; n++) await p.step(`step ${n}`, () => "x".repeat(n % 2 ? 400_000 : 1));
  });
  startWorker({ workflows: [long] });
  const started = await cluster.client.start(long, null);
  await started.result();
  const all = ["start", ...Array.from({ length: 12 }, (_, n) => `${n + 1}`), "end"];
  for (const options of [{}, { order: "newest" }, { order: "newest", limit: 5 }] as const) {
    const pages: string[][] = [];
    for (let cursor: string | null = ""; cursor !== null;) {
      const page: TimelineOut = await cluster.client.getTimeline(started, { ...options, cursor });
      pages.push(page.Records.map(({ Op }) => Op));
      cursor = page.Cursor;
    }
    expect(pages.length).toBeGreaterThan(1);
    expect(("order" in options ? pages.reverse() : pages).flat()).toEqual(all);
  }
  const { Records } = await cluster.client.getTimeline(started, { values: "full", limit: 2 });
  expect(Records[1]?.Output).toHaveLength(400_000);
});

test.for([10, 100_000])("calls are the same records in pages of any size, after a result of %i", async (length) => {
  let isDown = true;
  const nap = workflow("nap", { version: 1 }, (p, ms: number) => p.sleep(ms));
  const main = workflow("main", { version: 1 }, async (p) => {
    await p.step("pad", () => "x".repeat(length));
    const [late] = [p.spawn(nap, 1), p.spawn(nap, 1)];
    await Promise.all([p.call(nap, 30), p.call(scan, "page"), p.call(nap, 10)]);
    await Promise.all([p.sleep(50), p.step("bank", () => (isDown ? Promise.reject(new Failure("down")) : 1))]);
    await late.result;
    await Promise.all([p.call(nap, 3_600_000), p.step("a", () => 1).then(() => p.step("b", () => 2))]);
  });
  startWorker({ workflows: [main, nap], activities });
  const { id } = await cluster.client.start(main, null);
  await cluster.complete(cluster.client.run(id).get({ until: "ended", wait: "1h" }));
  isDown = false;
  await cluster.client.run(id).retry();
  const read = async (options: { limit?: number; order?: "newest" }) => {
    const records: RecordOut[] = [];
    for (let cursor: string | null = ""; cursor !== null;) {
      const page: TimelineOut = await cluster.client.getTimeline(id, { ...options, cursor });
      records.push(...page.Records);
      cursor = page.Cursor;
    }
    return records.sort((one, other) => one.Op.localeCompare(other.Op));
  };
  for (const time of ["1m", "1h"] as const) {
    await cluster.advance(time);
    const whole = await read({});
    expect(whole.flatMap(({ Kind, Child }) => (Child ? Kind : [])).sort()).toEqual([
      ...Array<string>(5).fill("call"),
      "spawn",
    ]);
    for (const options of [{ limit: 1 }, { limit: 3 }, { limit: 2, order: "newest" }] as const)
      expect(await read(options)).toEqual(whole);
  }
});

test("the checkpoints of a busy loop stay small", async () => {
  const main = workflow("main", { version: 1 }, (p) =>
    p.loop(0, async (n, p) => (await p.step("poll", () => work(10)), n < 40 ? n + 1 : p.done())),
  );
  const lengths: number[] = [];
  cluster.onRequest = ({ body = "" }) => void (body.includes('"Hold"') && lengths.push(body.length));
  startWorker({ workflows: [main] });
  const started = await cluster.client.start(main, null);
  await cluster.complete(started.result());
  expect(Math.max(...lengths.slice(20))).toBeLessThan(700);
  expect((await recordsOf(started.id)).filter(({ Past }) => Past)).toHaveLength(20);
});

test("an attempt whose worker died is listed, and a message to an object is a run", async () => {
  const counter = object("counter", { version: 1 }, { initial: () => 0, handlers: { add: (o) => (o.state += 1) } });
  const main = workflow("main", { version: 1 }, async (p) => {
    await p.call(counter.of("a").add, null, { id: "m" });
    await p.step("first", () => 1);
    await p.step("second", ({ attempt }) => (attempt === 1 ? new Promise(() => first.kill()) : 2));
  });
  const workflows = [main, ...counter.workflows];
  const first = startWorker({ workflows, name: "w1" });
  const started = await cluster.client.start(main, null, { id: "1" });
  await pass(100);
  startWorker({ workflows, name: "w2" });
  await cluster.complete(started.result());
  const [, call, , second] = await recordsOf("main/1");
  expect(second).toMatchObject({
    Attempt: 2,
    Worker: "w2",
    Attempts: [{ Worker: "w1", Error: { Code: "worker_died" } }],
  });
  expect(second?.Attempts?.[0]).not.toHaveProperty("EndedAt");
  expect(await cluster.client.run(call?.Child ?? "").get()).toMatchObject({ Parent: "main/1", Output: 1 });
  expect(await cluster.client.getTimeline(call?.Child ?? "")).not.toHaveProperty("Missing");
});

test("a value that is sent to the channel of an inbox is the message", async () => {
  const main = workflow("main", { version: 1, signals: { a: typed() } }, async (p) => [
    await p.inbox("a"),
    await p.inbox("a"),
  ]);
  startWorker({ workflows: [main] });
  const started = await cluster.client.start(main, null, { id: "1" });
  for (const value of [{ yes: true }, 5]) await cluster.client.send("main/1/~in/a", value, { wait: "1s" });
  expect(await started.result()).toEqual([{ yes: true }, 5]);
});

test("with a codec a node shows the waits, and a client with that codec everything", async () => {
  const codec = encrypted(new Uint8Array(32));
  const main = workflow("main", { version: 1, signals: { go: typed() } }, async (p, card: string) => [
    await p.step("secret", () => card),
    await p.inbox("go"),
  ]);
  cluster.worker({ workflows: [main], codec });
  const client = cluster.newClient({ codec });
  await client.start(main, "4111", { id: "1" });
  await cluster.untilQuiescent();
  const seen = await cluster.client.run("main/1").get();
  expect(seen).toMatchObject({ Status: "waiting", Codec: codec.name, Now: [{ Kind: "message", Name: "go" }] });
  expect(JSON.stringify([seen, await cluster.client.getState("main/1")])).not.toMatch(/4111"|secret/);
  await expect(cluster.client.getTimeline("main/1")).rejects.toMatchObject({ code: "encoded" });
  await cluster.client.run((await client.start(main, "", { id: "2" })).id).cancel();
  await cluster.untilQuiescent();
  expect((await cluster.client.listRuns({ status: "cancelled" })).Runs).toMatchObject([{ ID: "main/2" }]);
  await cluster.client.run("main/1").terminate();
  expect(await client.run("main/1").get()).toMatchObject({ Status: "terminated", Input: "4111" });
  expect(await recordsOf("main/1", client)).toContainEqual(expect.objectContaining({ Name: "secret", Output: "4111" }));
});

test("a run that is started by its name has no version, until its first worker chooses one", async () => {
  const seed = "0123456789abcdef0123456789abcdef";
  const Data = { slct: 12, process: ["main"], version: "", seed, input: 30, raw: "outside", turn: 0, journal: [] };
  const run = await cluster.newClient({ newSeed: () => seed }).start("main", 30, { id: "1" });
  expect((await cluster.client.getState(run.id)).Data).toEqual({
    ...Data,
    seed: expect.stringMatching(`^${seed}[\\da-f]{32}$`) as string,
    defaults: ["timeout", "priority"],
  });
  startWorker({ workflows: [workflow("main", { version: 7, signals: { go: typed<null>() } }, (p) => p.inbox("go"))] });
  expect(await cluster.complete(run.get({ until: "waiting", wait: "1h" }))).toMatchObject({ CodeVersion: "7" });
});
