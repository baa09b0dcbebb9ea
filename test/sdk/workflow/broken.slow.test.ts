/** A run whose code has a bug: the bug ends no worker, and an interruption ends the run. */
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { readFile } from "node:fs/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import { channel, encrypted, Failure, object, workflow, type RunContext } from "../../../sdk/sdk.ts";
import type { StandardSchema } from "../../../sdk/values/channel.ts";
import { cluster, quietWorker, until } from "../cluster-fixture.ts";
import {
  bug,
  correctBug,
  hasBug,
  ran,
  start,
  step,
  task,
  untilDone,
  useBrokenRuns,
  warnings,
  type Code,
} from "./broken-fixture.ts";

useBrokenRuns();

describe("an interruption ends a run that a bug has paused", () => {
  const reading: Code = async (p) => {
    await step(p, "read");
    bug();
    await step(p, "send");
  };

  test("its timeout fails it, and a retry continues it", async () => {
    const run = await start(reading, { timeout: "1m" });
    await cluster.advance("1m");
    expect(await run.get()).toMatchObject({ Status: "failed", Error: { Code: "timeout", Cause: { Code: "bug" } } });
    expect((await run.get()).Problem).toBeUndefined();
    correctBug();
    await run.retry();
    await cluster.complete(run.result());
    expect(ran).toEqual(["read", "send"]);
  });

  test("even if the key of its limit throws", async () => {
    const run = await start(reading, { concurrency: { limit: 1, key: () => String(bug()) } }).catch(() => undefined);
    const { id } = run ?? (await cluster.client.start({ name: "job", version: "1" }, null, { id: "1" }));
    await cluster.advance("5s");
    expect((await cluster.client.run(id).get()).Status).toBe("paused");
    await cluster.client.run(id).cancel();
    await cluster.advance("5s");
    expect([(await cluster.client.run(id).get()).Status, ran]).toEqual(["cancelled", []]);
  });

  const charging =
    (refund: Code, before: Code = () => Promise.resolve()): Code =>
    async (p) => {
      await before(p);
      await step(p, "charge");
      p.defer(() => refund(p));
      bug();
      await step(p, "ship");
    };
  const refund: Code = (p) => step(p, "refund");
  const long: Code = (p) => p.step("long", () => "x".repeat(3000));

  describe.for([[], [encrypted(new Uint8Array(16))]].map((codec) => ({ codec })))(
    "with $codec.length codecs",
    ({ codec }) => {
      test.for<[string, Code, "cancel" | "timeout"]>([
        ["a step", charging(refund), "cancel"],
        ["a step after a timeout", charging(refund), "timeout"],
        ["an activity", charging((p) => p.call(task, "refund")), "cancel"],
        [
          "a step after a timer and a long journal",
          charging(refund, (p) => long(p).then(() => p.sleep("1s"))),
          "cancel",
        ],
      ])("it owes its compensation, which is %s", async ([, code, how]) => {
        const run = await start(code, { timeout: "1m" }, codec);
        await (how === "cancel" ? run.cancel() : cluster.advance("1m"));
        await cluster.advance("5s");
        const Status = how === "cancel" ? "cancelled" : "failed";
        expect(await run.get()).toMatchObject({ Status, Problem: { Code: "owed" } });
        correctBug();
        await run.retry();
        await cluster.advance("5s");
        expect([await run.get(), ran]).toEqual([expect.objectContaining({ Status }), ["charge", "refund"]]);
        expect((await run.get()).Problem).toBeUndefined();
      });
    },
  );

  test("a retry before the correction keeps the debt", async () => {
    const run = await start(charging(refund), { timeout: "1m" });
    await cluster.advance("1m");
    await run.retry();
    await cluster.advance("2m");
    expect(await run.get()).toMatchObject({ Status: "failed", Problem: { Code: "owed" } });
    correctBug();
    await run.retry();
    await cluster.advance("5s");
    expect(ran).toEqual(["charge", "refund"]);
  });

  test("a reset gives it the signal at which it has broken", async () => {
    const run = await start(async (p) => {
      const value = await p.inbox("go");
      bug();
      return value;
    });
    await cluster.client.run(run.id).tell("go", 7);
    await cluster.advance("5s");
    await run.cancel();
    await cluster.advance("5s");
    correctBug();
    await run.reset("start");
    expect(await cluster.complete(run.result())).toBe(7);
  });
});

