/** Work that the code has asked for only because of a failure is named, and is set aside only if the user accepts that. */
import { beforeEach, describe, expect, test } from "vitest";
import { activity, encrypted, Failure, implement, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

const ignore = () => undefined;
const childOf = (code: Code) => workflow("child", { version: 1 }, code);
const force = { force: true };
const retry = (options = {}) => repair(() => client.run(id).retry(options));
const names = (rows: readonly { readonly Name?: string }[] = []) => rows.map(({ Name }) => Name);

/** The step `ship` fails, and a `catch` does the work before it throws again. */
const catching =
  (work: Code): Code =>
  (p) =>
    fragile(p).then(null, async (error) => {
      await work(p);
      throw error;
    });

/** The code does the work both with and without the failure of `pay`, but only after it. */
const afterPay =
  (work: Code): Code =>
  async (p) => {
    const [first] = await Promise.allSettled([fragile(p, "pay")]);
    const outcome = await work(p);
    if (first.status === "rejected") throw first.reason;
    return outcome;
  };

/** The bank charges once for each key. */
let charged: Set<string>;
beforeEach(() => void (charged = new Set()));
const charge = (p: RunContext, name = "charge") =>
  p.step(name, ({ idempotencyKey }) => void charged.add(idempotencyKey));

describe("after a catch that has refunded", () => {
  const order: Code = (p) => effect(p, "charge").then(() => catching((p) => effect(p, "refund"))(p));

  test.for([{}, { codec: encrypted(new Uint8Array(16)) }])("a plain retry is refused: %#", async (options) => {
    await begin(order, options);
    for (const call of [client.previewRetry(id), retry(), retry({ accept: ["mail"] })])
      await expect(call).rejects.toThrow(/would set aside "refund" \(3\).*"force"/);
    await expect(client.run(id).settle("ship", { value: null })).rejects.toThrow('would set aside "refund"');
    expect(did).toEqual(["charge", "refund"]);
  });

  test("a reset to the charge needs no force", async () => {
    await begin(order);
    await repair(() => client.run(id).reset("charge"));
    expect(did).toEqual(["charge", "refund", "charge", "ship"]);
  });

  test.for([force, { accept: ["refund"] }, { accept: ["3"] }])("a retry with %j sets it aside", async (options) => {
    await begin(order);
    const { Again, SetAside, Complete } = await client.previewRetry(id, options);
    expect([Again, SetAside, Complete]).toMatchObject([[{ Name: "ship", Keys: "same" }], [{ Name: "refund" }], true]);
    await retry(options);
    expect(did).toEqual(["charge", "refund", "ship"]);
  });
});

describe("a retry is refused if a catch has", () => {
  const mail = activity("post", "mail");
  const booking = workflow("booking", { version: 1 }, (p) => p.sleep("1d"));

  test.for<[string, Code]>([
    ["a failed step", catching((p) => fragile(p, "mail").then(null, ignore))],
    ["called an activity", catching((p) => p.call(mail, null))],
    ["sent to a channel", catching((p) => (p.make("jobs", 1), p.send("jobs", 1)))],
    ["run a loop", catching((p) => p.loop(0, (n, p) => effect(p, "mail").then(() => (n < 2 ? n + 1 : p.done(n)))))],
    [
      "cancelled a child",
      (p) => {
        const child = p.spawn(booking, null);
        return catching((p) => Promise.resolve(p.run(child.id).cancel()))(p);
      },
    ],
  ])("%s", async ([, code]) => {
    await begin(code, { workflows: [booking], activities: [implement(mail, ignore)] });
    await expect(retry()).rejects.toThrow("would set aside");
    await retry(force);
    expect((await client.run(id).get()).Status).toBe("completed");
  });
});

test("a catch that only waits needs no force, and its signal returns", async () => {
  await begin((p) => catching((p) => p.inbox("seen"))(p).then(() => p.inbox("seen")));
  await client.run(id).tell("seen", "ada");
  await cluster.advance("1m");
  await retry();
  expect(await outputOf()).toBe("ada");
});

test("no step gets the key of one that was set aside, however often the run fails", async () => {
  await begin((p) => catching((p) => charge(p, "sorry"))(p).then(() => charge(p, "shipped")));
  await client.run(id).retry(force);
  await cluster.advance("1m");
  await retry(force);
  expect(charged.size).toBe(3);
});

test("a step behind an abort that its item has caught is set aside, and no other step gets its key", async () => {
  const quote = ({ signal }: { signal: AbortSignal }) =>
    outside.isDown ? new Promise((_, reject) => signal.addEventListener("abort", reject)) : null;
  await begin((p) =>
    p.map(["first", "second"], async (item, p) => {
      if (item === "first") return fragile(p, "check");
      await p.step("quote", quote).then(() => charge(p, "discount"), ignore);
      await p.step("charge", ({ idempotencyKey }) => {
        charged.add(idempotencyKey);
        if (outside.isDown) throw new Failure("the response was lost");
      });
    }),
  );
  await expect(retry()).rejects.toThrow('would set aside "charge"');
  await retry(force);
  expect(charged.size).toBe(3);
});

test("a fork keeps the names that its original has spent", async () => {
  await begin(async (p) => {
    await catching((p) => effect(p, "sorry"))(p);
    for (const name of ["bill", "mail"]) await effect(p, name);
  });
  await retry(force);
  const fork = await repair(() => client.fork(id, { from: "mail" }));
  expect([(await fork.get()).Status, did]).toEqual(["completed", ["sorry", "ship", "bill", "mail", "mail"]]);
});

test("a filter sets aside only the steps that it names, also in children", async () => {
  const child = workflow("child", { version: 1 }, (p, name: string) => catching((p) => effect(p, name))(p));
  const order = workflow("order", { version: 1 }, (p, name: string) => p.call(child, name));
  quietWorker({ workflows: [order, child] });
  for (const name of ["notify", "refund"]) await cluster.client.start(order, name, { id: name });
  await cluster.advance("1m");
  const { Changed, Refused } = await repair(() =>
    cluster.client.changeRuns("retry", { type: "order" }, { accept: ["notify"] }),
  );
  expect([Changed, Refused.map(({ ID }) => ID)]).toEqual([["order/notify"], ["order/refund"]]);
  expect(did.toSorted()).toEqual(["notify", "refund", "ship"]);
});

test("a fork behind a caught cancellation sets aside what has followed from it", async () => {
  await begin(async (p) => {
    await p.sleep("1h").then(null, () => effect(p, "refund"));
    await effect(p, "ship");
  });
  await repair(() => client.run(id).cancel());
  await expect(client.fork(id, { from: "ship" })).rejects.toThrow('would set aside "refund"');
  await repair(() => client.fork(id, { from: "ship", force: true }));
  expect(did).toEqual(["refund", "ship", "ship"]);
});

describe.for([{}, { id: "1" }])("with the options %j", (options) => {
  test("a failed child of a catch does not continue", async () => {
    const child = childOf((p) => fragile(p, "apologize"));
    await begin(
      catching((p) => p.call(child, null, options).then(null, ignore)),
      { workflows: [child] },
    );
    const { Again, SetAside } = await client.previewRetry(id, force);
    expect([names(Again), names(SetAside)]).toEqual([["ship"], ["child", "apologize"]]);
    await retry(force);
    expect(did).toEqual(["ship"]);
  });

  test("a child that is set aside starts again with new keys, and without the charge that it has refunded", async () => {
    const child = childOf(async (p) => {
      await charge(p);
      p.defer(() => effect(p, "refund"));
      return fragile(p).then(() => "done");
    });
    await begin(
      afterPay((p) => p.call(child, null, options).then(null, ignore)),
      { workflows: [child] },
    );
    await retry(force);
    expect([await outputOf(), did, charged.size]).toEqual(["done", ["refund", "pay", "ship"], 2]);
  });

  test("a child of another branch continues under its ID, and needs no force", async () => {
    const child = childOf((p) => effect(p, "charge").then(() => fragile(p, "book")));
    const main: Code = async (p) => {
      const later = p.go((p) => p.sleep("1m").then(() => p.call(child, null, options)));
      const outcomes = await Promise.allSettled([fragile(p), later]);
      const errors = outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason as unknown] : []));
      if (errors.length > 0) throw new Failure("all have failed", { cause: new AggregateError(errors) });
      return "done";
    };
    await begin(main, { workflows: [child] });
    await retry();
    expect([await outputOf(), did.toSorted()]).toEqual(["done", ["book", "charge", "ship"]]);
  });
});

