/** What a retry does with a child that the code has started after the failure or the timeout which the retry removes. */
import { describe, expect, test } from "vitest";
import { activity, encrypted, Failure, implement, workflow, type RunContext } from "../../../../sdk/sdk.js";
import { cluster, quietWorker } from "../../../sdk/cluster-fixture.js";
import { begin, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "../stage.js";

useStage();

const childOf = (code: Code) => workflow("child", { version: 1 }, code);
const ignore = () => undefined;
const allFailed = (errors: unknown[]) => new Failure("all have failed", { cause: new AggregateError(errors) });

/** @returns the dry run */
async function retry() {
  const dryRun = await cluster.client.previewRetry(id);
  await repair(() => cluster.client.run(id).retry());
  return dryRun;
}

/** A bank that charges once for each key. The result has the keys whose charges stand. */
function newBank() {
  const charged = new Set<string>();
  const refunded = new Set<string>();
  const charge = (p: RunContext) =>
    p.step("charge", ({ idempotencyKey }) => {
      charged.add(idempotencyKey);
      return idempotencyKey;
    });
  const refundable = async (p: RunContext) => {
    const key = await charge(p);
    p.defer(() => p.step("refund", () => void refunded.add(key)));
  };
  return { charge, refundable, standing: () => [...charged].filter((key) => !refunded.has(key)) };
}

describe("the dry run lists the finished steps that the successor of a late child may repeat:", () => {
  const mailer = workflow("mailer", { version: 1 }, (p) => effect(p, "mail"));
  const failing = workflow("failing", { version: 1 }, (p) => effect(p, "mail").then(() => fragile(p, "file")));
  const middle = childOf((p) => p.call(mailer, null));

  test.for<[string, Code, string[]]>([
    ["a completed child", (p) => p.call(mailer, null), ["mail"]],
    ["a grandchild", (p) => p.call(middle, null), ["mail"]],
    ["a failed child", (p) => p.call(failing, null).then(null, ignore), ["mail"]],
    ["but not a child that the code finds again", (p) => p.call(middle, null, { id: "1" }), []],
  ])("%s", async ([, call, repeated]) => {
    const main: Code = async (p) => {
      const [first] = await Promise.allSettled([fragile(p, "pay")]);
      await call(p);
      if (first.status === "rejected") throw first.reason;
    };
    await begin(main, { workflows: [mailer, failing, middle] });
    const { MaybeAgain } = await retry();
    const listed = MaybeAgain.filter(({ Kind, Status }) => Kind === "step" && Status === "completed");
    expect(listed).toMatchObject(repeated.map((Name) => ({ Name, Keys: "same" })));
    expect(did.filter((step) => step === "mail")).toEqual(["mail", ...repeated]);
  });
});

test.for([1, 2])("only the refunded run gets new keys, %i levels below a completed late child", async (depth) => {
  const bank = newBank();
  const order = workflow("order", { version: 1 }, (p) => bank.refundable(p).then(() => fragile(p)));
  const tolerate: Code = (p) => p.call(order, null).then(null, ignore);
  const middle = workflow("middle", { version: 1 }, tolerate);
  const child = childOf((p) => bank.charge(p).then(() => (depth === 1 ? tolerate(p) : p.call(middle, null))));
  const main: Code = async (p) => {
    const [first] = await Promise.allSettled([fragile(p, "pay")]);
    await p.call(child, null);
    if (first.status === "rejected") throw first.reason;
  };
  await begin(main, { workflows: [child, middle, order] });
  const charges = (await retry()).MaybeAgain.filter(({ Name }) => Name === "charge");
  expect([did, bank.standing().length]).toEqual([["pay", "ship"], 2]);
  expect(charges.map(({ Keys }) => Keys)).toEqual(["same", "new"]);
});

test("the dry run warns that the work of a finally gets a new key if the retry does more before it", async () => {
  const bank = newBank();
  const order: Code = (p) => fragile(p).then(() => effect(p, "mail"));
  await begin((p) => Promise.resolve(order(p)).finally(() => bank.charge(p)));
  const { Warnings } = await retry();
  expect(bank.standing()).toHaveLength(2);
  expect(Warnings).toContainEqual(expect.stringMatching(/"charge".* gets a new key/));
});

describe("a call in a catch does not continue, if the retry avoids that catch:", () => {
  const apology = activity("mail", "apologize");
  const apologize = implement(apology, () => {
    if (outside.isDown) throw new Failure("the mail is down");
    did.push("apologize");
  });
  const child = childOf((p) => fragile(p, "apologize"));

  test.for<[string, Code]>([
    ["a child", (p) => p.call(child, null)],
    ["a child with an ID from the code", (p) => p.call(child, null, { id: "1" })],
    ["an activity", (p) => p.call(apology, null)],
  ])("%s", async ([, call]) => {
    const main: Code = (p) =>
      fragile(p).then(null, async (error) => {
        await call(p).then(null, ignore);
        throw error;
      });
    await begin(main, { workflows: [child], activities: [apologize] });
    const { Again, MaybeAgain } = await retry();
    expect(did).toEqual(["ship"]);
    expect(Again.map(({ Name }) => Name)).toEqual(["ship"]);
    expect(MaybeAgain.map(({ Name }) => Name).join()).toContain("apologize");
  });
});

test.for([
  ["charge", false],
  ["charge", true],
  ["refundable", false],
  ["refundable", true],
] as const)(
  "calls that have failed one after another each have one charge: %s, with IDs: %s",
  async ([kind, hasIds]) => {
    const bank = newBank();
    const child = childOf((p) => bank[kind](p).then(() => fragile(p)));
    const main: Code = async (p) => {
      const errors: unknown[] = [];
      for (const key of ["a", "b", "c"])
        await p.call(child, null, hasIds ? { id: key } : {}).then(null, (error) => errors.push(error));
      if (errors.length > 0) throw allFailed(errors);
      return "done";
    };
    await begin(main, { workflows: [child] });
    await retry();
    expect([await outputOf(), did, bank.standing().length]).toEqual(["done", ["ship", "ship", "ship"], 3]);
  },
);

test("a child that starts again does not rely on the charge that its predecessor has refunded", async () => {
  const bank = newBank();
  const grandchild = workflow("grandchild", { version: 1 }, (p) => bank.refundable(p).then(() => fragile(p, "book")));
  const child = childOf((p) => p.call(grandchild, null));
  const main: Code = async (p) => {
    const [first] = await Promise.allSettled([fragile(p)]);
    await p.call(child, null).then(null, ignore);
    await effect(p, "log");
    if (first.status === "rejected") throw first.reason;
  };
  await begin(main, { workflows: [child, grandchild] });
  const { MaybeAgain } = await retry();
  expect(bank.standing()).toHaveLength(1);
  expect(MaybeAgain).toContainEqual(expect.objectContaining({ Name: "child", Keys: "new" }));
});

describe("with IDs from the code", () => {
  const orderOf = (pay: (p: RunContext) => Promise<unknown>) =>
    workflow("order", { version: 1 }, (p, name: string) => pay(p).then(() => fragile(p, name)));

  test("a fallback does not continue beside the call that it has replaced", async () => {
    const bank = newBank();
    const order = orderOf(bank.refundable);
    const main: Code = (p) =>
      p.call(order, "card", { id: "card" }).then(null, async (first) => {
        await p
          .call(order, "invoice", { id: "invoice" })
          .then(null, (second) => Promise.reject(allFailed([first, second])));
      });
    await begin(main, { workflows: [order] });
    await retry();
    expect([did, bank.standing().length]).toEqual([["card"], 1]);
  });

  test.for([
    ["charge", 2],
    ["refundable", 1],
  ] as const)("another child does not get the keys of the one in a catch: %s", async ([kind, standing]) => {
    const bank = newBank();
    const order = orderOf(bank[kind]);
    const main: Code = async (p) => {
      await fragile(p, "check").then(null, async (error) => {
        await p.call(order, "fee", { id: "fee" }).then(null, ignore);
        throw error;
      });
      await p.call(order, "goods", { id: "goods" });
    };
    await begin(main, { workflows: [order] });
    await retry();
    expect([did, bank.standing().length]).toEqual([["check", "goods"], standing]);
  });

  test("a child keeps its keys if the code now starts it at another operation", async () => {
    const bank = newBank();
    const order = orderOf(async (p) => bank.charge(p));
    const main: Code = async (p) => {
      const errors: unknown[] = [];
      const note = (error: unknown) => errors.push(error);
      await fragile(p, "check").then(() => effect(p, "log"), note);
      await p.call(order, "goods", { id: "goods" }).then(null, note);
      if (errors.length > 0) throw allFailed(errors);
    };
    await begin(main, { workflows: [order] });
    await retry();
    expect([did, bank.standing().length]).toEqual([["check", "log", "goods"], 1]);
  });
});

describe("a failed child with an ID from the code continues when the code starts it again", () => {
  const child = workflow("child", { version: 1 }, async (p, name: string) => {
    await effect(p, `charge ${name}`);
    await fragile(p, `ship ${name}`);
  });
  const eachOf = (names: readonly string[]): Code => {
    return async (p) => {
      const errors: unknown[] = [];
      for (const name of names) await p.call(child, name, { id: name }).then(null, (error) => errors.push(error));
      if (errors.length > 0) throw allFailed(errors);
      return "done";
    };
  };

  const ignoringAfterPay: Code = async (p) => {
    const [first] = await Promise.allSettled([fragile(p, "pay")]);
    await p.call(child, "a", { id: "a" }).then(null, ignore);
    if (first.status === "rejected") throw first.reason;
  };

  test("so its finished steps do not execute again, and the order of the calls stays", async () => {
    await begin(eachOf(["a", "b", "c"]), { workflows: [child] });
    const { Deleted, MaybeAgain } = await retry();
    expect([await outputOf(), Deleted]).toEqual(["done", undefined]);
    expect(did).toEqual(["charge a", "charge b", "charge c", "ship a", "ship b", "ship c"]);
    expect(MaybeAgain).toContainEqual(expect.objectContaining({ ID: "child/b", Name: "ship b", Keys: "same" }));
  });

  test("also if the code has ignored its failure", async () => {
    await begin(ignoringAfterPay, { workflows: [child] });
    const { MaybeAgain } = await retry();
    expect(did).toEqual(["charge a", "pay", "ship a"]);
    expect(MaybeAgain).toContainEqual(expect.objectContaining({ ID: "child/a", Name: "ship a" }));
  });

  test("also if a timeout has cancelled it", async () => {
    const slow = childOf(async (p) => {
      await effect(p, "charge");
      if (await p.step("look", () => outside.isDown)) await p.sleep("1h");
      await effect(p, "book");
    });
    const main: Code = async (p) => {
      const [first] = await Promise.allSettled([fragile(p, "pay")]);
      const timeout = first.status === "rejected" ? "1m" : "2h";
      await p.scope((p) => p.call(slow, null, { id: "1" }), { timeout }).then(null, ignore);
      if (first.status === "rejected") throw first.reason;
    };
    await begin(main, { workflows: [slow] });
    await retry();
    expect(did).toEqual(["charge", "pay", "book"]);
  });

  test("also if a reset has come between the retry and that start", async () => {
    const main: Code = async (p) => {
      await p.step("begin", ignore);
      const [first] = await Promise.allSettled([fragile(p, "pay")]);
      if (first.status === "fulfilled") await p.sleep("4h");
      await p.call(child, "a", { id: "a" }).then(null, ignore);
      if (first.status === "rejected") throw first.reason;
    };
    await begin(main, { workflows: [child] });
    await retry();
    await repair(() => cluster.client.run(id).reset("begin"));
    await cluster.advance("2h");
    expect(did).toEqual(["charge a", "pay", "pay", "ship a"]);
  });

  test("also if that start is now in a loop", async () => {
    const main: Code = async (p) => {
      await fragile(p, "pay").then(null, async (error) => {
        await p.call(child, "a", { id: "a" }).then(null, ignore);
        throw error;
      });
      await p.loop(0, async (_, p) => p.done(await p.call(child, "a", { id: "a" })));
    };
    await begin(main, { workflows: [child] });
    await retry();
    expect(did).toEqual(["charge a", "pay", "ship a"]);
  });

  test.for(["signal", "channel"])("but a new one takes its place if the code sends it a %s again", async (way) => {
    const keys = new Set<string>();
    const payer = childOf(async (p) => {
      for (;;) {
        const amount = await (way === "signal" ? p.inbox("pay") : p.recv("amounts"));
        if (amount === 0) return;
        await p.step("charge", ({ idempotencyKey }) => void keys.add(idempotencyKey));
        if (amount === 20) await fragile(p);
      }
    });
    const main: Code = async (p) => {
      const [first] = await Promise.allSettled([fragile(p, "pay")]);
      const { id, result } = p.spawn(payer, null, { id: "1" });
      for (const amount of first.status === "rejected" ? [10, 20] : [10, 20, 0])
        await (way === "signal" ? p.run(id).tell("pay", amount) : p.send("amounts", amount));
      await result.then(null, ignore);
      if (first.status === "rejected") throw first.reason;
      return "done";
    };
    await begin(main, { workflows: [payer] });
    const { Deleted, Warnings } = await retry();
    expect([await outputOf(), keys.size, Deleted]).toEqual(["done", 2, ["child/1"]]);
    expect(Warnings).toContainEqual(expect.stringContaining("child/1 began after the failure, so a new child may"));
  });

  test("and that new one has the same keys, even if its start is now in a loop", async () => {
    const keys = new Set<string>();
    const payer = childOf(async (p) => {
      await p.inbox("pay");
      await p.step("charge", ({ idempotencyKey }) => void keys.add(idempotencyKey));
      await fragile(p);
    });
    const order: Code = async (p) => {
      const { id, result } = p.spawn(payer, null, { id: "1" });
      await p.run(id).tell("pay", 10);
      await result;
    };
    const main: Code = async (p) => {
      await fragile(p, "pay").then(null, (error: Error) => order(p).then(null, () => Promise.reject(error)));
      return p.loop(0, (_, p) => order(p).then(() => p.done("done")));
    };
    await begin(main, { workflows: [payer] });
    await retry();
    expect([await outputOf(), keys.size]).toEqual(["done", 1]);
  });

  test("but not if a later child would send it its signals again", async () => {
    const keys = new Set<string>();
    const payer = childOf(async (p) => {
      for (;;) {
        const next = await p.select({ pay: p.inbox("pay"), idle: p.after("1m") });
        if (next.tag === "idle") return;
        await p.step("charge", ({ idempotencyKey }) => void keys.add(idempotencyKey));
        if (next.value === 20) await fragile(p);
      }
    });
    const feeder = workflow("feeder", { version: 1 }, async (p) => {
      for (const amount of [10, 20]) await p.run("child/1").tell("pay", amount);
    });
    const main: Code = async (p) => {
      const [first] = await Promise.allSettled([fragile(p, "pay")]);
      const { result } = p.spawn(payer, null, { id: "1" });
      await p.call(feeder, null);
      await result.then(null, ignore);
      if (first.status === "rejected") throw first.reason;
      return "done";
    };
    await begin(main, { workflows: [payer, feeder] });
    await expect(cluster.client.run(id).retry()).rejects.toThrow("child/1 would be deleted to start again");
    await repair(() => cluster.client.run(id).retry({ dropSignals: true }));
    expect([await outputOf(), keys.size]).toEqual(["done", 2]);
  });

  test("but stays as it is with a warning, if the worker of its parent lacks its codec", async () => {
    const codec = encrypted(new Uint8Array(16), { covers: "all" });
    const warnings: string[] = [];
    quietWorker({ workflows: [child], codec });
    await begin(ignoringAfterPay, { warn: (text) => warnings.push(text) });
    await repair(() => cluster.newClient({ codec }).run(id).retry());
    expect([did, warnings.join()]).toEqual([["charge a", "pay"], expect.stringContaining("child/a cannot continue")]);
  });

  test("but only at its first start", async () => {
    let attempts = 0;
    const hopeless = childOf((p) =>
      p.step("book", () => Promise.reject(new Failure(`attempt ${(attempts += 1)} has failed`))),
    );
    const main: Code = async (p) => {
      const [first] = await Promise.allSettled([fragile(p, "pay")]);
      for (let start = 0; start < 3; start += 1) await p.call(hopeless, null, { id: "1" }).then(null, ignore);
      if (first.status === "rejected") throw first.reason;
    };
    await begin(main, { workflows: [hopeless] });
    await retry();
    expect(attempts).toBe(2);
  });
});

test.for([{}, { id: "1" }])("a child of another branch continues under its ID: %j", async (options) => {
  const child = childOf((p) => effect(p, "charge").then(() => fragile(p, "book")));
  const main: Code = async (p) => {
    const later = p.go((p) => p.sleep("1m").then(() => p.call(child, null, options)));
    const outcomes = await Promise.allSettled([fragile(p), later]);
    const errors = outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason as unknown] : []));
    if (errors.length > 0) throw allFailed(errors);
    return "done";
  };
  await begin(main, { workflows: [child] });
  await retry();
  expect([await outputOf(), did.toSorted()]).toEqual(["done", ["book", "charge", "ship"]]);
});

