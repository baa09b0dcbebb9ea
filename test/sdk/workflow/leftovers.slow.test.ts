/** A failed run stores what its code has asked for only because of the failure. */
import { describe, expect, test } from "vitest";
import { runOf, type RunData } from "../../../runs/format/run.ts";
import { Failure, type RunContext } from "../../../sdk/sdk.ts";
import { cluster } from "../cluster-fixture.ts";
import { act, correctBug, hasBug, ran, start, step, useBrokenRuns, type Code } from "./broken-fixture.ts";

useBrokenRuns();

const fragile = (p: RunContext, name: string) =>
  p.step(name, ({ idempotencyKey }) => {
    if (hasBug) throw new Failure(`${name} is down`);
    return act(name, idempotencyKey);
  });

async function followed(code: Code, options: object = {}): Promise<readonly string[] | undefined> {
  const run = await start(code, options);
  await cluster.advance("1h");
  expect((await run.get()).Status).toBe("failed");
  const { Data } = await cluster.newClient().getState(run.id);
  return runOf(Data as unknown as RunData)?.followed;
}

const cleaning =
  (code: Code, cleanUp: Code = (p) => step(p, "unlock")): Code =>
  async (p) => {
    try {
      await code(p);
    } finally {
      await cleanUp(p);
    }
  };
const ship: Code = (p) => fragile(p, "ship");

describe("the list of a failed run", () => {
  test.each<[string, Code, string[]]>([
    ["nothing after a failed step", (p) => step(p, "charge").then(() => ship(p)), []],
    ["no step that has run next to the failure", (p) => Promise.all([ship(p), step(p, "charge")]), []],
    ["the step of a finally", cleaning(ship), ["2"]],
    ["a failed step of a finally", cleaning(ship, (p) => fragile(p, "unlock").catch(() => null)), ["2"]],
    ["the steps of a branch in a finally", cleaning(ship, (p) => p.go((p) => step(p, "unlock"))), ["2.1"]],
    ["the finally of a failed iteration", (p) => p.loop(0, (_, p) => cleaning(ship)(p).then(() => 0)), ["1@0.2"]],
    [
      "no later step of a branch that shares its p with the finally",
      async (p) => {
        const other = async () => {
          await p.sleep("1s");
          await step(p, "mail");
        };
        const [first] = await Promise.allSettled([cleaning(ship)(p), other()]);
        if (first.status === "rejected") throw first.reason;
      },
      ["3"],
    ],
  ])("has %s", async (_, code, ops) => {
    expect(await followed(code)).toEqual(ops);
  });

  test("has the step that a timeout has led to", async () => {
    expect(
      await followed(
        cleaning((p) => p.sleep("1 day")),
        { timeout: "1m" },
      ),
    ).toEqual(["2"]);
  });
});

describe("a map that collects its errors", () => {
  const items = Array.from({ length: 12 }, (_, item) => item);
  let running = 0;
  let runningMax = 0;
  const sending: Code = async (p) => {
    const send = (item: number, p: RunContext) =>
      p.step("send", async ({ idempotencyKey }) => {
        runningMax = Math.max(runningMax, ++running);
        await new Promise((resolve) => setImmediate(resolve));
        running -= 1;
        if (hasBug && item % 2 === 1) throw new Failure("no such address");
        act(`send ${item}`, idempotencyKey);
      });
    const results = await p.map(items, (item, p) => send(item, p).catch((error: unknown) => error), { concurrency: 2 });
    const errors = results.filter((result) => result !== undefined);
    if (errors.length > 0) throw new Failure("some have failed", { cause: new AggregateError(errors) });
  };

  test("has no leftovers, although more items have failed than its window holds", async () => {
    expect(await followed(sending)).toEqual([]);
  });

  test("repeats only its failed items in a retry, and no more at once than its window holds", async () => {
    const run = await start(sending);
    correctBug();
    runningMax = 0;
    await run.retry();
    await cluster.complete(run.result());
    expect(ran.toSorted()).toEqual(items.map((item) => `send ${item}`).toSorted());
    expect(runningMax).toBe(2);
  });
});