test.for([false, true])(
  "the failed calls of a map continue without force, with IDs from the code: %s",
  async (hasIds) => {
    const child = workflow("child", { version: 1 }, async (p, n: number) => {
      await effect(p, `charge ${n}`);
      await (n % 2 === 0 ? fragile(p, `ship ${n}`) : p.sleep("1m"));
    });
    const call = (n: number, p: RunContext) => p.call(child, n, hasIds ? { id: String(n) } : {});
    await begin((p) => p.map([1, 2, 3, 4], call, { concurrency: 3 }), { workflows: [child] });
    await retry();
    expect(did.toSorted()).toEqual(["charge 1", "charge 2", "charge 3", "charge 4", "ship 2", "ship 4"]);
  },
);

test("an open child that is set aside compensates before the run continues", async () => {
  const child = childOf(async (p) => {
    p.defer(() => p.sleep("1m").then(() => effect(p, "release")));
    await p.sleep("1d");
  });
  await begin(
    catching((p) => Promise.resolve(p.spawn(child, null).id)),
    { workflows: [child] },
  );
  expect((await client.previewRetry(id, force)).Cancelled).toHaveLength(1);
  await retry(force);
  expect(did).toEqual(["release", "ship"]);
});

test("force does not set aside a child that owes a compensation", async () => {
  const child = childOf(async (p) => {
    p.defer(() => fragile(p, "refund"));
    await fragile(p);
  });
  await begin(
    afterPay((p) => p.call(child, null).then(null, ignore)),
    { workflows: [child] },
  );
  await expect(retry(force)).rejects.toThrow(/whose compensation has failed. Retry child\/\w+ first/);
});

