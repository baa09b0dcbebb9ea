/** Corrected code continues or compensates a run whose bug has executed the work of a `catch`. */
import { describe, expect, test } from "vitest";
import { type RunContext } from "../../../../sdk/sdk.js";
import { cluster } from "../../cluster-fixture.js";
import {
  act,
  bug,
  correctBug,
  hasBug,
  keys,
  ran,
  start,
  step,
  useBrokenRuns,
  warnings,
  type Code,
} from "./broken-fixture.js";

useBrokenRuns();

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
  const named = (p: RunContext, name: string, what: string) =>
    p.step(name, ({ idempotencyKey }) => act(what, idempotencyKey));

  async function resumed(code: Code) {
    const run = await start(code);
    correctBug();
    await run.resume();
    await cluster.advance("10s");
    return run;
  }

  async function retried(code: Code, how: "cancel" | "timeout") {
    const run = await start(code, { timeout: "1m" });
    if (how === "cancel") await run.cancel();
    await cluster.advance("1m");
    correctBug();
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
    const item = async (p: RunContext, n: number) => {
      if (n === 1) bug();
      await named(p, "charge", `charge${n}`);
    };
    const run = await resumed((p) => Promise.all([item(p, 1), item(p, 2)]).finally(() => step(p, "unlock")));
    expect([(await run.get()).Problem?.Code, ran.join(" ")]).toEqual(["code_changed", "charge2 unlock"]);
  });

  test.for<[string, Code]>([
    ["at the end of its try", (p) => catching(charging(nothing))(p).then(() => ship(p))],
    ["in a scope", catching((p) => p.scope(charging(ship)))],
    [
      "with a timer first",
      catching(
        (p) => p.go(charging(ship)),
        (p) => p.sleep("1s").then(() => alert(p)),
      ),
    ],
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
