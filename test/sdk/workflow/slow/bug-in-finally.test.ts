/** Corrected code continues a run whose bug has executed the work of a `finally`. */
import { describe, expect, test } from "vitest";
import { Failure, workflow, type Interceptor, type RunContext } from "../../../../sdk/sdk.js";
import { cluster, quietWorker } from "../../cluster-fixture.js";
import {
  act,
  bug,
  correctBug,
  hasBug,
  keys,
  ran,
  start,
  step,
  task,
  untilDone,
  useBrokenRuns,
  warnings,
  type Code,
} from "./broken-fixture.js";

useBrokenRuns();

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
  const twice = (p: RunContext, body: (n: number, p: RunContext) => PromiseLike<unknown>) =>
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
      "in two items of a map and around it, where one item aborts the finally of the other",
      closing((p) => p.map([0, 1], (_, p) => locked(unlock)(p))),
      "lock lock unlock unlock close charge charge unlock unlock close",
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
    correctBug();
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
    correctBug();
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
    correctBug();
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
    correctBug();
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
      correctBug();
      expect(await resume(run)).toEqual(["completed", "read close close"]);
    });

    test.for([
      { isCorrected: true, steps: "read close write close" },
      { isCorrected: false, steps: "read close close write close" },
    ])("continues in that iteration after a reset to the finally: $steps", async ({ isCorrected, steps }) => {
      const body: Code = (p) => step(p, "read").then(bug);
      const run = await start(closing(around((p) => body(p).then(() => step(p, "write")))));
      if (isCorrected) correctBug();
      await run.reset("close");
      await cluster.advance("10s");
      correctBug();
      if (!isCorrected) await resume(run);
      expect([(await run.get()).Status, ran.join(" ")]).toEqual(["completed", steps]);
      expect(new Set(keys).size).toBe(keys.length);
    });

    test("lets a retry continue after an early resume and a timeout", async () => {
      const body: Code = (p) => step(p, "read").then(bug);
      const run = await start(closing(around((p) => body(p).then(() => step(p, "write")))), { timeout: "1h" });
      await resume(run);
      await cluster.advance("1h");
      correctBug();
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
      correctBug();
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
    correctBug();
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
    correctBug();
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
    correctBug();
    await run.resume();
    await cluster.advance("10s");
    const { Status, Problem } = await run.get();
    expect([Status, Problem, ran.filter((name) => name === "charge").length]).toEqual(["completed", undefined, 2]);
  });

  test.for<[string, Code]>([
    ["in its first turn", locked(unlock)],
    ["after a wait", (p) => p.sleep("1s").then(() => locked(unlock)(p))],
  ])("of a run that was started by its name, %s, is corrected and resumed", async ([, code]) => {
    const job = workflow("job", { version: 1 }, (p) => code(p as unknown as RunContext));
    quietWorker({ workflows: [job] });
    const run = await cluster.client.start(workflow("job"), null, { id: "1" });
    await cluster.advance("5s");
    correctBug();
    const warnings: string[] = [];
    const warned = cluster.newClient({ onWarning: (text) => void warnings.push(text) });
    await warned.run(run.id).resume({ dryRun: true });
    expect(warnings[0]).toContain("catch or finally");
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
    correctBug();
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
    correctBug();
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
    const audit: Interceptor = { workflow: ({ p }, next) => next().finally(() => step(p, "audit")) };
    quietWorker({ workflows: [job], interceptors: [audit] });
    const run = await cluster.client.start(job, null, { id: "1" });
    await cluster.advance("5s");
    correctBug();
    await run.resume();
    await cluster.complete(run.result());
    expect(ran).toEqual(["audit", "charge", "audit"]);
  });

  describe("has executed work in a catch, and the corrected code has a namesake at that position:", () => {
    async function resumeWith(mail: (p: RunContext, text: string) => PromiseLike<unknown>, text = "confirm") {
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
      correctBug();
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
      correctBug();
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
    correctBug();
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
      correctBug();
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

describe("a bug that has passed through a finally around its branch", () => {
  type Part = (p: RunContext, body: Code) => PromiseLike<unknown>;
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

  const sending: Code = (p) =>
    step(p, "read")
      .then(bug)
      .then(() => step(p, "send"));
  const unlocking =
    (body: Code): Code =>
    (p) =>
      Promise.resolve(p.scope(body)).finally(() => step(p, "unlock"));

  async function expectUnlockAtEnd(run: Awaited<ReturnType<typeof start>>) {
    await cluster.advance("10s");
    expect([(await run.get()).Status, ran]).toEqual(["completed", ["send", "unlock"]]);
    expect(new Set(keys).size).toBe(keys.length);
  }

  const resumable = cases.filter(([part, first]) => part.endsWith("loop") || first === "timer");
  describe.for(Object.keys(unlocks))("with %s in that finally", (unlock) => {
    test.for(resumable)("a resume executes it again behind the new work of a %s after a %s", async (shape) => {
      const run = await startBroken(shape, unlock);
      await run.resume();
      await cluster.advance("10s");
      expect([(await run.get()).Problem?.Code, ran], "a resume before the correction").toEqual(["bug", []]);
      correctBug();
      await run.resume();
      await expectUnlockAtEnd(run);
    });
  });

  test.for(cases)("a reset executes it again behind the new work of a %s after a %s", async (shape) => {
    const run = await startBroken(shape);
    correctBug();
    await run.reset("unlock");
    await expectUnlockAtEnd(run);
  });

  test("a resume does not continue without a child that the bug has cancelled", async () => {
    const child = workflow("child", { version: 1 }, (p) => p.sleep("1h"));
    quietWorker({ workflows: [child] });
    const run = await start(
      unlocking(async (p) => {
        p.spawn(child, null);
        await p.sleep("1s");
        bug();
        await step(p, "send");
      }),
    );
    correctBug();
    await run.resume();
    await cluster.advance("10s");
    expect([(await run.get()).Problem?.Code, ran]).toEqual(["code_changed", ["unlock"]]);
  });

  test("a retry after a timeout executes that finally again behind the new work", async () => {
    const run = await start(unlocking(sending), { timeout: "1m" });
    await cluster.advance("1m");
    correctBug();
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
    correctBug();
    await run.resume();
    await cluster.advance("10s");
    expect(ran.join(" ")).toBe(steps);
  });

  test.for(cases)("a retry compensates the cancelled run with a bug in a %s after a %s", async (shape) => {
    const run = await startBroken(shape);
    await run.cancel();
    await cluster.advance("5s");
    correctBug();
    await run.retry();
    await cluster.advance("5s");
    expect(ran).toEqual(["unlock", "refund"]);
    expect(keys.at(-2)).toBe(keys.at(-3));
    expect(await run.get()).toMatchObject({ Status: "cancelled" });
  });
});