test("a failed refund is finished without force, although a finally has worked", async () => {
  await begin(async (p) => {
    p.defer(() => fragile(p, "refund"));
    await fragile(p).finally(() => effect(p, "unlock"));
  });
  await retry();
  expect(did).toEqual(["unlock", "refund"]);
});

test("a step that replaces the failed one needs force, and does not get its idempotency key", async () => {
  const keys: string[] = [];
  const deliver = (p: RunContext) =>
    p.step(outside.isDown ? "by truck" : "by train", ({ idempotencyKey }) => {
      keys.push(idempotencyKey);
      if (outside.isDown) throw new Failure("the response was lost");
    });
  await begin((p) => effect(p, "charge").then(() => deliver(p)));
  await retry();
  expect((await client.run(id).get()).Problem?.Message).toContain('to set aside "step by truck"');
  await repair(() => client.run(id).resume({ accept: ["by truck"] }));
  expect([did, keys.length, new Set(keys).size]).toEqual([["charge"], 2, 2]);
});

describe("what a failed branch has told another one", () => {
  /** The branch tells whether `ship` has worked, and the run fails afterwards. */
  const telling =
    (tell: (p: RunContext, isShipped: boolean) => PromiseLike<unknown> | void, listen: Code): Code =>
    async (p) => {
      const shipping = p.go(async (p) => {
        const [ship] = await Promise.allSettled([fragile(p)]);
        await tell(p, ship.status === "fulfilled");
        return ship;
      });
      const [ship, heard] = await Promise.all([shipping, p.go(listen)]);
      if (ship.status === "rejected") throw ship.reason;
      return heard;
    };
  const overChannel =
    (act: (p: RunContext, isShipped: boolean) => PromiseLike<unknown> | boolean, size = 0): Code =>
    (p) => {
      const chan = p.chan<boolean>(size);
      const listen: Code = async (p) => act(p, await p.recv(chan));
      return telling((p, isShipped) => p.send(chan, isShipped), listen)(p);
    };
  const byClose =
    (act: Code): Code =>
    (p) => {
      const chan = p.chan<null>();
      const listen: Code = async (p) => {
        const { tag } = await p.select({ failed: p.recv(chan), shipped: p.after("5m") });
        return tag === "shipped" || act(p);
      };
      return telling((p, isShipped) => void (isShipped || p.close(chan)), listen)(p);
    };

  test.for<[string, Code]>([
    ["a channel", overChannel((_, isShipped) => isShipped)],
    ["a buffer", overChannel((_, isShipped) => isShipped, 1)],
    ["a close", byClose(() => Promise.resolve(false))],
  ])("is forgotten by a plain retry: %s", async ([, code]) => {
    await begin(code);
    await retry();
    expect([await outputOf(), did]).toEqual([true, ["ship"]]);
  });

  test.for<[string, Code]>([
    ["a channel", overChannel((p, isShipped) => effect(p, isShipped ? "mail" : "refund"))],
    ["a close", byClose((p) => effect(p, "refund"))],
  ])("refuses the retry if it has led to work: %s", async ([, code]) => {
    await begin(code);
    await expect(retry()).rejects.toThrow('would set aside "refund"');
  });

  test("leaves the values before it and behind it to their receiver", async () => {
    await begin(async (p) => {
      const chan = p.chan<string>();
      let failure: unknown;
      for (const [at, name] of ["a", "b", "c"].entries())
        void p.go(async (p) => {
          await p.sleep(`${at + 1}s`);
          const work = name === "b" ? fragile(p, name) : effect(p, name);
          await p.send(
            chan,
            await work.then(
              () => name,
              (error) => ((failure = error), "failed"),
            ),
          );
        });
      const names = [await p.recv(chan), await p.recv(chan), await p.recv(chan)];
      if (failure instanceof Error) throw failure;
      return names.toSorted();
    });
    await retry();
    expect([await outputOf(), did]).toEqual([
      ["a", "b", "c"],
      ["a", "c", "b"],
    ]);
  });
});

