/** A run whose code has a bug: the bug ends no worker, an interruption ends the run, and corrected code continues it. */
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { readFile } from "node:fs/promises";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import {
  activity,
  channel,
  encrypted,
  Failure,
  implement,
  object,
  workflow,
  type Interceptor,
  type ProcessContext,
} from "../../../../sdk/sdk.js";
import type { StandardSchema } from "../../../../sdk/values/channel.js";
import { cluster, quietWorker, until, useTestCluster } from "../../cluster-fixture.js";

useTestCluster();

type Code = (p: ProcessContext) => PromiseLike<unknown>;
let ran: string[] = [];
let keys: string[] = [];
let warnings: string[] = [];
let hasBug = true;
beforeEach(() => {
  ran = [];
  keys = [];
  warnings = [];
  hasBug = true;
});

function act(name: string, key: string): string {
  ran.push(name);
  keys.push(key);
  return name;
}
const step = (p: ProcessContext, name: string) => p.step(name, ({ idempotencyKey }) => act(name, idempotencyKey));
const task = activity<string, string>("tasks", "act");
function bug(): void {
  if (hasBug) throw new TypeError("a bug");
}

const untilDone =
  (code: Code): Code =>
  async (p) => {
    for (;;) {
      try {
        return await code(p);
      } catch {
        continue;
      }
    }
  };

async function start(code: Code, options: object = {}, codec: ReturnType<typeof encrypted>[] = []) {
  const job = workflow("job", { version: 1, ...options }, (p) => code(p as unknown as ProcessContext));
  const activities = [implement(task, (name, a) => act(name, a.idempotencyKey))];
  const warn = (text: string) => void warnings.push(text);
  const logger = { debug: () => undefined, info: () => undefined, warn, error: () => undefined };
  quietWorker({ workflows: [job], activities, codec, guard: "warn", warn, logger });
  const run = await cluster.newClient({ codec }).start(job, null, { id: "1" });
  await cluster.advance("5s");
  return run;
}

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
    hasBug = false;
    await run.retry();
    await cluster.complete(run.result());
    expect(ran).toEqual(["read", "send"]);
  });

  test("even if the key of its limit throws", async () => {
    const run = await start(reading, { concurrency: { limit: 1, key: () => String(bug()) } }).catch(() => undefined);
    const { id } = run ?? (await cluster.client.start({ name: "job", version: "1" }, null, { id: "1" }));
    await cluster.advance("5s");
    expect((await cluster.client.getRun(id)).Status).toBe("paused");
    await cluster.client.cancel(id);
    await cluster.advance("5s");
    expect([(await cluster.client.getRun(id)).Status, ran]).toEqual(["cancelled", []]);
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
        hasBug = false;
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
    hasBug = false;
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
    await cluster.client.tell(run.id, "go", 7);
    await cluster.advance("5s");
    await run.cancel();
    await cluster.advance("5s");
    hasBug = false;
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
    hasBug = false;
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
  const endings: [string, (p: ProcessContext) => unknown][] = [
    ["a return", () => "done"],
    ["a Failure", () => Promise.reject(new Failure("no stock"))],
    ["a child that nothing awaits", (p) => p.spawn(shipping, null).id],
    ["a signal", (p) => p.tell("warehouse/1", "go", null)],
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
      hasBug = false;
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
  hasBug = false;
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
    const run = await start(async (p) => {
      const { tag } = await p.select({ charged: step(p, "charge"), late: p.recv(late) });
      bug();
      return [tag, await p.recv(late).catch(() => "closed")];
    });
    await arrive();
    hasBug = false;
    await run.resume();
    expect([await cluster.complete(run.result()), ran]).toEqual([["charged", left], ["charge"]]);
  });
});

