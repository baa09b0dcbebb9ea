/** A replay skips finished steps, but has what they have changed in the variables. */
import { describe, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../../sdk/sdk.js";
import { cluster, quietWorker, until, useTestCluster } from "../../cluster-fixture.js";

useTestCluster();

const paidOf = (p: RunContext) => p.vars.paid as unknown[];

/** The result of the code, read after a replay, and the warnings about its variables. */
async function replayed(code: (p: RunContext) => Promise<unknown>) {
  const order = workflow("order", { version: 1 }, async (p) => {
    const result = await code(p);
    await p.sleep("1h");
    return JSON.parse(JSON.stringify(result)) as unknown;
  });
  const warnings: string[] = [];
  quietWorker({ workflows: [order], warn: (text) => void (text.includes("p.vars") && warnings.push(text)) });
  return { result: await cluster.complete((await cluster.client.start(order, null)).result()), warnings };
}

test.for<[string, (p: RunContext) => Promise<unknown>, unknown]>([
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
])("a replay has what a step %s", async ([, code, result]) => {
  expect(await replayed(code)).toEqual({ result, warnings: [] });
});

test("a replay has what parallel steps have added, and the worker warns that a crash can repeat it", async () => {
  const items = Array.from({ length: 30 }, (_, item) => item);
  const { result, warnings } = await replayed(async (p) => {
    p.vars.paid = [];
    const pay = async (item: number) => {
      for (let n = 0; n < item; n++) await new Promise((resolve) => setImmediate(resolve));
      paidOf(p).push(item);
    };
    await p.map(items, (item, p) => p.step("pay", () => pay(item)), { concurrency: 7 });
    return paidOf(p).toSorted((one, other) => Number(one) - Number(other));
  });
  expect(result).toEqual(items);
  expect(warnings).toEqual([expect.stringMatching(/one of several parallel steps has changed p\.vars\.paid/)]);
});

test("a compensation refunds the charge that a step has noted in the variables", async () => {
  const refunded: unknown[] = [];
  const order = workflow("order", { version: 1 }, async (p) => {
    await p.step("charge", () => void (p.vars.charge = "ch_1"));
    p.defer(() => p.step("refund", () => refunded.push(p.vars.charge)));
    await p.sleep("1h");
    throw new Failure("out of stock");
  });
  quietWorker({ workflows: [order] });
  await cluster.client.start(order, null);
  await cluster.advance("2h");
  expect(refunded).toEqual(["ch_1"]);
});

test("a resume has the change of the step that a bug has followed", async () => {
  const code = (hasBug: boolean) =>
    workflow("order", { version: 1 }, async (p) => {
      p.vars.paid = [];
      await p.step("pay", () => paidOf(p).push(1));
      if (hasBug) throw new TypeError("a bug");
      await p.sleep("1m");
      return p.vars;
    });
  const worker = quietWorker({ workflows: [code(true)] });
  const run = await cluster.client.start(code(true), null);
  await cluster.advance("1h");
  await worker.stop();

  quietWorker({ workflows: [code(false)] });
  await run.resume();
  expect(await cluster.complete(run.result())).toEqual({ paid: [1] });
});

describe("a deployment moves a change out of its step", () => {
  const code = (isMoved: boolean, end: (p: RunContext) => unknown, options = { version: 1, migrate: false }) =>
    workflow("order", options, async (p) => {
      p.vars.paid = [];
      const add = (amount: number) => paidOf(p).push(amount);
      const pay = async (amount: number) =>
        isMoved ? add(await p.step("pay", () => amount)) : p.step("pay", () => add(amount) && amount);
      await Promise.all([pay(30), pay(5)]);
      await p.sleep("1h");
      await end(p);
      return p.vars;
    });

  /** Each of the workflows executes the run for 40 minutes. */
  async function deploy(...workflows: ReturnType<typeof code>[]) {
    const run = await cluster.client.start("order", null);
    for (const one of workflows) {
      const worker = quietWorker({ workflows: [one] });
      await cluster.advance("40m");
      await worker.stop();
    }
    return run;
  }

  test.for([1, 2])("and a run has the change once in version %i", async (version) => {
    const wait = (p: RunContext) => p.sleep("1m");
    const run = await deploy(code(false, wait), code(true, wait, { version, migrate: version > 1 }));
    expect(await run.result()).toEqual({ paid: [30, 5] });
  });

  test("and back, and a run has the change once", async () => {
    const wait = (p: RunContext) => p.sleep("50m");
    const run = await deploy(code(false, wait), code(true, wait), code(false, wait));
    expect(await run.result()).toEqual({ paid: [30, 5] });
  });

  test.for(["reset", "fork"])("and a later %s has the change once", async (verb) => {
    const tip = async (p: RunContext) => paidOf(p).push(await p.step("tip", () => 1));
    const run = await deploy(code(false, tip), code(true, tip));
    quietWorker({ workflows: [code(true, tip)] });
    if (verb === "reset") await run.reset("tip");
    else await cluster.client.fork(run, { from: "tip", id: "fork" });
    const repaired = verb === "fork" ? cluster.client.run("order/fork") : run;
    expect(await cluster.complete(repaired.result())).toEqual({ paid: [30, 5, 1] });
  });

  test.for<[string, (p: RunContext, add: (amount: number) => Promise<unknown>) => Promise<unknown>]>([
    ["has returned to its first value", (p, add) => add(30).then(() => add(-30).then(() => p.sleep("1h")))],
    [
      "decides when the code waits",
      async (p, add) => {
        await add(2);
        while ((p.vars.total as number) > 0) {
          await add(-1);
          if (p.vars.total === 1) await p.sleep("1h");
        }
      },
    ],
  ])("and a total is right that %s", async ([, body]) => {
    const counting = (isMoved: boolean) =>
      workflow("order", { version: 1 }, async (p) => {
        p.vars.total = 0;
        const add = (amount: number) => void (p.vars.total += amount);
        await body(p, (amount) => p.step("add", () => isMoved || add(amount)).then(() => isMoved && add(amount)));
        return p.vars;
      });
    const run = await deploy(counting(false), counting(true));
    expect(await run.result()).toEqual({ total: 0 });
  });
});

describe("a deployment edits a step that has changed a variable", () => {
  type Add = (p: RunContext) => PromiseLike<unknown>;
  const inStep: Add = (p) => p.step("add", () => (p.vars.paid as number[]).push(30) && 30);
  const edited: Add = (p) => p.step("add", () => (p.vars.paid as number[]).push(30) * 30);
  const inHelper: Add = (p) => p.step("add", () => paidOf(p).push(30) && 30);
  const moved: Add = async (p) => paidOf(p).push(await p.step("add", () => 30));
  const tip: Add = (p) => p.step("tip", () => void (p.vars.paid as number[]).push(1));

  const drains = (add: Add) => async (p: RunContext) => {
    await add(p);
    const batch = paidOf(p).splice(0);
    await p.sleep("1h");
    return batch;
  };
  const tips = (add: Add) => async (p: RunContext) => {
    await tip(p);
    await add(p);
    await p.sleep("1h");
    await p.step("close", () => null);
    paidOf(p).push(2);
    return paidOf(p);
  };

  /** The first code begins the run, and the second one ends it. With `from`, the second one gets it through a reset. */
  async function deploy(bodies: readonly Add[], from?: string) {
    const warnings: string[] = [];
    const warn = (text: string) => void (text.includes("p.vars") && warnings.push(text));
    const [first, second] = bodies.map((body) =>
      workflow("order", { version: 1 }, (p) => ((p.vars.paid = []), body(p))),
    );
    const worker = quietWorker({ workflows: [first!] });
    const run = await cluster.client.start("order", null);
    await cluster.advance(from ? "2h" : "10m");
    await worker.stop();
    quietWorker({ workflows: [second!], warn });
    if (from) await run.reset(from);
    return { result: await cluster.complete(run.result()), warnings };
  }

  test.for<[string, Add]>([
    ["in the step", inStep],
    ["in a helper", inHelper],
  ])("and a drained list has the item once that was added %s", async ([, before]) => {
    const warning = expect.stringMatching(/changed p\.vars\.paid was edited.* continues without/) as string;
    expect(await deploy([before, moved].map(drains))).toEqual({ result: [30], warnings: [warning] });
  });

  test("and a drained list keeps the item that the step still adds", async () => {
    expect(await deploy([inStep, edited].map(drains))).toEqual({ result: [30], warnings: [] });
  });

  test("and a text has the moved change once after a reset", async () => {
    const noting = (add: Add) => async (p: RunContext) => {
      p.vars.log = "";
      await add(p);
      await p.step("close", () => null);
      p.vars.log += "closed";
      return p.vars.log as string;
    };
    const before: Add = (p) => p.step("add", () => void (p.vars.log += "paid, "));
    const after: Add = (p) => p.step("add", () => null).then(() => void (p.vars.log += "paid, "));
    expect(await deploy([before, after].map(noting), "close")).toEqual({ result: "paid, closed", warnings: [] });
  });

  describe.for([undefined, "close"])("with a reset to %s", (from) => {
    test.for<[string, Add]>([
      ["moves", moved],
      ["keeps", edited],
    ])("and %s its change, while another step keeps its own", async ([, after]) => {
      expect(await deploy([inStep, after].map(tips), from)).toEqual({ result: [1, 30, 2], warnings: [] });
    });
  });
});

test("a reset keeps the change of a step, although a later step has set the variable back", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    p.vars.isHeld = false;
    await p.step("hold", () => void (p.vars.isHeld = true));
    const wasHeld = await p.step("check", () => p.vars.isHeld === true);
    await p.step("release", () => void (p.vars.isHeld = false));
    return wasHeld;
  });
  quietWorker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  await run.result();
  await run.reset("check");
  expect(await run.result()).toBe(true);
});

