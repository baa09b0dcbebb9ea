/** A step of 0.5.0 could change the variables. Its run continues with these changes, and with those of its later steps. */
import { describe, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../../sdk/cluster-fixture.ts";
import { logger, useLeftRuns, type Code } from "./left-runs.ts";

useTestCluster();
const leftRun = useLeftRuns("step-vars", "30m");

const paidOf = (p: RunContext) => p.vars.paid as unknown[];

/** A worker of 0.5.0 executes the run for half an hour, and today's worker continues. */
async function handedOver(code: Code) {
  const run = await leftRun(code);
  cluster.worker({ workflows: [workflow("order", { version: 1 }, code)], logger, cached: 0 });
  await cluster.advance("5h");
  return run;
}

describe.for<[string, Code, unknown]>([
  [
    "has set or deleted",
    async (p) => {
      p.vars.due = 30;
      await p.step("charge", () => void (p.vars.charge = "ch_1"));
      await p.step("book", () => delete p.vars.due);
      return p.vars;
    },
    { charge: "ch_1" },
  ],
  [
    "has added to a list, between two changes of the code",
    async (p) => {
      const paid = (p.vars.paid = [1]);
      await p.step("pay", () => paid.push(2));
      paid.push(3);
      return [paid, p.vars];
    },
    [[1, 2, 3], { paid: [1, 2, 3] }],
  ],
  [
    "has put in the place of a list, and the old list stays",
    async (p) => {
      const initial = (p.vars.paid = [1]);
      await p.step("pay", () => void (p.vars.paid = [...initial, 2]));
      return [initial, p.vars];
    },
    [[1], { paid: [1, 2] }],
  ],
  [
    "has put in two places, as one object",
    async (p) => {
      p.vars.paid = [];
      await p.step("pay", () => paidOf(p).push((p.vars.last = { id: "ch_1" })));
      Object.assign(p.vars.last as object, { isBooked: true });
      return paidOf(p);
    },
    [{ id: "ch_1", isBooked: true }],
  ],
  [
    "has moved to another list, as the object that the code refers to",
    async (p) => {
      const open = [{ id: 1 }, { id: 2 }, { id: 3 }];
      Object.assign(p.vars, { open, paid: [] });
      for (const item of open.slice(0, 2)) {
        await p.step("pay", () => paidOf(p).push(Object.assign(open.shift() ?? {}, { isPaid: true })));
        Object.assign(item, { isBooked: true });
      }
      return p.vars;
    },
    { open: [{ id: 3 }], paid: [1, 2].map((id) => ({ id, isPaid: true, isBooked: true })) },
  ],
  [
    "has left in a filtered list, as the objects that the code refers to",
    async (p) => {
      const items = (p.vars.open = [{ id: 1 }, { id: 2 }, { id: 3 }]);
      for (const item of items.slice(1)) {
        await p.step("pay", () => void (p.vars.open = (p.vars.open as unknown[]).filter((one) => one !== item)));
        await p.sleep("1m");
      }
      return [p.vars, (p.vars.open as unknown[]).includes(items[0]), items.length];
    },
    [{ open: [{ id: 1 }] }, true, 3],
  ],
  [
    "has changed before it failed",
    async (p) => {
      const declined = () => {
        p.vars.reason = "expired";
        throw new Failure("declined");
      };
      await p.step("charge", declined).then(null, () => null);
      return p.vars;
    },
    { reason: "expired" },
  ],
  [
    "has assigned in the open iteration",
    (p) =>
      p.loop<number, unknown>(0, async (n, p) => {
        await p.step("pay", () => void (p.vars.paid = [n]));
        await p.sleep("1m");
        return n === 1 ? p.done(p.vars) : n + 1;
      }),
    { paid: [1] },
  ],
])("what a step %s", ([, code, result]) => {
  test("is in today's replay", async () => {
    const run = await handedOver(async (p) => {
      const got = await code(p);
      await p.sleep("1h");
      return JSON.parse(JSON.stringify(got)) as unknown;
    });
    expect(await run.get()).toMatchObject({ Status: "completed", Output: result });
  });
});

test("the later steps of such a run may still change them", async () => {
  const run = await handedOver(async (p) => {
    p.vars.paid = [];
    for (const amount of [1, 2, 3]) {
      await p.step("pay", () => paidOf(p).push(amount));
      await p.sleep("1h");
    }
    return p.vars;
  });
  expect(await run.get()).toMatchObject({ Status: "completed", Output: { paid: [1, 2, 3] } });
});

test("a repair needs force if a loop of such a run has run next to other code", async () => {
  const count = (p: RunContext) => (p.vars.n = Number(p.vars.n ?? 0) + 1);
  const run = await handedOver(async (p) => {
    void p.go((p) =>
      p.loop<number, null>(0, async (n, p) => (await p.sleep("1m"), count(p), n === 900 ? p.done(null) : n + 1)),
    );
    await p.sleep("90s");
    count(p);
    await p.step("ship", () => null);
    await p.sleep("30d");
  });
  await expect(run.reset("ship")).rejects.toThrow(/p\.vars\.n.*"force"/);
});