describe("a bug that has passed through finally", () => {
  const locked =
    (unlock: Code, work: Code = (p) => step(p, "charge")): Code =>
    async (p) => {
      await step(p, "lock");
      try {
        bug();
        await work(p);
      } finally {
        await unlock(p);
      }
    };
  const unlock: Code = (p) => step(p, "unlock");
  const twice = (p: ProcessContext, body: (n: number, p: ProcessContext) => PromiseLike<unknown>) =>
    p.loop(0, (n, p) => body(n, p).then(() => (n === 0 ? 1 : p.done(null))));
  const unlockAll: Code = (p) => twice(p, (n, p) => step(p, `unlock${n}`));
  const guarded: Code = async (p) => {
    try {
      bug();
      await step(p, "charge");
    } finally {
      await unlock(p);
      await p.sleep("1s");
    }
  };
  const inLoop =
    (body: Code): Code =>
    (p) =>
      p.loop(0, async (n, p) => (n === 0 ? 1 : p.done(await body(p))));
  const closing =
    (body: Code): Code =>
    async (p) => {
      try {
        await body(p);
      } finally {
        await step(p, "close");
      }
    };

  test.for<[string, Code, string]>([
    ["with a step", locked(unlock), "lock unlock charge unlock"],
    ["with two steps", locked((p) => unlock(p).then(() => step(p, "log"))), "lock unlock log charge unlock log"],
    ["with an activity", locked((p) => p.call(task, "unlock")), "lock unlock charge unlock"],
    ["with a scope", locked((p) => p.scope(unlock, { cancel: "ignore" })), "lock unlock charge unlock"],
    [
      "before two steps at once",
      locked(unlock, (p) => Promise.all([step(p, "a"), step(p, "b")])),
      "lock unlock a b unlock",
    ],
    ["in a loop", inLoop(locked(unlock)), "lock unlock charge unlock"],
    ["with a loop", locked(unlockAll), "lock unlock0 unlock1 charge unlock0 unlock1"],
    [
      "with a loop, before a loop",
      locked(unlockAll, (p) => twice(p, (n, p) => step(p, `charge${n}`))),
      "lock unlock0 unlock1 charge0 charge1 unlock0 unlock1",
    ],
    [
      "in and around a loop",
      closing(inLoop(locked((p) => unlock(p).then(() => p.sleep("1s"))))),
      "lock unlock close charge unlock close",
    ],
    ["in and around a loop, with steps only", closing(inLoop(locked(unlock))), "lock unlock close charge unlock close"],
    [
      "in two items of a map in a loop",
      inLoop((p) => p.map([0, 1], (_, p) => locked(unlock)(p))),
      "lock lock unlock unlock charge charge unlock unlock",
    ],
    [
      "beside a branch, whose step stays",
      (p) =>
        Promise.all([
          p.go(locked((p) => p.sleep("2s").then(() => unlock(p)))),
          p.sleep("1s").then(() => step(p, "other")),
        ]),
      "lock other unlock charge unlock",
    ],
    [
      "before a branch that begins in the same turn, whose step stays",
      (p) => Promise.all([p.go(guarded), p.go((p) => step(p, "pay"))]),
      "unlock pay charge unlock",
    ],
    [
      "before an item that begins in the same turn, whose step stays",
      (p) => p.map([0, 1], (n, p) => (n === 0 ? guarded(p) : step(p, "pay"))),
      "unlock pay charge unlock",
    ],
    [
      "before a step of its parent in the same turn, which stays",
      (p) => Promise.all([p.go(guarded), step(p, "pay")]),
      "unlock pay charge unlock",
    ],
    [
      "with two steps at once, beside a branch with two steps that stay",
      (p) =>
        Promise.all([
          p.go(async (p) => {
            try {
              bug();
              await Promise.all([step(p, "a"), step(p, "b")]);
            } finally {
              await Promise.all([unlock(p), step(p, "log")]);
              await p.sleep("1s");
            }
          }),
          p.go((p) => step(p, "pay").then(() => step(p, "ship"))),
        ]),
      "unlock log pay ship a b unlock log",
    ],
    [
      "and through another one that has waited for a step that stays",
      closing(async (p) => {
        const both = [p.go(guarded), p.sleep("2s").then(() => step(p, "pay"))];
        await Promise.allSettled(both);
        await Promise.all(both);
      }),
      "unlock pay close charge unlock close",
    ],
  ])("%s is corrected and resumed", async ([, code, steps]) => {
    const run = await start(code);
    expect((await run.get()).Problem?.Code).toBe("bug");
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    expect([(await run.get()).Problem?.Message, ran.join(" ")]).toEqual([undefined, steps]);
    const owners = new Set(keys.map((key, at) => `${key} ${ran[at]}`));
    expect([(await run.get()).Status, new Set(keys).size]).toEqual(["completed", owners.size]);
  });

  test.for<[string, Code, string]>([
    ["a loop", unlockAll, "unlock0 unlock1"],
    ["a loop of activities", (p) => twice(p, (n, p) => p.call(task, `unlock${n}`)), "unlock0 unlock1"],
    ["a loop and a step", (p) => unlockAll(p).then(() => step(p, "log")), "unlock0 unlock1 log"],
  ])("with %s executes all iterations again at the same position, with new keys", async ([, unlock, steps]) => {
    const read = inLoop((p) => step(p, "read").then(bug));
    const run = await start((p) => Promise.resolve(read(p)).finally(() => unlock(p)));
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", `read ${steps} ${steps}`]);
    expect(new Set(keys).size).toBe(keys.length);
  });

  test("with a loop that has not kept its signals stays paused, and names the reset that continues it", async () => {
    const read: Code = (p) => Promise.resolve(p.inbox("mail")).then((text) => step(p, (text as string).trim()));
    const run = await start(locked((p) => twice(p, (_, p) => read(p)), read));
    for (const text of ["a".padEnd(3000), "b"]) await cluster.client.run(run.id).tell("mail", text);
    await cluster.advance("10s");
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    const advice = /Reset the run to "(.+?)" with "dropSignals"/.exec((await run.get()).Problem?.Message ?? "");
    expect([ran.join(" "), advice?.[1]]).toEqual(["lock a b", "2"]);

    await run.reset("2", { dropSignals: true });
    for (const text of ["c", "d"]) await cluster.client.run(run.id).tell("mail", text);
    await cluster.complete(run.result());
    expect(ran.join(" ")).toBe("lock a b b c d");
  });

  test("with such a loop around a broken loop executes that finally only once more after the reset", async () => {
    const read: Code = (p) => Promise.resolve(p.inbox("mail")).then((text) => step(p, (text as string).trim()));
    const broken = inLoop((p) => Promise.resolve(bug()).then(() => step(p, "write")));
    const run = await start((p) => Promise.resolve(broken(p)).finally(() => twice(p, (_, p) => read(p))));
    for (const text of ["a".padEnd(3000), "b"]) await cluster.client.run(run.id).tell("mail", text);
    await cluster.advance("10s");
    hasBug = false;
    await run.reset("2", { dropSignals: true });
    await cluster.client.run(run.id).tell("mail", "c");
    await cluster.advance("10s");
    expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", "a b write b c"]);
  });

  describe.for<[string, (body: Code) => Code]>([
    ["a loop", inLoop],
    ["two loops", (body) => inLoop(inLoop(body))],
    ["a loop in a branch", (body) => (p) => p.go(inLoop(body))],
  ])("around %s", ([, around]) => {
    async function resume(run: Awaited<ReturnType<typeof start>>) {
      await run.resume();
      await cluster.advance("10s");
      return [(await run.get()).Status, ran.join(" ")];
    }

    test("repeats nothing in a resume before the correction", async () => {
      const run = await start(closing(around((p) => step(p, "read").then(bug))));
      expect(await resume(run)).toEqual(["paused", "read close"]);
      hasBug = false;
      expect(await resume(run)).toEqual(["completed", "read close close"]);
    });

    test.for([
      { isCorrected: true, steps: "read close write close" },
      { isCorrected: false, steps: "read close close write close" },
    ])("continues in that iteration after a reset to the finally: $steps", async ({ isCorrected, steps }) => {
      const body: Code = (p) => step(p, "read").then(bug);
      const run = await start(closing(around((p) => body(p).then(() => step(p, "write")))));
      hasBug = !isCorrected;
      await run.reset("close");
      await cluster.advance("10s");
      hasBug = false;
      if (!isCorrected) await resume(run);
      expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", steps]);
      expect(new Set(keys).size).toBe(keys.length);
    });

    test("lets a retry continue after an early resume and a timeout", async () => {
      const body: Code = (p) => step(p, "read").then(bug);
      const run = await start(closing(around((p) => body(p).then(() => step(p, "write")))), { timeout: "1h" });
      await resume(run);
      await cluster.advance("1h");
      hasBug = false;
      await run.retry();
      await cluster.advance("10s");
      expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", "read close write close"]);
    });

    test.for<[string, Code, string]>([
      ["at once", () => Promise.resolve(), "read close write close"],
      ["after a step", (p) => step(p, "check"), "read close check close write close"],
    ])("executes that finally at the end, if a second bug has followed %s", async ([, between, steps]) => {
      let hasSecondBug = true;
      const body: Code = async (p) => {
        await step(p, "read").then(bug);
        await between(p);
        if (hasSecondBug) throw new RangeError("a second bug");
        await step(p, "write");
      };
      const run = await start(closing(around(body)));
      hasBug = false;
      await resume(run);
      expect((await run.get()).Problem?.Message).toContain("a second bug");
      hasSecondBug = false;
      expect(await resume(run)).toEqual(["completed", steps]);
      expect(new Set(keys).size).toBe(keys.length);
    });
  });

  test("and has awaited a plain function does not drop the step of that function", async () => {
    const run = await start(async (p) => {
      const paying = (async () => [await step(p, "reserve"), await step(p, "pay")])();
      try {
        bug();
        await step(p, "charge");
      } finally {
        await paying;
        await unlock(p);
      }
    });
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    expect([(await run.get()).Problem?.Code, ran.join(" ")]).toEqual(["code_changed", "reserve pay unlock"]);
  });

  const slow = locked((p) => unlock(p).then(() => p.sleep("1m")));
  const late: Code = (p) => p.sleep("1s").then(() => locked(unlock)(p));
  test.for<[string, Code]>([
    ["branches", (p) => Promise.all([p.go(slow), p.go(late)])],
    ["items", (p) => p.map([0, 1], (n, p) => (n === 0 ? slow(p) : late(p)))],
    ["items in the other order", (p) => p.map([0, 1], (n, p) => (n === 0 ? late(p) : slow(p)))],
  ])("in two %s is resumed after the last finally has stopped waiting", async ([, code]) => {
    const run = await start(code);
    hasBug = false;
    await run.resume();
    await cluster.advance("2m");
    expect((await run.get()).Problem?.Code).toBe("code_changed");
    await run.resume();
    await cluster.advance("2m");
    const steps = "lock unlock lock unlock charge charge unlock unlock";
    expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", steps]);
  });

  test("in two items that get the results of promises at once is corrected and resumed", async () => {
    const run = await start((p) =>
      p.map([1, 2], async (n, p) => {
        const approval = p.promise();
        await p.step("mail", () => cluster.client.resolve(approval.id, n));
        await p.sleep("1s");
        await approval;
        try {
          bug();
          await step(p, "charge");
        } finally {
          await unlock(p);
        }
      }),
    );
    expect((await run.get()).Problem?.Code).toBe("bug");
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    const { Status, Problem } = await run.get();
    expect([Status, Problem, ran.filter((name) => name === "charge").length]).toEqual(["completed", undefined, 2]);
  });

  test.for<[string, Code]>([
    ["in its first turn", locked(unlock)],
    ["after a wait", (p) => p.sleep("1s").then(() => locked(unlock)(p))],
  ])("of a run that was started by its name, %s, is corrected and resumed", async ([, code]) => {
    const job = workflow("job", { version: 1 }, (p) => code(p as unknown as ProcessContext));
    quietWorker({ workflows: [job] });
    const run = await cluster.client.start(workflow("job"), null, { id: "1" });
    await cluster.advance("5s");
    hasBug = false;
    expect((await cluster.client.resumeRun(run.id, { dryRun: true })).Warnings?.[0]).toContain("catch or finally");
    await run.resume();
    await cluster.advance("10s");
    expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", "lock unlock charge unlock"]);
    expect(keys[2]).not.toBe(keys[1]);
  });

  test.for<[string, Code]>([
    ["is before it", (p) => step(p, "new")],
    ["has its error caught", (p) => step(p, "new").catch(() => null)],
  ])("does not drop finished work for a new step that %s", async ([, added]) => {
    const run = await start(async (p) => {
      if (!hasBug) await added(p);
      await step(p, "charge");
      await step(p, "ship");
      throw new TypeError("a bug");
    });
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    expect([(await run.get()).Problem?.Code, ran]).toEqual(["code_changed", ["charge", "ship"]]);
  });

  test.for<[string, Code]>([
    ["has ended", () => Promise.resolve()],
    ["still waits", (p) => p.sleep("1h")],
    [
      "still retries",
      (p) => p.step("x", () => Promise.reject(new Error("down")), { retry: { first: "1h", max: "1h" } }),
    ],
  ])("does not drop the work of a branch that catches the error of a new step, and %s", async ([, rest]) => {
    const paying: Code = async (p) => {
      try {
        if (!hasBug) await step(p, "new");
      } catch {
        // The new step is optional.
      }
      await step(p, "pay");
      await rest(p);
    };
    const run = await start((p) =>
      Promise.all([p.go(paying), p.go((p) => p.sleep("1s").then(() => locked(unlock)(p)))]),
    );
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    expect((await run.get()).Problem?.Message).toContain('the journal has "step pay"');
    expect(ran.join(" ")).toBe("pay lock unlock");
  });

  test("is traced without an invented result for another branch", async () => {
    const results: unknown[] = [];
    const waiting: Code = (p) => p.inbox("paid").then((value) => results.push(value));
    const run = await start((p) => Promise.all([p.go(waiting), p.go(locked(unlock))]));
    expect([(await run.get()).Problem?.Code, results]).toEqual(["bug", []]);
  });

  test("of an interceptor is corrected and resumed", async () => {
    const job = workflow("job", { version: 1 }, async (p) => {
      bug();
      await step(p, "charge");
    });
    const audit: Interceptor = { process: ({ p }, next) => next().finally(() => step(p, "audit")) };
    quietWorker({ workflows: [job], interceptors: [audit] });
    const run = await cluster.client.start(job, null, { id: "1" });
    await cluster.advance("5s");
    hasBug = false;
    await run.resume();
    await cluster.complete(run.result());
    expect(ran).toEqual(["audit", "charge", "audit"]);
  });

  describe("has executed work in a catch, and the corrected code has a namesake at that position:", () => {
    async function resumeWith(mail: (p: ProcessContext, text: string) => PromiseLike<unknown>, text = "confirm") {
      const run = await start(async (p) => {
        try {
          bug();
          await step(p, "charge");
          await mail(p, text);
        } catch (error) {
          await step(p, "log");
          await mail(p, "apologize");
          throw error;
        }
      });
      hasBug = false;
      await run.resume();
      await cluster.advance("10s");
      return run;
    }

    test("a step gets a new key", async () => {
      await resumeWith((p, text) => p.step("mail", ({ idempotencyKey }) => act(text, idempotencyKey)));
      expect([ran.join(" "), new Set(keys).size]).toEqual(["log apologize charge confirm", 4]);
    });

    test("a call with the same input gets the result of the first one, and a warning", async () => {
      const run = await resumeWith((p, text) => p.call(task, text), "apologize");
      expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", "log apologize charge"]);
      const [, from = ""] = /so it gets that result.* reset the run to "(.+?)"/.exec(warnings.join()) ?? [];
      await run.reset(from);
      await cluster.complete(run.result());
      expect([ran.join(" "), new Set(keys).size]).toEqual(["log apologize charge apologize", 4]);
    });

    test("a call with another input gets a new key", async () => {
      await resumeWith((p, text) => p.call(task, text));
      expect([ran.join(" "), new Set(keys).size]).toEqual(["log apologize charge confirm", 4]);
    });
  });

  describe("does not repeat finished work that only looks like its way out:", () => {
    /** The deployment that corrects the bug also adds a step. */
    const paying: Code = async (p) => {
      try {
        if (!hasBug) await step(p, "new");
      } finally {
        await step(p, "pay");
      }
    };
    const adding =
      (code: Code): Code =>
      async (p) => {
        if (!hasBug) await step(p, "new");
        await code(p);
      };
    const afterRead =
      (code: Code): Code =>
      (p) =>
        step(p, "read").then(() => code(p));
    const thenBug =
      (code: Code): Code =>
      (p) =>
        code(p).then(bug);
    const beside =
      (code: Code, other: Code): Code =>
      (p) =>
        Promise.all([p.go(code), p.go(other)]);
    const catching: Code = async (p) => {
      if (!hasBug) await step(p, "new").catch(() => null);
      await step(p, "pay");
      await p.step("slow", () => new Promise<null>(() => undefined));
    };
    const late = afterRead(thenBug((p) => step(p, "read")));
    const awaiting =
      (pay: Code): Code =>
      async (p) => {
        const paid = Promise.resolve().then(() => pay(p));
        try {
          bug();
          await step(p, "charge");
        } finally {
          await paid;
        }
      };

    test.for<[string, Code]>([
      ["a finally before the bug", afterRead(thenBug(paying))],
      ["a finally that is the first step", thenBug(paying)],
      ["a finally in a loop", inLoop(thenBug(paying))],
      [
        "a finally in another branch",
        beside(
          paying,
          thenBug((p) => step(p, "read")),
        ),
      ],
      ["a finally before the way out", closing(thenBug(paying))],
      ["a branch that catches the error of a new step, and has not returned", beside(catching, afterRead(late))],
      ["the only step", thenBug(adding((p) => step(p, "pay")))],
      ["the first step after a wait", (p) => p.sleep("1s").then(() => thenBug(adding((p) => step(p, "pay")))(p))],
      ["the only step, in a branch", thenBug(adding((p) => p.go((p) => step(p, "pay"))))],
      // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors -- A string has no frames to trace.
      ["a finally before a thrown string", (p) => paying(p).then(() => hasBug && Promise.reject("a bug"))],
      ["a branch that a plain function starts", awaiting((p) => p.go((p) => step(p, "pay")))],
      ["a step that a plain function starts", awaiting((p) => step(p, "pay"))],
    ])("%s", async ([, code]) => {
      const run = await start(code);
      expect((await run.get()).Problem?.Code).toBe("bug");
      const before = [...ran];
      hasBug = false;
      await run.resume();
      await cluster.advance("10s");
      const { Problem } = await run.get();
      expect([Problem?.Code, ran]).toEqual(["code_changed", before]);
      expect(Problem?.Message).toContain('the journal has "step pay"');
    });
  });

  test.for<[string, Code, string]>([
    ["is resumed", (p) => step(p, "ship"), "completed"],
    ["is paused again", () => Promise.resolve(), "paused"],
  ])("gets no warning that it goes without the step of a catch, if it %s", async ([, work, Status]) => {
    const run = await start(async (p) => {
      await step(p, "lock");
      try {
        bug();
        await work(p);
      } catch (error) {
        await step(p, "notify");
        throw error;
      }
    });
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    expect([(await run.get()).Status, warnings.filter((text) => text.includes("goes without"))]).toEqual([Status, []]);
  });

  describe("while another branch fails", () => {
    const refund: Code = (p) =>
      p.step("refund", ({ idempotencyKey }) => {
        if (hasBug) throw new Failure("the bank declines");
        return act("refund", idempotencyKey);
      });

    /** The run fails after a second, and owes its refund. The retry finds corrected code. */
    async function retryBeside(branch: Code) {
      const run = await start(async (p) => {
        p.defer(() => refund(p));
        await Promise.all([p.go(branch), p.sleep("1s").then(() => Promise.reject(new Failure("no stock")))]);
      });
      await cluster.advance("10s");
      expect((await run.get()).Problem?.Code).toBe("owed");
      hasBug = false;
      await run.retry();
      await cluster.advance("10s");
      const { Status, Problem } = await run.get();
      return [Status, Problem?.Code, ran.join(" ")];
    }
    const slowUnlock: Code = (p) => unlock(p).then(() => p.sleep("1h"));

    test.for<[string, Code]>([
      ["a step", locked(slowUnlock)],
      ["a scope", locked((p) => p.scope(slowUnlock))],
      ["a loop", inLoop(locked(slowUnlock))],
    ])("lets corrected code finish the compensation behind %s", async ([, branch]) => {
      expect(await retryBeside(branch)).toEqual(["failed", undefined, "lock unlock refund"]);
    });

    test.for<[string, Code]>([
      ["is before the others", (p) => step(p, "new")],
      ["is tried until it succeeds", untilDone((p) => step(p, "new"))],
    ])("still pauses for a new step that %s", async ([, added]) => {
      const branch: Code = async (p) => {
        if (!hasBug) await added(p);
        await slowUnlock(p);
      };
      expect(await retryBeside(branch)).toEqual(["paused", "code_changed", "unlock"]);
    });
  });
});

