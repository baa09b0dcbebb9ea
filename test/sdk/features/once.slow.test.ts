/** What must happen once happens once: steps across a release of their run, retries, and signals at the end of a run. */
import { beforeEach, describe, expect, test } from "vitest";
import { activity, Failure, implement, typed, workflow } from "../../../sdk/sdk.ts";
import type { RunContext, StepContext, StepOptions } from "../../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
let ran: string[] = [];
let isDown = true;
beforeEach(() => void ([ran, isDown] = [[], true]));

describe("a step that has begun", () => {
  const once = { retry: { attempts: 1 } };
  const hang = ({ attempt }: StepContext) => (ran.push(`attempt ${attempt}`) === 1 ? new Promise(() => {}) : "done");
  const task = activity<null, unknown>("bank", "pay", once);
  const activities = [implement(task, (_, a) => hang(a))];
  const kinds: [string, Code, string[], string][] = [
    ["at most once", (p) => p.step("pay", hang, once), ["attempt 1"], "worker_died"],
    ["an activity, at most once", (p) => p.call(task), ["attempt 1"], "worker_died"],
    ["with retries", (p) => p.step("pay", hang), ["attempt 1", "attempt 2"], "done"],
  ];
  const endOf = (id: string) => cluster.complete(cluster.client.run(id).result()).catch(({ code }: Failure) => code);

  async function begin(code: Code) {
    const main = workflow("main", { version: 1 }, code);
    const start = () => quietWorker({ workflows: [main], activities, grace: 0 });
    const first = start();
    const { id } = await cluster.client.start(main);
    await until(() => ran.length > 0);
    return { id, first, start };
  }

  test.for(kinds)("outlasts the grace of its worker: %s", async ([, code, attempts, end]) => {
    const { id, first, start } = await begin(code);
    const stopped = first.stop();
    cluster.time.step(cluster.time.now());
    await stopped;
    start();
    expect([await endOf(id), ran]).toEqual([end, attempts]);
  });

  test.for(kinds)("cannot be recorded when its worker stops: %s", async ([, code, attempts, end]) => {
    const { id, first, start } = await begin(code);
    cluster.onRequest = ({ method, worker }) => (method === "PATCH" && worker === first ? "drop" : undefined);
    const stopped = first.stop();
    cluster.time.step(cluster.time.now());
    await stopped;
    start();
    expect([await endOf(id), ran]).toEqual([end, attempts]);
  });

  const beside = (options: StepOptions, other: Code) => (p: RunContext) =>
    Promise.all([p.step("pay", hang, options), p.go(other)]).then(([paid]) => paid);

  test.for([
    [once, ["attempt 1"], "worker_died"],
    [{}, ["attempt 1", "attempt 2"], "done"],
  ] as const)("runs beside other work, with %j", async ([options, attempts, end]) => {
    const { id, first, start } = await begin(beside(options, (p) => p.recv("go").then(() => p.sleep("1s"))));
    first.kill();
    await cluster.client.send("go", 1, { wait: "1s" });
    start();
    expect([await endOf(id), ran], "a result came after the crash").toEqual([end, attempts]);

    ran = [];
    const bug: Code = (p) => p.step("other", () => 1).then(() => isDown && (null as unknown as [0])[0]);
    const buggy = workflow("buggy", { version: 1 }, beside(options, bug));
    quietWorker({ workflows: [buggy] });
    const started = await cluster.client.start(buggy);
    await cluster.advance("2m");
    isDown = false;
    await cluster.client.resumeState(started.id);
    expect([await endOf(started.id), ran], "a bug has paused the run").toEqual([end, attempts]);
  });
});