describe("a child whose failure the code has ignored", () => {
  const ignoring = (child: ReturnType<typeof childOf>, options: { id?: string } = {}): Code => {
    return async (p) => {
      const [first] = await Promise.allSettled([fragile(p, "pay")]);
      const outcome = await p.call(child, null, options).then(null, () => "failed");
      if (first.status === "rejected") throw first.reason;
      return outcome;
    };
  };

  test.for([
    ["child", undefined],
    ["grandchild", ["grandchild/1"]],
  ] as const)("does its work, although the %s has its ID from the code", async ([named, deleted]) => {
    const optionsOf = (name: string) => (name === named ? { id: "1" } : {});
    const grandchild = workflow("grandchild", { version: 1 }, (p) => fragile(p).then(() => "done"));
    const child = childOf((p) => p.call(grandchild, null, optionsOf("grandchild")));
    await begin(ignoring(child, optionsOf("child")), { workflows: [child, grandchild] });
    const { Deleted } = await retry();
    expect([await outputOf(), did, Deleted]).toEqual(["done", ["pay", "ship"], deleted]);
  });

  test("makes the retry fail while it owes a compensation", async () => {
    const child = childOf(async (p) => {
      p.defer(() => fragile(p, "refund"));
      await fragile(p);
    });
    await begin(ignoring(child), { workflows: [child] });
    await expect(retry()).rejects.toThrow(/whose compensation has failed. Retry child\/\w+ first/);
  });
});