test("a retry that has repeated nothing does not hinder the next repair", async () => {
  await begin(async (p) => {
    await fragile(p).then(null, () => effect(p, "log").then(() => Promise.reject(new Failure("not shipped"))));
  });
  await retry();
  await retry({ from: "ship" });
  expect(did).toEqual(["log", "ship"]);
});

describe("below a caller that has compensated", () => {
  const shipper = workflow("shipper", { version: 1 }, (p) => fragile(p));
  const firstOf = async (type: string) => client.run((await client.listRuns({ type })).Runs[0]?.ID ?? "");
  const order =
    (refund: Code): Code =>
    async (p) => {
      await effect(p, "charge");
      p.defer(() => refund(p));
      await p.call(shipper, null);
    };

  test("a child is not retried alone", async () => {
    await begin(
      order((p) => effect(p, "refund")),
      { workflows: [shipper] },
    );
    await expect((await firstOf("shipper")).retry()).rejects.toThrow(`Repair ${id} instead`);
  });

  test("the child of a compensation is retried", async () => {
    const child = childOf((p) => fragile(p, "refund"));
    await begin(
      order((p) => p.call(child, null)),
      { workflows: [shipper, child] },
    );
    await repair(async () => (await firstOf("child")).retry());
    expect(did).toEqual(["charge", "refund"]);
  });

  test("a dry run does not list the steps of that child", async () => {
    const child = childOf((p) => effect(p, "refund"));
    await begin(
      order((p) => p.call(child, null)),
      { workflows: [shipper, child] },
    );
    const { Again } = await client.previewRetry(id);
    expect(names(Again.filter(({ Kind }) => Kind === "step"))).toEqual(["charge", "ship"]);
  });
});
