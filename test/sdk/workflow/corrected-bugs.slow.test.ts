/** A bug may pass a `catch` or a `finally`. Corrected code continues without their work only after a forced repair. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, until } from "../cluster-fixture.ts";
import { act, bug, correctBug, hasBug, keys, ran, start, step, task } from "./broken-fixture.ts";
import { useBrokenRuns, type Code } from "./broken-fixture.ts";

useBrokenRuns();

type Started = Awaited<ReturnType<typeof start>>;

/** The problem or else the status of the run, and its steps so far, when its workers have had their time. */
async function outcome(run: Started): Promise<[string, string]> {
  await cluster.advance("2m");
  const { Status, Problem } = await run.get();
  return [Problem?.Code ?? Status, ran.join(" ")];
}

async function resumed(run: Started, options?: { force: true }): Promise<[string, string]> {
  await run.resume(options);
  return outcome(run);
}

const charge: Code = (p) => step(p, "charge");
const unlock: Code = (p) => step(p, "unlock");
const buggy =
  (work = charge): Code =>
  async (p) => {
    bug();
    await work(p);
  };
const closing =
  (body: Code, close = unlock): Code =>
  async (p) => {
    try {
      await body(p);
    } finally {
      await close(p);
    }
  };
const catching =
  (body: Code, handle: Code): Code =>
  async (p) => {
    try {
      await body(p);
    } catch (error) {
      await handle(p);
      throw error;
    }
  };
const then =
  (first: Code, next: Code): Code =>
  (p) =>
    first(p).then(() => next(p));
const twice =
  (name: string): Code =>
  (p) =>
    p.loop(0, (n, p) => step(p, `${name}${n}`).then(() => (n === 0 ? 1 : p.done(null))));
const inLoop =
  (body: Code): Code =>
  (p) =>
    p.loop(0, async (n, p) => (n === 0 ? 1 : p.done(await body(p))));
const read: Code = (p) => step(p, "read");
const sleep: Code = (p) => p.sleep("1s");
const mail: Code = (p) => p.call(task, "mail");

