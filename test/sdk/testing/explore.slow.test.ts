/**
 * Explorations: code that bears everything is let pass, code that does not is found, with a short plan.
 */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { explore, type ExploreOptions, type TestCluster } from "../../../src/testing/testing.ts";
import { readPlan, simplerPlans, writePlan } from "../../../src/testing/plan.ts";

/** A shop over something outside that counts, whose every line may be the last of its worker. */
function shop(book: (key: string) => void) {
  return workflow("shop", { version: 1 }, async (p: RunContext, items: number) => {
    const order = await p.step("order", () => items);
    const paid = await p.select({ paid: p.recv<number>("paid"), late: p.after("1 day") });
    if (paid.tag === "late") return "late";
    await p.step("book", ({ idempotencyKey }) => book(idempotencyKey));
    return `${order} items`;
  });
}

async function buy({ client }: TestCluster): Promise<string> {
  const started = await client.start(
    shop(() => undefined),
    3,
    { id: "1" },
  );
  await client.send("paid", 30, { wait: "1h" });
  return started.result();
}

test("code that bears everything is let pass, after a death before and behind each commit", async () => {
  let keys = new Set<string>();
  const { runs, putBacks: commits } = await explore(
    shop((key) => keys.add(key)),
    {
      runs: 10,
      scenario: async (cluster) => {
        keys = new Set();
        expect(await buy(cluster)).toBe("3 items");
        expect(keys.size).toBe(1);
      },
    },
  );
  expect(commits).toBeGreaterThan(1);
  const steps = 2;
  expect(runs).toBe(1 + 2 * commits + steps + 10);
});

test("what is done twice is found, and the plan that shows it plays it again", async () => {
  let count = 0;
  const scenario = async (cluster: TestCluster) => {
    count = 0;
    await buy(cluster);
    expect(count).toBe(1);
  };
  const error = (await explore(
    shop(() => void (count += 1)),
    { scenario },
  ).then(null, (thrown: unknown) => thrown)) as Error;
  const [, plan = ""] = /plan: "([^"]*)"/.exec(error.message) ?? [];
  // One death, behind the step and before its result is stored.
  expect(plan).toMatch(/^0!\d+b$/);
  expect(error.message).toMatch(
    /the worker dies after "step book" of shop\/1, before that is stored\nexpected 2 to be 1/,
  );
  const again = () =>
    explore(
      shop(() => void (count += 1)),
      { scenario, plan },
    );
  for (let n = 0; n < 3; n++) await expect(again()).rejects.toThrow("expected 2 to be 1");
});

test("code that does not repeat is found without any mishap", async () => {
  let runs = 0;
  const moody = workflow("moody", { version: 1 }, async (p) => {
    if (runs++ % 2 === 0) await p.sleep("1s");
    await p.recv("word");
  });
  const scenario = async ({ client }: TestCluster) => {
    runs = 0;
    const started = await client.start(moody, null, { id: "1" });
    await client.send("word", 1, { wait: "1h" });
    await started.result();
  };
  await expect(explore(moody, { scenario, plan: "1" })).rejects.toThrow(
    /journal has "time", the code now asks for "recv word"/,
  );
});

test("a race that one order of events wins is found", async () => {
  // Whoever comes second is forgotten: right only if the order of two senders is always the same.
  const first = workflow("first", { version: 1 }, async (p) => p.recv<string>("words"));
  const scenario = async ({ client }: TestCluster) => {
    const started = await client.start(first, null, { id: "1" });
    const wait = { wait: "1h" };
    void client.send("words", "a", wait).catch(() => undefined);
    void client.send("words", "b", wait).catch(() => undefined);
    expect(await started.result()).toBe("a");
  };
  await expect(explore(first, { scenario })).rejects.toThrow(/plan: "\d+"/);
});

/** Something outside, as the steps of the planted bugs leave it. */
let outside = { count: 0, keys: new Set<string>() };

interface Planted {
  readonly bug: string;
  readonly run: (p: RunContext) => Promise<unknown>;
  /** What must be there in the end, given the result of the run, or the code of its error. */
  readonly isRight: (result: unknown) => boolean;
  readonly options?: Partial<ExploreOptions>;
  readonly finds: RegExp;
}