describe("a retry that only compensates begins no work behind the corrected bug", () => {
  const shipping = workflow("shipping", { version: 1 }, (p) => step(p, "ship"));
  const limited = workflow("limited", { version: 1, concurrency: 1 }, (p) => step(p, "ship"));
  const depot = object("depot", { version: 1 }, { initial: () => 0, handlers: { ship: (o) => step(o, "ship") } });
  const logistics = workflow("logistics", { version: 1 }, (p) => p.call(shipping, null));

  test.for<[string, Code]>([
    ["a call", (p) => p.call(shipping, null)],
    ["a child", (p) => p.spawn(shipping, null, { id: "1" }).result],
    ["the child of a child", (p) => p.call(logistics, null)],
    ["a child with a limit", (p) => p.call(limited, null)],
    ["a message", (p) => p.call(depot.of("1").ship, null)],
    ["an activity before a cleanup", (p) => Promise.resolve(p.call(task, "ship")).finally(() => p.sleep("1s"))],
  ])("%s", async ([, ship]) => {
    quietWorker({ workflows: [shipping, logistics, limited, ...depot.workflows] });
    const run = await start(async (p) => {
      await step(p, "charge");
      p.defer(() => step(p, "refund"));
      bug();
      await ship(p);
    });
    await run.cancel();
    await cluster.advance("10s");
    correctBug();
    await run.retry();
    await cluster.advance("10s");
    const { Status, Problem } = await run.get();
    expect([Status, Problem, ran]).toEqual(["cancelled", undefined, ["charge", "refund"]]);
  });

  const gate = channel<null>("gate");
  const shipWhenTold: Code = async (p) => {
    await p.select({ signal: p.inbox("go"), gate: p.recv(gate) });
    await step(p, "ship");
  };
  const warehouse = workflow("warehouse", { version: 1 }, shipWhenTold);
  const endings: [string, (p: RunContext) => unknown][] = [
    ["a return", () => "done"],
    ["a Failure", () => Promise.reject(new Failure("no stock"))],
    ["a child that nothing awaits", (p) => p.spawn(shipping, null).id],
    ["a signal", (p) => p.run("warehouse/1").tell("go", null)],
    ["a send", (p) => p.send(gate, null)],
    ["a close", (p) => p.close(gate)],
    ["a promise", (p) => p.resolve(gate.name, null)],
    ["a step whose error is caught", (p) => step(p, "ship").catch(() => null)],
    ["a scope that ignores cancellations", (p) => p.scope((p) => step(p, "ship"), { cancel: "ignore" })],
  ];

  // The journal has the interruption before the result of a step, but after that of a timer.
  describe.for([
    { after: "a step", Status: "cancelled", Code: "cancelled" },
    { after: "a timer", Status: "cancelled", Code: "cancelled" },
    { after: "a timer", Status: "failed", Code: "timeout" },
  ])("after $after, and ends as $Status", ({ after, Status, Code }) => {
    test.for(endings)("%s", async ([, ship]) => {
      quietWorker({ workflows: [shipping, warehouse] });
      await cluster.client.start(warehouse, null, { id: "1" });
      const code: Code = async (p) => {
        await step(p, "charge");
        p.defer(() => p.sleep("5s").then(() => step(p, "refund")));
        if (after === "a timer") await p.sleep("1s");
        bug();
        return ship(p);
      };
      const run = await start(code, { timeout: "1m" });
      if (Status === "cancelled") await run.cancel();
      await cluster.advance("1m");
      correctBug();
      await run.retry();
      await cluster.advance("10s");
      const ended = await run.get();
      expect([ended.Status, ended.Error?.Code, ended.Problem]).toEqual([Status, Code, undefined]);
      expect(ran).toEqual(["charge", "refund"]);
    });
  });
});

const mail: Code = (p) => step(p, "mail").catch(() => null);

test.for<[string, Code]>([
  ["in a step", (p) => mail(p).then(() => step(p, "ship"))],
  ["in a map", (p) => mail(p).then(() => p.map([1], (_, p) => step(p, "ship")))],
  ["within a scope", (p) => p.scope((p) => mail(p).then(() => step(p, "ship")))],
])("corrected code that ignores the cancellation and ships %s does not also refund", async ([, ship]) => {
  const run = await start(async (p) => {
    await step(p, "charge");
    p.defer(() => step(p, "refund"));
    bug();
    await ship(p);
  });
  await run.cancel();
  await cluster.advance("10s");
  correctBug();
  const { Warnings } = await cluster.client.previewRetry(run.id);
  expect(Warnings).toContainEqual(expect.stringContaining("the run completes instead"));
  await run.retry();
  await cluster.advance("10s");
  const { Status, Problem } = await run.get();
  expect([Status, Problem, ran]).toEqual(["completed", undefined, ["charge", "ship"]]);
});