test("a reset is refused if it begins a loop again whose counter a step that stays has stored", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    p.vars.stock = 0;
    const selling = p.go((p) =>
      p.loop(0, async (n, p) => {
        p.vars.stock -= 1;
        await p.sleep("1m");
        return n === 0 ? 1 : p.done(null);
      }),
    );
    await p.step("buy", () => (p.vars.stock += 2) as number);
    await p.step("report", () => null);
    await selling;
  });
  quietWorker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  await cluster.complete(run.result());
  await expect(run.reset("report")).rejects.toThrow(/a change of p\.vars\.stock twice.*before the parallel work/);
  expect((await run.reset("report", { dryRun: true, force: true })).Warnings?.join()).toContain("p.vars.stock");
  await run.reset("buy");
  await cluster.complete(run.result());
  expect((await run.get()).Vars).toEqual({ stock: 0 });
});

test("a step that executes again after a crash or a reset is in the list once", async () => {
  let calls = 0;
  const order = workflow("order", { version: 1 }, async (p) => {
    p.vars.paid = [];
    await p.step("first", () => paidOf(p).push("first"));
    await p.step("second", async () => {
      paidOf(p).push("second");
      if (++calls === 1) await new Promise(() => undefined);
    });
    await p.sleep("1m");
    return p.vars;
  });
  const worker = quietWorker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  await until(() => calls === 1);
  worker.kill();
  quietWorker({ workflows: [order] });
  expect(await cluster.complete(run.result())).toEqual({ paid: ["first", "second"] });

  await run.reset("second");
  expect(await cluster.complete(run.result())).toEqual({ paid: ["first", "second"] });
  expect(calls).toBe(3);
});