describe("a retry", () => {
  const step = (p: RunContext, name: string, error?: string) =>
    p.step(name, () => {
      ran.push(name);
      if (isDown && error !== undefined) throw new Failure(error);
      return 5;
    });
  /** The way on depends on a failure that is handled. */
  const pay = async (p: RunContext) => {
    if (await step(p, "coupon", "not found").catch(() => 0)) await step(p, "redeem");
    await step(p, "charge");
  };
  const wrap = (message: string, hasCause: boolean) => (cause: unknown) => {
    throw new Failure(message, hasCause ? { cause } : {});
  };
  const mail = (p: RunContext) => (error: unknown) => step(p, "mail").then(() => wrap("not found", true)(error));
  const child = workflow("child", { version: 1 }, (p, wait: string) => p.sleep(wait).then(() => step(p, "ship", "no")));
  const children = (id: string) => (p: RunContext) =>
    Promise.all([p.call(child, "1s", { id: "a" }), p.call(child, "2s", { id })]);

  test.for<[string, Code, string]>([
    [
      "a text that contains another",
      (p) => pay(p).then(() => step(p, "ship", "x").catch(wrap("not found", false))),
      "ship",
    ],
    ["an empty text", (p) => step(p, "a", "").catch(() => step(p, "b").then(() => step(p, "ship", "x"))), "ship"],
    ["a cause behind other steps", (p) => pay(p).then(() => step(p, "ship", "x").catch(mail(p))), "ship"],
    [
      "a cause in a loop",
      (p) => p.loop(0, (_, p) => pay(p).then(() => step(p, "ship", "x").then(() => p.done(), mail(p)))),
      "ship",
    ],
    [
      "several causes",
      (p) => Promise.any([step(p, "a", "x"), step(p, "b", "x")]).catch(wrap("all failed", true)),
      "a b",
    ],
    [
      "a failure that is handled after the cause",
      async (p) => {
        const ship = step(p, "ship", "x");
        void ship.catch(() => undefined);
        await p.sleep("1s");
        await pay(p);
        await ship;
      },
      "ship",
    ],
    [
      "a failure that is handled in a scope that goes on",
      (p) =>
        Promise.all([step(p, "ship", "x"), p.scope((p) => p.sleep("1s").then(() => pay(p)), { cancel: "ignore" })]),
      "ship",
    ],
    ["a child named x | y", children("x | y"), "ship ship"],
    ["a child named like a case", (p) => p.call(child, "1s", { id: "x | time" }), "ship"],
  ])("repeats only what has failed: %s", async ([, code, again]) => {
    const main = workflow("main", { version: 1 }, code);
    quietWorker({ workflows: [main, child] });
    const { id } = await cluster.client.start(main);
    await cluster.advance("1m");
    [isDown, ran] = [false, []];
    expect(await cluster.client.run(id).retry({ accept: ["mail"] })).toBe(true);
    await cluster.complete(cluster.client.run(id).result());
    expect(ran.join(" ")).toBe(again);
  });

  test.for([{}, { from: "end" }])("with %j repeats no failure that the code has caught", async (options) => {
    const main = workflow("main", { version: 1 }, (p) => pay(p).then(wrap("not found", false)));
    quietWorker({ workflows: [main] });
    const { id } = await cluster.client.start(main);
    await failureOf(cluster.client.run(id).result());
    [isDown, ran] = [false, []];
    expect(await cluster.client.run(id).retry(options)).toBe(true);
    expect([(await failureOf(cluster.client.run(id).result())).message, ran]).toEqual(["not found", []]);
  });
});

describe("a signal that comes as the run ends", () => {
  const session = (timer: "after" | "idle") =>
    workflow("session", { version: 1, signals: { edit: typed<string>() } }, async (p) => {
      for (;;) {
        const r = await p.select({ edit: p.inbox("edit"), quiet: p[timer]("5s") });
        if (r.tag === "quiet") return;
        await p.step("save", () => void ran.push(r.value));
      }
    });
  const inBranch = workflow("session", { version: 1, signals: { edit: typed() } }, async (p) => {
    void p.go((p) => p.inbox("edit"));
    await p.sleep("5s");
  });
  const deaf = workflow("session", { version: 1 }, (p) => p.sleep("5s"));
  const finding = "Its code has not dealt with 1 signal or value from edit.";

  test.for([
    ["with p.idle it is read", session("idle"), ["late"], []],
    ["with p.after it is a finding", session("after"), [], [finding]],
    ["also if a branch waits for it", inBranch, [], [finding]],
    ["also if the code has no inbox", deaf, [], [finding]],
  ] as const)("%s", async ([, definition, read, findings], { onTestFinished }) => {
    for (const moment of ["before the worker has the run", "before the end is stored"]) {
      const lines: string[] = [];
      const worker = quietWorker({ workflows: [definition], warn: (line) => lines.push(line) });
      onTestFinished(() => worker.kill());
      const { id } = await cluster.client.start(definition, null, { id: "1", ifEnded: "restart" });
      const tell = () => cluster.client.run(id).tell("edit", "late");
      ran = [];
      await cluster.advance("4s");
      if (moment === "before the end is stored") {
        cluster.onRequest = async ({ method, worker: from }) => {
          if (method !== "PATCH" || from === undefined) return undefined;
          cluster.onRequest = () => undefined;
          await tell();
        };
      } else {
        await cluster.client.pauseState(id);
        await cluster.advance("2s");
        await tell();
        await cluster.client.resumeState(id);
      }
      await cluster.advance("1m");
      await cluster.client.run(id).result();
      const found = (await cluster.client.listFindings()).Findings.map(({ Error }) => Error);
      expect([ran, found, lines], moment).toEqual([read, findings, []]);
      await cluster.client.recv(`${id}/~in/edit`).catch(() => undefined);
      await worker.stop();
    }
  });
});