describe("work that a bug has led to", () => {
  test.for<[string, Code, string, string]>([
    ["a step", closing(buggy()), "unlock", "charge unlock"],
    ["two steps", closing(buggy(), then(unlock, read)), "unlock read", "charge unlock read"],
    ["an activity", closing(buggy(), mail), "mail", "charge mail"],
    ["a scope", closing(buggy(), (p) => p.scope(unlock, { cancel: "ignore" })), "unlock", "charge unlock"],
    ["a loop", closing(buggy(), twice("unlock")), "unlock0 unlock1", "charge unlock0 unlock1"],
    ["a step and a timer", closing(buggy(), then(unlock, sleep)), "unlock", "charge unlock"],
    ["a step in an iteration", inLoop(closing(buggy())), "unlock", "charge unlock"],
    [
      "steps in two items",
      (p) => p.map([0, 1], (_, p) => closing(buggy())(p)),
      "unlock unlock",
      "charge charge unlock unlock",
    ],
    ["a step around a scope", closing((p) => p.scope(then(read, buggy()))), "read unlock", "charge unlock"],
    ["a step around a branch", closing((p) => p.go(then(sleep, buggy()))), "unlock", "charge unlock"],
    [
      "a step next to a branch that stays",
      (p) => Promise.all([p.go(closing(buggy())), p.go(read)]),
      "read unlock",
      "charge unlock",
    ],
    [
      "a step of a catch, in whose place the code ends",
      catching(
        buggy(() => Promise.resolve()),
        read,
      ),
      "read",
      "",
    ],
    [
      "a call that the corrected code makes too",
      catching(buggy(then(charge, mail)), then(read, mail)),
      "read mail",
      "charge mail",
    ],
  ])("is named, and set aside only by force: %s", async ([, code, before, after]) => {
    const run = await start(code);
    expect(await resumed(run), "before the correction").toEqual(["bug", before]);
    correctBug();
    expect(await resumed(run)).toEqual(["code_changed", before]);
    expect((await run.get()).Problem?.Message).toMatch(/resume with "force" to set aside "(step|spawn|loop)/);
    expect(await resumed(run, { force: true })).toEqual(["completed", `${before} ${after}`.trim()]);
    expect(new Set(keys).size).toBe(keys.length);
  });

  test("is set aside with a codec", async () => {
    const run = await start(closing(buggy()), {}, [encrypted(new Uint8Array(16))]);
    correctBug();
    expect(await resumed(run)).toEqual(["code_changed", "unlock"]);
    expect(await resumed(run, { force: true })).toEqual(["completed", "unlock charge unlock"]);
  });

  test("stays if the corrected code asks for it at once", async () => {
    const run = await start(closing((p) => read(p).then(bug)));
    correctBug();
    expect(await resumed(run)).toEqual(["completed", "read unlock"]);
  });

  test("executes again after a reset to it", async () => {
    const run = await start(closing((p) => p.scope(then(read, buggy()))));
    correctBug();
    await run.reset("unlock");
    expect(await outcome(run)).toEqual(["completed", "read unlock charge unlock"]);
  });

  test("stays listed when a timeout ends the paused run, so its retry needs force", async () => {
    const run = await start(closing(buggy()), { timeout: "1h" });
    correctBug();
    await resumed(run);
    await cluster.advance("1h");
    await run.retry({ force: true });
    expect((await outcome(run))[1]).toMatch(/^unlock/);
  });

  test.for(["cancel", "timeout"])("does not keep a forced repair from compensating after a %s", async (how) => {
    const deferring: Code = (p) => Promise.resolve(p.defer(() => step(p, "refund")));
    const run = await start(then(deferring, closing(then(read, buggy()))), { timeout: "1h" });
    if (how === "cancel") await run.cancel();
    await cluster.advance("1h");
    correctBug();
    await run.retry();
    expect(await outcome(run)).toEqual(["code_changed", "read unlock"]);
    const status = how === "cancel" ? "cancelled" : "failed";
    expect(await resumed(run, { force: true })).toEqual([
      status,
      expect.stringMatching(/^read unlock( unlock)? refund$/),
    ]);
  });

  describe("and that the end of the run has hidden", () => {
    const refund = (p: RunContext) =>
      p.step("refund", ({ idempotencyKey }) => {
        act("refund", idempotencyKey);
        if (hasBug) throw new Failure("the bank declines");
      });
    const hiding = closing(
      buggy(),
      then(unlock, (p) => p.sleep("1h")),
    );
    const failing: Code = (p) => sleep(p).then(() => Promise.reject(new Failure("no stock")));

    test.for<[string, Code]>([
      ["failed", (p) => Promise.all([p.go(hiding), failing(p)])],
      ["cancelled", hiding],
      [
        "failed",
        catching(
          buggy(() => Promise.resolve()),
          then(unlock, failing),
        ),
      ],
    ])("leaves its name to the compensation of a run that has %s (%$)", async ([status, code]) => {
      const run = await start((p) => {
        p.defer(() => refund(p));
        return code(p);
      });
      await run.cancel();
      expect(await outcome(run)).toEqual(["owed", "unlock refund"]);
      correctBug();
      await run.retry();
      expect(await outcome(run)).toEqual(["code_changed", "unlock refund"]);
      expect(await resumed(run, { force: true })).toEqual([status, "unlock refund refund"]);
      expect(keys[2]).toBe(keys[1]);
    });
  });
});

describe("a namesake in the corrected code", () => {
  const invoice: Code = (p) => p.step("notify", ({ idempotencyKey }) => act("invoice", idempotencyKey));
  const sorry: Code = (p) => p.step("notify", ({ idempotencyKey }) => act("sorry", idempotencyKey));

  test("does not get the result of a step of the catch", async () => {
    const run = await start(catching(buggy(invoice), sorry));
    correctBug();
    expect(await resumed(run)).toEqual(["code_changed", "sorry"]);
    expect(await resumed(run, { force: true })).toEqual(["completed", "sorry invoice"]);
    expect(keys[1]).not.toBe(keys[0]);
  });

  test.for<[string, Code, string]>([
    ["in the same turn", () => Promise.resolve(), "bob cy"],
    ["in a later turn", (p) => step(p, "look"), "look look look bob cy"],
  ])("does not get the result of a function that has shared its scope %s", async ([, before, done]) => {
    const run = await start(async (p) => {
      const charges = ["ann", "bob", "cy"].map(async (who) => {
        await before(p);
        if (who === "ann") bug();
        await p.step("charge", ({ idempotencyKey }) => act(who, idempotencyKey));
      });
      for (const one of await Promise.allSettled(charges)) if (one.status === "rejected") throw one.reason;
    });
    correctBug();
    expect(await resumed(run)).toEqual(["code_changed", done]);
    expect((await run.get()).Problem?.Message).toMatch(/set aside "step charge" \(\d\), "step charge" \(\d\)/);
  });

  test("does not get the end of a sleep of the catch", async () => {
    const run = await start(catching(buggy(then((p) => p.sleep("3d"), charge)), sleep));
    correctBug();
    expect(await resumed(run)).toEqual(["code_changed", ""]);
    expect(await resumed(run, { force: true })).toEqual(["waiting", ""]);
  });

  /** Builds the function from its text, because the compiler of the tests would remove its formatting. */
  async function deployed(before: string, after: string): Promise<[string, string]> {
    const jobOf = (text: string) => {
      // eslint-disable-next-line @typescript-eslint/no-implied-eval -- The text is that of this test.
      const build = new Function("act", "bug", "guarded", `return ${text}`) as (...given: unknown[]) => Code;
      const guarded = (body: () => Promise<void>, handle: () => Promise<void>) => catching(body, handle)(null as never);
      const code = build((name: string) => act(name, ""), bug, guarded);
      return workflow("job", { version: 1 }, code as () => Promise<unknown>);
    };
    const worker = quietWorker({ workflows: [jobOf(before)] });
    const run = await cluster.client.start(jobOf(before), null);
    await cluster.advance("5s");
    await worker.stop();
    correctBug();
    quietWorker({ workflows: [jobOf(after)] });
    return resumed(run);
  }

  test("is no reason to pause if the correction has edited a step before each catch", async () => {
    const code = (text: string) => `async (p) => { await p.step("a", () => act("${text}")); bug(); try {} finally {} }`;
    expect(await deployed(code("old"), code("new"))).toEqual(["completed", "old"]);
  });

  test("is no reason to pause if the correction has only formatted a step", async () => {
    const code = (step: string) => `async (p) => { try {} catch {} await p.step("a", ${step}); bug(); }`;
    const formatted = `(context) => {\n  // It is 'new'.\n  act('old',);\n}`;
    expect(await deployed(code(`context=>{act("old")}`), code(formatted))).toEqual(["completed", "old"]);
  });

  test("pauses even if the correction has removed the catch", async () => {
    const body = `bug(); await p.step("a", () => act("invoice"))`;
    const before = `async (p) => { try { ${body} } catch (error) { await p.step("a", () => act("sorry")); throw error } }`;
    expect(await deployed(before, `async (p) => { ${body} }`)).toEqual(["code_changed", "sorry"]);
  });

  test("pauses even if the catch is in another function", async () => {
    const body = `async () => { bug(); await p.step("a", () => act("invoice")) }`;
    const code = `(p) => guarded(${body}, () => p.step("a", () => act("sorry")))`;
    expect(await deployed(code, code)).toEqual(["code_changed", "sorry"]);
  });
});

describe("a bug pauses the run where it leaves", () => {
  test.for<[string, (body: Code) => Code]>([
    ["an item", (body) => (p) => p.map([1], (_, p) => body(p))],
    ["an iteration", inLoop],
    ["an inner iteration", (body) => inLoop(inLoop(body))],
  ])("%s, so a finally around that needs no force", async ([, around]) => {
    const run = await start(closing(around(then(read, buggy()))));
    expect(await resumed(run)).toEqual(["bug", "read"]);
    correctBug();
    expect(await resumed(run)).toEqual(["completed", "read charge unlock"]);
  });
});

describe("a step that runs next to a bug", () => {
  async function startBeside(end: (signal: AbortSignal) => unknown, options: object = {}) {
    let isAtBug = false;
    const slow = (p: RunContext) =>
      p.step(
        "slow",
        async ({ attempt, idempotencyKey, signal }) => {
          act(`slow${attempt}`, idempotencyKey);
          await until(() => isAtBug);
          return attempt === 1 ? end(signal) : "again";
        },
        options,
      );
    const meetBug = () => {
      isAtBug = true;
      bug();
    };
    const code: Code = (p) =>
      p.scope((p) => Promise.all([slow(p).catch((error: Failure) => error.code), read(p).then(meetBug)]));
    const run = await start(code);
    expect(await outcome(run)).toEqual(["bug", "slow1 read"]);
    correctBug();
    await run.resume();
    return ((await cluster.complete(run.result())) as unknown[])[0];
  }

  test.for<[string, (signal: AbortSignal) => unknown, string]>([
    ["is not aborted, and keeps its result", (signal) => String(signal.aborted), "false"],
    ["keeps its failure", () => Promise.reject(new Failure("no", { code: "declined" })), "declined"],
    ["has its next attempt after an error", () => Promise.reject(new Error("down")), "again"],
    ["is lost if it hangs for a minute", () => new Promise(() => undefined), "again"],
  ])("%s", async ([, end, result]) => {
    expect(await startBeside(end)).toBe(result);
  });

  test("keeps the result of its only attempt", async () => {
    expect(await startBeside(() => "done", { retry: { attempts: 1 } })).toBe("done");
  });
});