const planted: readonly Planted[] = [
  {
    bug: "forgets to cancel the booking if the payment fails",
    run: async (p) => {
      await p.step("book", () => void (outside.count = 1));
      const isPaid = await p.step("pay", () => true).catch(() => false);
      return isPaid ? "booked" : "not booked";
    },
    isRight: (result) => outside.count === Number(result === "booked"),
    options: { failSteps: ["pay"] },
    finds: /plan: "0!2e".*\n2e: "step pay" of planted\/1 fails at every attempt\n/,
  },
  {
    bug: "a cancellation interrupts its refund",
    run: async (p) => {
      try {
        await p.step("pay", () => void (outside.count = 1));
        await p.sleep("5s");
        throw new Failure("no stock");
      } catch {
        await p.sleep("1s");
        await p.step("refund", () => void (outside.count = 0));
      }
    },
    isRight: () => outside.count === 0,
    options: { cancel: true },
    finds: /plan: "0!\dc".*\n\dc: the run is cancelled after "time" of planted\/1\n/,
  },
  {
    bug: "looks whether it has paid, then pays",
    run: async (p) =>
      p.scope((part) =>
        part.step("pay", async ({ idempotencyKey }) => {
          if (outside.keys.has(idempotencyKey)) return;
          await Promise.resolve();
          outside.keys.add(idempotencyKey);
          outside.count += 1;
        }),
      ),
    isRight: () => outside.count === 1,
    finds: /plan: "0!1s".*\n1s: a worker that was taken for dead does "step pay" of planted\/1 while/,
  },
  {
    bug: "does not await a send",
    run: async (p) => {
      void p.send("told", 1);
      await p.sleep("1s");
    },
    isRight: () => true,
    finds: /plan: "0".*\n.*"send told" is neither awaited nor selected/,
  },
];

test.each(planted)("found: $bug", async ({ run, isRight, options, finds }) => {
  const one = workflow("planted", { version: 1 }, run as (p: RunContext) => Promise<null>);
  const scenario = async ({ client }: TestCluster) => {
    outside = { count: 0, keys: new Set() };
    const { id } = await client.start(one, null, { id: "1" });
    if (options?.cancel) await client.run(id).cancel();
    const result = await client
      .run(id)
      .result()
      .catch((error: Failure) => error.code);
    expect(isRight(result)).toBe(true);
  };
  // Each fault alone shows it.
  await expect(explore(one, { scenario, runs: 0, ...options })).rejects.toThrow(finds);
  // Without the option, the same code is let pass.
  if (options) await explore(one, { scenario, runs: 0 });
});

test("what correct code leaves unfinished is let pass", async () => {
  const patient = workflow("patient", { version: 1 }, async (p) => {
    const later = p.send("later", 1);
    const slow = p.step("slow", () => new Promise((resolve) => setTimeout(resolve, 20, "slow")));
    const first = await Promise.race([slow, p.recv("word")]);
    await later;
    return first;
  });
  await explore(patient, {
    runs: 5,
    scenario: async ({ client }) => {
      const started = await client.start(patient, null, { id: "1" });
      await client.send("word", "quick", { wait: "1h" });
      await client.recv("later", { wait: "1h" });
      expect(["quick", "slow"]).toContain(await started.result());
    },
  });
});

test("a plan is a text", () => {
  for (const text of ["0", "7!3b", "12!1a,2b,30d,31l", "0!2c,2s,3f,4e"]) expect(writePlan(readPlan(text))).toBe(text);
  for (const text of ["", "x", "1!", "1!3x", "1!a"]) expect(() => readPlan(text)).toThrow(RangeError);
  expect(readPlan("7!3b,5a")).toEqual({ seed: 7, faults: ["3b", "5a"] });
  expect(simplerPlans(readPlan("7!3b,5l")).map(writePlan)).toEqual(["7", "7!5l", "7!3b", "0!3b,5l", "7!3b,5a"]);
  expect(simplerPlans(readPlan("0"))).toEqual([]);
});

test("no fault executes a step with one attempt twice", async () => {
  let sent = 0;
  const mail = workflow("mail", { version: 1 }, (p) => p.step("send", () => ++sent, { retry: { attempts: 1 } }));
  async function scenario({ client }: TestCluster): Promise<void> {
    sent = 0;
    await (await client.start(mail, null)).result().catch(() => undefined);
    expect(sent).toBeLessThanOrEqual(1);
  }
  expect((await explore(mail, { scenario, runs: 5 })).runs).toBeGreaterThan(5);
});