describe("a bug that has passed through a catch", () => {
  const alert: Code = (p) => step(p, "alert");
  const catching =
    (work: Code, handle = alert, wrap = (error: Error) => error): Code =>
    async (p) => {
      try {
        await work(p);
      } catch (error) {
        await handle(p);
        throw wrap(error as Error);
      }
    };
  const charging =
    (next: Code, fail = bug): Code =>
    async (p) => {
      await step(p, "charge");
      fail();
      await next(p);
    };
  const ship: Code = (p) => step(p, "ship");
  const nothing: Code = () => Promise.resolve();
  const named = (p: ProcessContext, name: string, what: string) =>
    p.step(name, ({ idempotencyKey }) => act(what, idempotencyKey));

  async function resumed(code: Code) {
    const run = await start(code);
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    return run;
  }

  async function retried(code: Code, how: "cancel" | "timeout") {
    const run = await start(code, { timeout: "1m" });
    if (how === "cancel") await run.cancel();
    await cluster.advance("1m");
    hasBug = false;
    await run.retry();
    await cluster.advance("10s");
    return run.get();
  }

  describe.for(["cancel", "timeout"] as const)("at the end of its try, and a %s", (how) => {
    test.for<[string, Code, Code]>([
      ["a step", alert, ship],
      ["a scope and a timer", (p) => p.scope(alert).then(() => p.sleep("1s")), ship],
      ["a step before the end of the run", alert, nothing],
    ])("lets a retry compensate behind %s", async ([, handle, next]) => {
      const { Status, Problem } = await retried(async (p) => {
        p.defer(() => step(p, "refund"));
        await catching(charging(nothing), handle)(p);
        await next(p);
      }, how);
      const ended = how === "cancel" ? "cancelled" : "failed";
      expect([Status, Problem, ran.join(" ")]).toEqual([ended, undefined, "charge alert refund"]);
    });
  });

  test("does not let a retry drop a step that has a compensation", async () => {
    const reserve: Code = (p) => step(p, "reserve").then(() => p.defer(() => step(p, "release")));
    const { Problem } = await retried((p) => catching(charging(nothing), reserve)(p).then(() => ship(p)), "timeout");
    expect(Problem?.Code).toBe("code_changed");
  });

  const reused = new Error("reused");
  const throwReused = () => {
    if (hasBug) throw reused;
  };

  test.for<[string, Code]>([
    ["with the text of the bug", catching(charging(ship), alert, ({ message }) => new Error(`failed: ${message}`))],
    ["in an AggregateError", catching(charging(ship), alert, (error) => new AggregateError([error], "failed"))],
    ["as an error that the code reuses", catching(charging(ship, throwReused))],
    ["in a scope", catching((p) => p.scope(charging(ship)))],
    [
      "with a timer first",
      catching(
        (p) => p.go(charging(ship)),
        (p) => p.sleep("1s").then(() => alert(p)),
      ),
    ],
  ])("%s is corrected and resumed", async ([, code]) => {
    const run = await resumed(code);
    expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", "charge alert ship"]);
  });

  test("does not give its step to a namesake in the try", async () => {
    const invoice: Code = (p) => named(p, "notify", "invoice");
    await resumed(catching(charging(invoice), (p) => named(p, "notify", "sorry")));
    expect([ran.join(" "), new Set(keys).size]).toEqual(["charge sorry invoice", 3]);
  });

  test("does not give its timer to a timer in the try", async () => {
    const waiting = charging((p) => p.sleep("3d"));
    const run = await resumed((p) => catching(waiting, (p) => p.sleep("1s"))(p).then(() => step(p, "payout")));
    expect(ran).toEqual(["charge"]);
    await cluster.advance("3d");
    expect([(await run.get()).Status, ran]).toEqual(["completed", ["charge", "payout"]]);
  });

  test("does not give the step of a plain function to the corrected one", async () => {
    const item = async (p: ProcessContext, n: number) => {
      if (n === 1) bug();
      await named(p, "charge", `charge${n}`);
    };
    const run = await resumed((p) => Promise.all([item(p, 1), item(p, 2)]).finally(() => step(p, "unlock")));
    expect([(await run.get()).Problem?.Code, ran.join(" ")]).toEqual(["code_changed", "charge2 unlock"]);
  });

  test.for<[string, Code]>([
    ["at the end of its try", (p) => catching(charging(nothing))(p).then(() => ship(p))],
    ["as a new error", catching(charging(ship), alert, () => new Error("failed"))],
  ])("%s names the reset that continues the run", async ([, code]) => {
    const run = await resumed(code);
    const [, from = ""] = /reset the run to "(.+?)"/.exec((await run.get()).Problem?.Message ?? "") ?? [];
    await run.reset(from);
    await cluster.complete(run.result());
    expect(ran).toEqual(["charge", "alert", "ship"]);
  });

  test("with a loop names that loop for the reset, and not its last iteration", async () => {
    const both =
      (name: string): Code =>
      (p) =>
        p.loop(0, (n, p) => step(p, `${name}${n}`).then(() => (n === 0 ? 1 : p.done(null))));
    const run = await resumed((p) =>
      catching((p) => p.scope(charging(nothing)), both("alert"))(p).then(() => both("ship")(p)),
    );
    const [, from = ""] = /reset the run to "(.+?)"/.exec((await run.get()).Problem?.Message ?? "") ?? [];
    await run.reset(from);
    await cluster.complete(run.result());
    expect(ran.join(" ")).toBe("charge alert0 alert1 ship0 ship1");
  });

  test.for<[string, (n: number) => string, (errors: unknown[]) => unknown]>([
    ["its own name", (n) => `charge${n}`, (errors) => errors[0]],
    ["the same name", () => "charge", (errors) => new AggregateError(errors)],
  ])("and was thrown after a loop does not repeat a later item with %s", async ([, nameOf, errorOf]) => {
    const run = await resumed(async (p) => {
      const errors: unknown[] = [];
      for (const n of [1, 2, 3])
        try {
          if (n === 2) bug();
          await named(p, nameOf(n), `charge${n}`);
        } catch (error) {
          errors.push(error);
        }
      if (errors.length > 0) throw errorOf(errors);
    });
    expect(ran).toEqual(["charge1", "charge3"]);
    expect((await run.get()).Problem?.Message).toContain("the next item of a loop");
  });

  const collecting: Code = async (p) => {
    const errors: unknown[] = [];
    for (const n of [1, 2, 3])
      try {
        await named(p, "charge", `charge${n}`);
        if (n === 1) bug();
      } catch (error) {
        errors.push(error);
      }
    if (errors.length > 0) throw errors[0];
  };

  test.for<[string, Code, string]>([
    ["a finally", (p) => Promise.resolve(charging(nothing)(p)).finally(() => step(p, "unlock")), "charge unlock"],
    ["later items", collecting, "charge1 charge2 charge3"],
  ])("keeps the steps of %s at their positions, and warns of it", async ([, code, steps]) => {
    const run = await resumed(code);
    expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", steps]);
    expect(warnings).toContainEqual(expect.stringContaining("the run keeps the result of"));
  });
});