describe("a step that has completed before a bug wins its select", () => {
  const late = channel<string>("late");

  test.for<[string, () => Promise<unknown>, string]>([
    ["a later value, which stays", () => cluster.client.send(late, "stop"), "stop"],
    ["a later close", () => cluster.client.closeChannel(late), "closed"],
  ])("against %s", async ([, arrive, left]) => {
    await cluster.client.makeChannel(late, 1);
    const run = await start(async (p) => {
      const { tag } = await p.select({ charged: step(p, "charge"), late: p.recv(late) });
      bug();
      return [tag, await p.recv(late).catch(() => "closed")];
    });
    await arrive();
    correctBug();
    await run.resume();
    expect([await cluster.complete(run.result()), ran]).toEqual([["charged", left], ["charge"]]);
  });
});

describe("the worker survives", () => {
  const missing = `${import.meta.filename}.missing`;
  const whole: StandardSchema<number> = {
    "~standard": {
      version: 1,
      vendor: "test",
      validate: (value) => (typeof value === "number" ? { value } : { issues: [{ message: "no number" }] }),
    },
  };

  test.for<[string, Code]>([
    ["step", (p) => step(p, "new")],
    ["call", (p) => p.call(task, "new")],
    ["child", (p) => p.spawn(task, "new").result],
    ["promise", (p) => p.promise()],
    ["scope", (p) => p.scope((p) => step(p, "new"))],
    ["request", (p) => p.run("job/2").ask("new", null)],
  ])("a new %s that does not fit the journal, in a loop that catches each error", async ([, added]) => {
    const run = await start(async (p) => {
      if (!hasBug) await untilDone(added)(p);
      await p.step("charge", () => null);
      await p.sleep("1m");
    });
    correctBug();
    await cluster.advance("10m");
    expect([(await run.get()).Problem?.Code, ran]).toEqual(["code_changed", []]);
  });

  test("an invalid signal in a plain function, whose error the code gets when it awaits it", async () => {
    const run = await start(async (p) => {
      const paid = (async () => p.inbox(channel("paid", whole)))();
      await p.sleep("1m");
      return paid.catch((error: { code: string }) => error.code);
    });
    await cluster.client.run(run.id).tell("paid", "much");
    expect(await cluster.complete(run.result())).toBe("invalid_value");
  });

  test.for<[string, (p: RunContext) => unknown, string]>([
    ["a read that fails", () => readFile(missing), "ENOENT"],
    ["a function that throws after a read", () => readFile(import.meta.filename).then(bug), "a bug"],
    [
      "a client that rejects from an event",
      () => new Promise((_, reject) => createReadStream(missing).on("error", reject)),
      "ENOENT",
    ],
  ])("%s outside of a step, and logs it", async ([, begin, text]) => {
    await start(async (p) => {
      if (begin(p)) await p.sleep("1h");
    });
    await until(() => warnings.some((one) => one.includes(`I/O outside of a step has failed: ${text}`)));
  });

  test("no rejection of the program itself, which its listener still gets", async () => {
    const others = process.listeners("unhandledRejection");
    onTestFinished(() => others.forEach((listener) => process.on("unhandledRejection", listener)));
    process.removeAllListeners("unhandledRejection");
    const heard = once(process, "unhandledRejection");
    await start((p) => p.step("read", () => void readFile(missing)));
    expect((await heard)[0]).toMatchObject({ code: "ENOENT" });
  });

  const { proxy, revoke } = Proxy.revocable(new Error("gone"), {});
  revoke();
  const getter = Object.defineProperty(new Error("x"), "cause", { get: bug });

  test.for<[string, Code, string]>([
    ["a microtask that throws", (p) => Promise.resolve(queueMicrotask(bug)).then(() => p.sleep("1h")), "a bug"],
    ["a revoked proxy", () => Promise.reject(proxy), "cannot be read"],
    ["a getter that throws in a loop", (p) => p.loop(0, () => Promise.reject(getter)), "cannot be read"],
  ])("%s, which pauses its run", async ([, code, text]) => {
    const run = await start(code);
    expect((await run.get()).Problem).toMatchObject({ Code: "bug", Message: expect.stringContaining(text) as string });
  });
});
