/**
 * Each command that `slct run why` can suggest: a shell executes it, and it has the promised effect.
 */
import { on } from "node:events";
import { describe, expect, test } from "vitest";
import { explain } from "../../../runs/views/explanation.ts";
import type { WhyOut } from "../../../protocol/http/inspection.ts";
import type { RunOut } from "../../../protocol/http/runs.ts";
import { createClient, type DefinitionRef } from "../../../sdk/client.ts";
import { activity, Failure, implement, object, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { actionText } from "../../../src/cli/why/advice.ts";
import { readFacts } from "../../../src/cli/why/facts.ts";
import { suggester } from "../../../src/cli/output/suggestions.ts";
import { waitFor } from "../harness.ts";
import { has, isWaiting, printed, useStage } from "./stage.ts";

const { api, client, deploy, shell, slct, spawn, until } = useStage(["--attempts-max=2"]);

/** Checks the words before the command, and gives the command. */
async function advice(id: string, words = ""): Promise<string> {
  const text = actionText(explain(await readFacts(client(), id)).actions[0], suggester());
  expect(text.slice(0, text.indexOf("slct "))).toBe(words);
  return text.slice(words.length).replace("VALUE", "7");
}
const follow = async (id: string, words = "") => printed(shell(await advice(id, words)));
const untilWhy = (id: string, isSo: (why: WhyOut) => unknown) =>
  waitFor(id, async () =>
    Boolean(
      await client()
        .why(id)
        .then(isSo, () => false),
    ),
  );

/** Deploys a workflow, and starts its run `NAME/1`. */
async function begin(name: string, code: (p: RunContext) => PromiseLike<unknown>) {
  const definition = workflow(name, { version: 1 }, async (p) => code(p));
  const running = deploy({ workflows: [definition] });
  await client().start(definition, null, { id: "1" });
  return running;
}

describe.concurrent("a run with a problem", () => {
  test("retrying: its attempts, or the others", async () => {
    const refuse = () => Promise.reject(new Error("bank is busy"));
    await begin("pay", (p) => p.step("charge", refuse, { retry: { first: "1h", max: "1h" } }));
    await until("pay/1", has("retrying"));
    expect(await follow("pay/1")).toMatch(/attempt 1 failed .*: bank is busy/);
    await client().start("pay", null, { id: "2" });
    await until("pay/2", has("retrying"));
    expect(await follow("pay/1")).toMatch(/^ID .*\npay\/2 waiting .*bank is busy\npay\/1 waiting .*\n$/);
  });

  test("no worker: the list of workers shows the new one", async () => {
    await client().start("idle", null, { id: "1" });
    await until("idle/1", has("no_worker"));
    const command = await advice("idle/1", "start a worker for idle, then look for it with ");
    await begin("idle", async () => {});
    await client().run("idle/1").result();
    expect(await printed(shell(command))).toContain(" idle 1\n");
  });

  test("no version, no activity: terminate ends it", async () => {
    const activities = [implement(activity("ocr", "scan"), () => {})];
    deploy({ workflows: [workflow("report", { version: 1 }, async () => {})], activities });
    await client().start(
      workflow("report", { version: 7 }, async () => {}),
      null,
      { id: "1" },
    );
    await client().start(activity("ocr", "print"), null, { id: "1" });
    for (const id of ["report/1", "ocr/1"]) await until(id, has("no_version"));
    expect(await advice("ocr/1", "deploy the activity print, or ")).toBe("slct run terminate ocr/1");
    await follow("report/1", "deploy version 7, or ");
    expect(await client().run("report/1").get()).toMatchObject({ Status: "terminated" });
  });

  const good = (p: RunContext) => p.step("pack", () => 1).then(() => p.inbox("go"));
  test.for([
    ["code_changed", "deploy the code that this run began with, then ", (p: RunContext) => p.step("wrap", () => 1)],
    [
      "bug",
      "correct the code and deploy it, then ",
      (p: RunContext) => good(p).then(() => [].reduce(() => 0 as never)),
    ],
    [
      "too_large",
      "deploy code that stores less, or raise the limit, then ",
      (p: RunContext) => good(p).then(() => "x".repeat(5_000_000)),
    ],
  ] as const)("%s: resume continues it after the deployment", async ([code, words, bad]) => {
    const id = `${code}/1`;
    const first = await begin(code, good);
    await until(id, isWaiting);
    await first.stop();
    const second = await begin(code, bad);
    await client().run(id).tell("go", "shipped");
    await until(id, has(code));
    await second.stop();
    await begin(code, good);
    await follow(id, words);
    expect(await client().run(id).result()).toBe("shipped");
  });

  test("a resume sets aside the steps that --accept names, and its dry run lists them", async () => {
    const first = await begin("renamed", good);
    await until("renamed/1", isWaiting);
    await first.stop();
    await begin("renamed", (p) => p.step("wrap", () => 1).then(() => p.inbox("go")));
    await client().run("renamed/1").tell("go", "shipped");
    await until("renamed/1", has("code_changed"));
    expect(await printed(slct("run resume renamed/1 --dry-run"))).toContain('would set aside "pack"');
    expect(await printed(slct("run resume renamed/1 --dry-run --force"))).toMatch(/never used again:\n.* step pack/);
    expect(await slct("run resume renamed/1 --accept mail")).toMatchObject({
      err: expect.stringContaining("pack") as string,
    });
    expect(await client().run("renamed/1").get()).toMatchObject({ Status: "paused" });
    expect(await slct("run resume renamed/1 --accept mail --accept pack")).toMatchObject({ code: 0 });
    expect(await client().run("renamed/1").result()).toBe("shipped");
  });

  test("owed: retry finishes the compensation", async () => {
    let isDown = true;
    await begin("trip", async (p) => {
      await p.step("book", () => 1);
      p.defer(() => p.step("refund", () => (isDown ? Promise.reject(new Failure("bank is down")) : null)));
      throw new Failure("no hotel");
    });
    await until("trip/1", has("owed"));
    isDown = false;
    await follow("trip/1", "remove the cause of that failure, then ");
    await until("trip/1", ({ Status, Problem }) => Status === "failed" && Problem === undefined);
  });

  test("out of attempts: resume delivers it again", async () => {
    await client().start("crash", null, { id: "1" });
    await waitFor("the pause", async () => {
      await client().poll({ prefix: "crash/", lease: "1s" });
      return (await client().run("crash/1").get()).Status === "paused";
    });
    await begin("crash", () => Promise.resolve("survived"));
    await follow("crash/1", "remove what makes the attempts fail, then ");
    expect(await client().run("crash/1").result()).toBe("survived");
  });
});

describe.concurrent("a run that waits gets the value", () => {
  test.for([
    ["inbox", (p: RunContext) => p.inbox("it's -ok?")],
    ["long-inbox", (p: RunContext) => p.inbox("a/".repeat(40))],
    ["promise", (p: RunContext) => p.promise()],
    ["channel", (p: RunContext) => p.recv("-$HOME 'x'")],
  ] as const)("%s", async ([name, code]) => {
    await begin(name, code);
    await until(`${name}/1`, isWaiting);
    await follow(`${name}/1`);
    expect(await client().run(`${name}/1`).result()).toBe(7);
  });

  test("in the namespace that the command was given", async () => {
    const claim = workflow("claim", { version: 1 }, async (p: RunContext) => p.inbox("approve"));
    const shop = createClient({ endpoints: api(), namespace: "shop" });
    deploy({ workflows: [claim], namespace: "shop" });
    await shop.start(claim, null, { id: "1" });
    await until("shop:claim/1", isWaiting);
    const next = /^Next: (.*)$/m.exec((await slct("run why claim/1 --namespace shop")).out)?.[1];
    expect(await advice("shop:claim/1")).toBe("slct run tell shop:claim/1 approve 7");
    await printed(shell(next?.replace("VALUE", "7") ?? ""));
    expect(await shop.run("claim/1").result()).toBe(7);
  });
});

describe.concurrent("a run that waits for something else", () => {
  test("a receiver: recv takes its value", async () => {
    await begin("sender", (p) => p.send("audit", 3));
    await until("sender/1", isWaiting);
    expect(await follow("sender/1")).toBe("3\n");
  });

  test("a timer: its timeline shows it. A run: why goes on there. A run that does not exist: cancel", async () => {
    await begin("nap", (p) => p.sleep("3 days"));
    await begin("guard", (p) => p.run("nap/1").result());
    await begin("widow", (p) => p.run("nobody/1").result());
    for (const id of ["nap/1", "guard/1", "widow/1"]) await until(id, isWaiting);
    expect(await follow("nap/1")).toContain("1 sleep waiting T until ");
    expect(await follow("guard/1")).toMatch(/^nap\/1: waiting for T\nWaits for a timer/);
    await follow("widow/1", "start the run nobody/1, or ");
    await until("widow/1", ({ Status }) => Status === "cancelled");
  });

  test("a limit: set lets the run start, also with a key and in a namespace", async () => {
    const concurrency = { limit: 1, key: (tenant: string) => tenant };
    const job = workflow<string, unknown>("job", { version: 1, concurrency }, async (p: RunContext) => p.inbox("go"));
    const hasStarted = ({ Now }: RunOut) => Now.some(({ Kind }) => Kind === "message");
    const mill = createClient({ endpoints: api(), namespace: "mill" });
    deploy({ workflows: [job], namespace: "mill" });
    await mill.start(job, "o'neil/sons", { id: "1" });
    await until("mill:job/1", hasStarted);
    await mill.start(job, "o'neil/sons", { id: "2" });
    await until("mill:job/2", ({ Limit }) => Limit?.Holders);
    expect(await printed(slct("run why job/2 --namespace mill"))).toMatch(
      /^job\/2: waiting for T\nWaits for the concurrency limit job, key \S+: 1 of 1 in use; place 1 of 1.\n held by job\/1 \(waiting\)\nNext/,
    );
    await follow("mill:job/2", "wait, or change the limit with ");
    await until("mill:job/2", hasStarted);
  });

  test("slct limit sets, lifts and resets, and refuses what is no limit", async () => {
    const send = implement(activity("mail", "send", { concurrency: 2, rate: "3/s" }), () => {});
    deploy({ activities: [send], namespace: "post" });
    const limit = (words: string) => slct(`limit ${words} --namespace post`);
    const post = createClient({ endpoints: api(), namespace: "post" });
    await post.run((await post.start(activity("mail", "send"), null)).id).result();
    const values = async () => (await post.listLimits()).map(({ Value }) => Value);
    expect(await printed(limit("set mail:send 100/15m"))).toBe(
      "NAME KIND FOR VALUE DECLARED\nmail:send rate all 100/15m 3/s\n",
    );
    const wrong = ["set mail:send", "set mail:send 5 --rate 1/s", "set mail:send 1.5", "reset mail:sent"];
    expect((await Promise.all(wrong.map(limit))).map(({ code }) => code)).toEqual([64, 64, 65, 66]);
    expect(await values()).toEqual(["2", "100/15m"]);
    await printed(limit("set mail:send none"));
    expect(await values()).toEqual(["none", "none"]);
    await printed(limit("reset mail:send"));
    expect(await printed(limit("ls"))).toMatch(/\nmail:send concurrency all 2 2\nmail:send rate all 3\/s 3\/s\n$/);
    await post.putLimit("db", 5);
    await printed(limit("set db 0"));
    await printed(limit("reset mail:send --hold"));
    expect(await printed(limit("ls"))).toMatch(/\ndb concurrency takes 0 ?\n/);
  });

  test("a deadlock of objects: cancel ends it", async () => {
    const readOf = (key: string): DefinitionRef<null, number> => account.of(key).read;
    const handlers = {
      read: () => 0,
      compare: (o: RunContext, other: string): Promise<number> => o.recv("go").then(() => o.call(readOf(other), null)),
    };
    const account = object("account", { version: 1 }, { initial: () => 0, handlers });
    deploy({ workflows: account.workflows });
    await client().start(account.of("a").compare, "b");
    const other = await client().start(account.of("b").compare, "a");
    await untilWhy("account/a", ({ Waits }) => Waits.some(({ Of }) => Of === 2));
    for (const n of [1, 2]) await client().send("go", n);
    await untilWhy("account/a", ({ Circle: Deadlock }) => Deadlock);
    await follow("account/a");
    expect(await client().run(other.id).result()).toBe(0);
  });

  test("a deadlock of channels: send ends it", async () => {
    await begin("ping", (p) => p.recv("pong/1/ball"));
    await begin("pong", (p) => p.recv("ping/1/ball"));
    await untilWhy("ping/1", ({ Circle: Deadlock }) => Deadlock);
    await follow("ping/1");
    expect(await client().run("ping/1").result()).toBe(7);
  });
});

test.concurrent("a run that has ended: the dry run of its retry, or its timeline", async () => {
  await begin("broke", (p) => p.step("pay", () => Promise.reject(new Failure("no money"))));
  await begin("fine", () => Promise.resolve("thanks"));
  for (const id of ["broke/1", "fine/1"]) await until(id, ({ EndedAt }) => EndedAt);
  expect(await follow("broke/1")).toContain("broke/1 1 step pay failed same idempotency key");
  expect(await follow("fine/1")).toContain('Output "thanks"');
});

test.concurrent("a plain state that is paused, pending, running and done", async () => {
  await client().putState("task", { Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] });
  await client().pauseState("task");
  await follow("task");
  const watching = spawn((await advice("task", "start a worker, then ")).replace("slct ", ""));
  let Lock: string | undefined;
  for await (const chunk of on(watching.child.stdout ?? watching.child, "data")) {
    if (String(chunk).startsWith("task: running")) break;
    Lock ??= (await client().poll({ prefix: "task" }))[0]?.Lock;
  }
  watching.child.kill();
  expect((await watching).out).toMatch(/^task: pending/);
  expect(await follow("task")).toContain("delivered");
  await client().putState("task", { Lock: Lock ?? "", Data: "finished" });
  expect(await follow("task")).toContain('data: "finished"');
});