describe("a bug that has passed through a finally around its branch", () => {
  type Part = (p: ProcessContext, body: Code) => PromiseLike<unknown>;
  const loop: Part = (p, body) => p.loop(0, async (_, p) => p.done(await body(p)));
  const parts: Record<string, Part> = {
    scope: (p, body) => p.scope(body),
    branch: (p, body) => p.go(body),
    map: (p, body) => p.map([1], (_, p) => body(p)),
    loop,
    "nested loop": (p, body) => loop(p, (p) => loop(p, body)),
  };
  const firsts: Record<string, Code> = { step: (p) => step(p, "read"), timer: (p) => p.sleep("1s") };
  const cases = Object.keys(parts).flatMap((part) => Object.keys(firsts).map((first) => [part, first] as const));

  const unlocks: Record<string, Code> = {
    "a step": (p) => step(p, "unlock"),
    "a step before a timer": (p) => step(p, "unlock").then(() => p.sleep("1s")),
    "a loop": (p) => loop(p, (p) => step(p, "unlock")),
  };

  async function startBroken([part, first]: readonly [string, string], unlock = "a step") {
    const run = await start(async (p) => {
      await step(p, "charge");
      p.defer(() => step(p, "refund"));
      try {
        await parts[part]?.(p, async (p) => {
          await firsts[first]?.(p);
          bug();
          await step(p, "send");
        });
      } finally {
        await unlocks[unlock]?.(p);
      }
    });
    expect(ran.splice(0).at(-1)).toBe("unlock");
    return run;
  }

  describe.for(cases)("with a bug in a %s after a %s", (shape) => {
    test.for([
      ["resume", "a step"],
      ["resume", "a step before a timer"],
      ["resume", "a loop"],
      ["reset", "a step"],
    ] as const)("a %s executes %s in that finally again behind the new work", async ([verb, unlock]) => {
      const run = await startBroken(shape, unlock);
      await run.resume();
      await cluster.advance("10s");
      expect([(await run.get()).Problem?.Code, ran], "a resume before the correction").toEqual(["bug", []]);
      hasBug = false;
      await (verb === "reset" ? run.reset("unlock") : run.resume());
      await cluster.advance("10s");
      expect([(await run.get()).Status, ran]).toEqual(["completed", ["send", "unlock"]]);
      expect(new Set(keys).size).toBe(keys.length);
    });
  });

  const sending: Code = (p) =>
    step(p, "read")
      .then(bug)
      .then(() => step(p, "send"));
  const unlocking =
    (body: Code): Code =>
    (p) =>
      Promise.resolve(p.scope(body)).finally(() => step(p, "unlock"));

  test("a retry after a timeout executes that finally again behind the new work", async () => {
    const run = await start(unlocking(sending), { timeout: "1m" });
    await cluster.advance("1m");
    hasBug = false;
    await run.retry();
    await cluster.complete(run.result());
    expect([ran.join(" "), new Set(keys).size]).toEqual(["read unlock send unlock", 4]);
  });

  test.for<[string, Code, string]>([
    ["has no new work before it", unlocking((p) => step(p, "read").then(bug)), "read unlock"],
    [
      "came before the bug",
      (p) => unlocking((p) => step(p, "read").then(() => (hasBug ? null : step(p, "new"))))(p).then(bug),
      "read unlock",
    ],
    [
      "is in a branch beside the bug",
      (p) => Promise.all([p.go(unlocking((p) => p.sleep("1s"))), p.go((p) => p.sleep("2s").then(() => sending(p)))]),
      "unlock read send",
    ],
  ])("a resume does not repeat a finally that %s", async ([, code, steps]) => {
    const run = await start(code);
    hasBug = false;
    await run.resume();
    await cluster.advance("10s");
    expect(ran.join(" ")).toBe(steps);
  });

  test.for(cases)("a retry compensates the cancelled run with a bug in a %s after a %s", async (shape) => {
    const run = await startBroken(shape);
    await run.cancel();
    await cluster.advance("5s");
    hasBug = false;
    await run.retry();
    await cluster.advance("5s");
    expect(ran).toEqual(["unlock", "refund"]);
    expect(keys.at(-2)).toBe(keys.at(-3));
    expect(await run.get()).toMatchObject({ Status: "cancelled" });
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
    hasBug = false;
    await cluster.advance("10m");
    expect([(await run.get()).Problem?.Code, ran]).toEqual(["code_changed", []]);
  });

  test("an invalid signal in a plain function, whose error the code gets when it awaits it", async () => {
    const run = await start(async (p) => {
      const paid = (async () => p.inbox(channel("paid", whole)))();
      await p.sleep("1m");
      return paid.catch((error: { code: string }) => error.code);
    });
    await cluster.client.tell(run.id, "paid", "much");
    expect(await cluster.complete(run.result())).toBe("invalid_value");
  });

  test.for([new Failure("declined"), new TypeError("declined")])(
    "a $name that nothing awaits, and warns of it",
    async (error) => {
      const run = await start(async (p) => {
        void Promise.reject(error);
        await p.sleep("1s");
      });
      await cluster.complete(run.result());
      expect(warnings.join()).toContain("nothing has awaited an error of its code: declined");
    },
  );

  test.for<[string, (p: ProcessContext) => unknown, string]>([
    ["a read that fails", () => readFile(missing), "ENOENT"],
    ["a read that fails after the end of its run", (p) => void readFile(missing).then(() => p.now()), "ENOENT"],
    ["a function that throws after a read", () => readFile(import.meta.filename).then(bug), "a bug"],
    [
      "a client that rejects from an event",
      () => new Promise((_, reject) => createReadStream(missing).on("error", reject)),
      "ENOENT",
    ],
  ])("%s outside of a step, and warns of it", async ([, begin, text]) => {
    await start(async (p) => {
      if (begin(p)) await p.sleep("1h");
    });
    await until(() => warnings.some((one) => one.includes(`nothing has awaited an error of its code: ${text}`)));
  });

  test("no rejection of the program itself, which its listener still gets", async () => {
    const others = process.listeners("unhandledRejection");
    onTestFinished(() => others.forEach((listener) => process.on("unhandledRejection", listener)));
    process.removeAllListeners("unhandledRejection");
    const heard = once(process, "unhandledRejection");
    await start((p) => p.step("read", () => void readFile(missing)));
    expect((await heard)[0]).toMatchObject({ code: "ENOENT" });
  });

  test.for(["setTimeout", "setImmediate"] as const)(
    "a callback of %s that throws, which pauses its run",
    async (name) => {
      const run = await start(() => new Promise(() => globalThis[name](bug)));
      await until(() => warnings.some((text) => text.includes("a bug")));
      await cluster.untilQuiescent();
      expect((await run.get()).Problem?.Code).toBe("bug");
    },
  );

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