test("a dry run lists a signal that may be sent again with new keys, because its receiver handles it again", async () => {
  const receiver = childOf((p) => p.sleep("1h"));
  const main: Code = async (p) => {
    const [first] = await Promise.allSettled([fragile(p)]);
    await p.run(p.spawn(receiver, null, { id: "1" }).id).tell("pay", 10);
    if (first.status === "rejected") throw first.reason;
  };
  await begin(main, { workflows: [receiver] });
  const { MaybeAgain } = await cluster.client.previewRetry(id);
  expect(MaybeAgain.find(({ Name }) => Name === "pay")).toMatchObject({ Child: "child/1", Keys: "new" });
});

test("a retry is refused if more than 1,000 children with IDs from the code have failed after the failure", async () => {
  const child = childOf((p) => fragile(p));
  const main: Code = async (p) => {
    const [first] = await Promise.allSettled([fragile(p, "pay")]);
    // The test cluster limits the work of one instant, so the children start in groups.
    for (let group = 0; group < 11; group += 1) {
      await Promise.allSettled(Array.from({ length: 91 }, (_, at) => p.call(child, null, { id: `${group}-${at}` })));
      await p.sleep("1s");
    }
    if (first.status === "rejected") throw first.reason;
  };
  await begin(main, { workflows: [child], cached: 10 });
  await expect(retry()).rejects.toMatchObject({
    code: "too_large",
    message: expect.stringContaining('Give "from"') as string,
  });
});