test("a running step keeps its changes when the code executes again after a refused commit", async () => {
  await cluster.client.closeChannel("done");
  let onRefused = (): void => undefined;
  const isRefused = new Promise<void>((resolve) => (onRefused = resolve));
  const { result } = await replayed(async (p) => {
    p.vars.paid = [];
    const paying = p.step("pay", async () => {
      paidOf(p).push("before");
      await isRefused;
      paidOf(p).push("after");
    });
    await p.step("wait", () => null);
    try {
      p.close("done");
    } catch {
      await p.step("tell", () => onRefused());
    }
    await paying;
    return p.vars;
  });
  expect(result).toEqual({ paid: ["before", "after"] });
});

test("a replay that loses the change of a failed attempt gets a warning", async () => {
  const { warnings } = await replayed((p) =>
    p.step("charge", ({ attempt }) => {
      if (attempt > 1) return null;
      p.vars.isCharged = true;
      throw new Error("the printer is down");
    }),
  );
  expect(warnings).toEqual([expect.stringMatching(/a replay has given p\.vars\.isCharged another .* failed attempt/)]);
});

test("a step that moves too many objects gets a warning", async () => {
  const { warnings } = await replayed((p) => {
    const rows = (p.vars.rows = Array.from({ length: 102 }, (_, id) => ({ id })));
    return p.step("sort", () => rows.reverse().length);
  });
  expect(warnings).toEqual([expect.stringMatching(/a step has moved more than 100 objects of p\.vars\.rows/)]);
});

test("a change that is too large for the journal gets a warning", async () => {
  const { warnings } = await replayed(async (p) => p.step("load", () => (p.vars.text = "x".repeat(40_000)).length));
  expect(warnings[0]).toMatch(/"step load" has changed p\.vars\.text by more than .* a replay loses/);
});

test("a replay that ends with other variables than the run had gets a warning without their values", async () => {
  let executions = 0;
  const { warnings } = await replayed((p) => {
    p.vars.token = `secret ${executions++}`;
    p.vars.stage = "new";
    return Promise.resolve(null);
  });
  expect(warnings).toEqual([expect.stringMatching(/a replay has given p\.vars\.token another value/)]);
  expect(warnings[0]).not.toContain("secret");
});
