/** What a rewind does with the values that a run has received, and with what it draws. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, typed, workflow, type RunContext, type Workflow } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

const secret = { codec: encrypted(new Uint8Array(16)) };
const note = (p: RunContext) => p.inbox<unknown>("note");

async function tell(...values: readonly unknown[]): Promise<void> {
  for (const value of values) await client.run(id).tell("note", value);
  await cluster.advance("10m");
}

const paid: Code = async (p) => {
  await effect(p, "reserve");
  p.defer(() => effect(p, "release"));
  const notes = [await note(p), await note(p)];
  await fragile(p);
  return notes;
};

describe.for([{}, secret])("with the worker options %#", (options) => {
  test.for<[string, () => Promise<unknown>]>([
    ["a retry after a compensation", () => client.run(id).retry()],
    ["a retry from a step", () => client.run(id).retry({ from: "reserve" })],
    ["a reset", () => client.run(id).reset("start")],
  ])("%s returns the signals in their order", async ([, call]) => {
    await begin(paid, options);
    await tell("a", "b");
    await repair(call);
    expect(await outputOf()).toEqual(["a", "b"]);
  });

  test("a termination keeps the signal that a bug has not let the run read", async () => {
    await begin(async (p) => {
      await effect(p, "open");
      const first = await note(p);
      if (outside.isDown) throw new TypeError("a bug");
      return [first, await note(p)];
    }, options);
    await tell(1, 2, 3);
    await cluster.client.run(id).terminate();
    await repair(() => client.run(id).reset("open"));
    expect(await outputOf()).toEqual([1, 2]);
  });
});

test("a dry run counts the signals that return, and names those that it drops", async () => {
  await begin(paid);
  await tell("no", "no");
  expect(await client.previewRetry(id)).toMatchObject({ Signals: 2 });
  const { Signals, Dropped } = await client.previewRetry(id, { dropSignals: true });
  const signal = { ID: id, Kind: "signal", Name: "note" };
  expect({ Signals, Dropped }).toMatchObject({ Signals: undefined, Dropped: [signal, signal] });
  await repair(() => client.run(id).retry({ dropSignals: true }));
  await tell("yes", "yes");
  expect(await outputOf()).toEqual(["yes", "yes"]);
});

test("a retry can drop the signal because of which the code has thrown", async () => {
  await begin(async (p) => {
    const notes = [await note(p), await note(p)];
    if (notes.includes("no")) throw new Failure("declined");
    return notes;
  });
  await tell("first", "no");
  const { Dropped } = await client.previewRetry(id, { dropSignals: true });
  await repair(() => client.run(id).retry({ dropSignals: true }));
  await tell("yes");
  expect([Dropped, await outputOf()]).toMatchObject([[{ Op: "2" }], ["first", "yes"]]);
});

test("the signal of a child with an ID from the code returns, because that child does not run again", async () => {
  const teller = workflow("teller", { version: 1 }, (p) => p.run(id).tell("note", "once"));
  await begin((p) => p.call(teller, null, { id: "1" }).then(() => note(p)), { workflows: [teller] });
  await repair(() => client.run(id).reset("start", { force: true }));
  expect(await outputOf()).toBe("once");
});

test("a signal returns that the code has read because of a failure", async () => {
  await begin(async (p) => {
    await fragile(p).catch(async (error: unknown) => {
      await note(p);
      throw error;
    });
    return note(p);
  });
  await tell("a");
  await repair(() => client.run(id).retry());
  expect(await outputOf()).toBe("a");
});

test("a value does not return if its sender is dropped too", async () => {
  const teller = workflow("teller", { version: 1 }, (p) => p.run(id).tell("note", "from the child"));
  await begin(
    async (p) => {
      const own = p.chan<string>(2);
      await effect(p, "first");
      await p.send(own, "own");
      await p.call(teller, null);
      const values = [await p.recv(own), await note(p)];
      const { tag } = await p.select({ own: p.recv(own), note: note(p), none: p.after("1m") });
      return [...values, tag];
    },
    { workflows: [teller] },
  );
  await repair(() => client.run(id).reset("first"));
  expect(await outputOf()).toEqual(["own", "from the child", "none"]);
});

test("a request that the run has accepted returns, and its caller keeps the first response", async () => {
  const requests = { bid: { input: typed<number>(), output: typed<number>() } };
  const auction = workflow("auction", { version: 1, requests }, async (p) => {
    const round = await p.step("open", () => did.push("open"));
    const bid = await p.request("bid");
    bid.reply(round);
    return [round, bid.value];
  });
  quietWorker({ workflows: [auction] });
  const run = await cluster.client.start(auction, null);
  expect(await cluster.complete(run.ask("bid", 30))).toBe(1);
  await cluster.untilQuiescent();
  await run.reset("open");
  expect(await cluster.complete(run.result())).toEqual([2, 30]);
});

describe.for([{}, secret])("with the worker options %#, a retry that deletes a child with its own ID", (options) => {
  const requests = { bid: { input: typed<number>(), output: typed<number>() } };
  const auction = workflow("auction", { version: 1, requests }, async (p) => {
    const bid = await p.request("bid");
    if (bid.value > 0) bid.reply(bid.value);
    else bid.refuse("too low");
    await fragile(p);
    return bid.value;
  });
  const selling = (ownBid?: number) => async (p: RunContext) => {
    await effect(p, "charge");
    p.defer(() => effect(p, "refund"));
    await effect(p, "announce");
    const { result } = p.spawn(auction, null, { id: "1" });
    if (ownBid !== undefined) await p.run(auction, "1").ask("bid", ownBid);
    return result;
  };
  const bid = async (amount: number) => {
    await cluster.complete(client.run(auction, "1").ask("bid", amount).catch(String));
    await cluster.advance("10m");
  };

  test("keeps an accepted request, until the retry has dropSignals", async () => {
    await begin(selling(), { ...options, workflows: [auction] });
    await bid(30);
    await expect(client.run(id).retry()).rejects.toThrow(/auction\/1.* 1 request.*"dropSignals"/);
    const { Dropped } = await client.previewRetry(id, { dropSignals: true });
    expect(Dropped).toMatchObject([{ ID: "auction/1", Kind: "request", Name: "bid" }]);
    await repair(() => client.run(id).retry({ dropSignals: true }));
    await bid(40);
    expect(await outputOf()).toBe(40);
  });

  test("keeps a request that a repair has returned to the child", async () => {
    let isOpen = true;
    const closing = workflow("auction", { version: 1, requests }, async (p) => {
      await p.step("open", () => (isOpen ? null : Promise.reject(new Failure("closed"))));
      return auction.run(p, null);
    });
    await begin(selling(), { ...options, workflows: [closing] });
    await bid(30);
    isOpen = false;
    await client.run("auction/1").reset("start", { force: true });
    await cluster.advance("10m");
    await expect(client.run(id).retry()).rejects.toThrow(/auction\/1.* 1 request.*"dropSignals"/);
    const { Dropped } = await client.previewRetry(id, { dropSignals: true });
    expect(Dropped).toMatchObject([{ ID: "auction/1", Kind: "request", Name: "bid" }]);
  });

  test("has an incomplete dry run if a loop of the child has not kept its requests", async () => {
    const looping = workflow("auction", { version: 1, requests }, async (p) => {
      await p.loop<number, null>(1, async (count, p) => {
        const bid = await p.request("bid");
        bid.reply(bid.value);
        return count < 40 ? count + 1 : p.done(null);
      });
      await fragile(p);
    });
    await begin(selling(), { ...options, workflows: [looping] });
    for (let amount = 1; amount <= 40; amount++) await bid(amount);
    await expect(client.run(id).retry()).rejects.toThrow(/auction\/1.* \d+ messages.*"dropSignals"/);
    expect(await client.previewRetry(id, { dropSignals: true })).toMatchObject({ Complete: false });
  });

  test("is accepted if the child has refused the request", async () => {
    await begin(selling(), { ...options, workflows: [auction] });
    await bid(0);
    expect(await client.previewRetry(id)).toMatchObject({ Deleted: ["auction/1"] });
  });

  test("is accepted if the parent repeats the request", async () => {
    await begin(selling(20), { ...options, workflows: [auction] });
    await repair(() => client.run(id).retry());
    expect(await outputOf()).toBe(20);
  });
});

describe("the finished iterations of a loop", () => {
  const collecting: Code = async (p) => {
    await effect(p, "first");
    return p.loop<unknown[], unknown[]>([], async (all, p) =>
      all.length === 3 ? p.done(all) : [...all, await note(p)],
    );
  };

  test.for<[string, string, number]>([
    ["open", "start", 2],
    ["open", "first", 2],
    ["ended", "first", 3],
  ])("return their signals: %s, to %s", async ([, from, count]) => {
    await begin(collecting);
    const notes = ["a", "b", "c"];
    await tell(...notes.slice(0, count));
    const { Again, Signals } = await repair(() => client.run(id).reset(from));
    await tell(...notes.slice(count));
    expect([Again.map(({ Kind }) => Kind), Signals, await outputOf()]).toEqual([["step", "loop"], count, notes]);
  });

  test("return their signals if the loop is in the first iteration of another one", async () => {
    await begin(async (p) => {
      await effect(p, "outer");
      return p.loop<null, unknown>(null, async (_, p) => p.done(await collecting(p)));
    });
    await tell("a");
    const { Signals } = await repair(() => client.run(id).reset("outer"));
    await tell("b", "c");
    expect([Signals, await outputOf()]).toEqual([1, ["a", "b", "c"]]);
  });

  test("cannot return what was too large to keep", async () => {
    await begin(collecting);
    await tell("x".repeat(3000));
    await expect(client.run(id).reset("first")).rejects.toThrow(/cannot return.*"dropSignals"/);
    await repair(() => client.run(id).reset("first", { dropSignals: true }));
    await tell(1, 2, 3);
    expect(await outputOf()).toEqual([1, 2, 3]);
  });
});

describe.for([
  { is: "has ended", wait: "3h" },
  { is: "still runs", wait: "90m" },
])("a loop that $is, and has received nothing since its reset", ({ wait }) => {
  let approvalId = "";
  const polling: Code = async (p) => {
    await effect(p, "first");
    return p.loop<number, null>(0, async (n, p) => {
      const approval = p.promise();
      await p.step("mail", () => (approvalId = approval.id));
      await p.select({ note: note(p), approval, late: p.after("1h") });
      return n < 1 ? n + 1 : p.done(null);
    });
  };

  test.for<[string, () => Promise<unknown>]>([
    ["signal", () => client.run(id).tell("note", "old")],
    ["promise", () => client.resolve(approvalId, "old")],
  ])("does not count the %s from before that reset", async ([Kind, send]) => {
    await begin(polling);
    await send();
    await cluster.advance("1m");
    const first = await client.run(id).reset("first", { dropSignals: true });
    await cluster.advance(wait);
    const second = await client.run(id).reset("first");
    expect([first.Dropped, second.Dropped ?? []]).toMatchObject([[{ Kind }], []]);
  });
});

describe("an approval", () => {
  const promises: string[] = [];
  const quoting = (isEarly: boolean): Code => {
    return async (p) => {
      const early = isEarly ? p.promise() : undefined;
      await effect(p, "quote");
      const approval = early ?? p.promise();
      await p.step("mail", () => promises.push(approval.id));
      return (await p.select({ approved: approval, late: p.after("1h") })).tag;
    };
  };

  test.for([
    { isEarly: true, delay: "1m" },
    { isEarly: true, delay: "2h" },
    { isEarly: false, delay: "1m" },
    { isEarly: false, delay: "2h" },
  ])("does not count for a new quote: %o", async ({ isEarly, delay }) => {
    await begin(quoting(isEarly));
    await cluster.advance(delay);
    await client.resolve(String(promises.at(-1)), true);
    await cluster.advance("1m");
    const { Dropped } = await repair(() => client.run(id).reset("quote"));
    expect([Dropped, await outputOf()]).toMatchObject([[{ Kind: "promise" }], "late"]);
    expect(promises.at(-1) === promises.at(-2)).toBe(isEarly);
  });

  test("that has made the code throw is awaited again after a retry with dropSignals", async () => {
    await begin(async (p) => {
      const order = await note(p);
      const approval = p.promise<string>();
      await p.step("mail", () => promises.push(approval.id));
      if ((await approval) === "no") throw new Failure("rejected");
      return order;
    });
    await tell("order");
    await repair(() => client.resolve(String(promises.at(-1)), "no"));
    const { Dropped } = await client.previewRetry(id, { dropSignals: true });
    await repair(() => client.run(id).retry({ dropSignals: true }));
    await repair(() => client.resolve(String(promises.at(-1)), "yes"));
    expect([Dropped, await outputOf()]).toMatchObject([[{ Kind: "promise" }], "order"]);
  });
});

test.for<[string, () => Promise<string>]>([
  [
    "a reset",
    () =>
      client
        .run(id)
        .reset("point")
        .then(() => id),
  ],
  ["a fork", () => client.fork(id, { from: "point" }).then((fork) => fork.id)],
])("after %s, only what the code draws behind the point is new, and each replay repeats it", async ([, call]) => {
  await begin(async (p) => {
    const before = p.uuid();
    await effect(p, "point");
    const later = await p.loop<string[], string[]>([], async (all, p) => {
      const drawn = p.uuid();
      const stored = await p.step("note", () => drawn);
      await p.sleep("1m");
      const next = [...all, stored === drawn ? drawn : "another one in the replay"];
      return next.length === 3 ? p.done(next) : next;
    });
    return [before, ...later, p.uuid()];
  });
  const first = (await outputOf()) as string[];
  const second = (await outputOf(await repair(call))) as string[];
  expect(second.map((one, at) => one === first[at])).toEqual([true, false, false, false, false]);
  expect(new Set(second).size).toBe(5);
});

test.for([
  { start: {}, status: "completed" },
  { start: { timeout: "10m" }, status: "failed" },
])("a new version brings its timeout, unless the start has had its own: %o", async ({ start, status }) => {
  const sleepy: Code = (p) => p.sleep("1h");
  const first = workflow("export", { version: 1, timeout: "10m" }, sleepy);
  const second = workflow("export", { version: 2, timeout: "2h", migrate: true }, sleepy);
  const old = quietWorker({ workflows: [first] });
  const run = await cluster.client.start(first, null, start);
  await cluster.advance("20m");
  await old.stop();
  const fork = await cluster.client.fork(run, { version: 2 });
  await run.reset("start", { version: 2 });
  const migrated = await cluster.client.start(first, null, start);
  quietWorker({ workflows: [second] });
  await cluster.advance("3h");
  const runs = await Promise.all([run, fork, migrated].map((one) => cluster.client.run(one.id).get()));
  expect(runs.map(({ Status }) => Status)).toEqual([status, status, status]);
});

describe("the dry run of a repair that deletes a child", () => {
  const droppedWith = async (child: Workflow<null, unknown>, send: () => Promise<unknown>) => {
    await begin((p) => effect(p, "plan").then(() => p.call(child, null, { id: "1" })), { workflows: [child] });
    await cluster.complete(send());
    await cluster.advance("10m");
    return (await client.run(id).reset("plan", { dryRun: true })).Dropped;
  };

  test("lists a request without a reply", async () => {
    const requests = { bid: { input: typed<number>(), output: typed<number>() } };
    const child = workflow("child", { version: 1, requests }, (p) => p.request("bid").then(() => fragile(p)));
    const dropped = await droppedWith(child, () => client.run(child, "1").ask("bid", 1).catch(String));
    expect(dropped).toMatchObject([{ ID: "child/1", Kind: "request", Name: "bid" }]);
  });

  test("lists the promises that others have resolved, even if the child has not read them", async () => {
    const ids: string[] = [];
    const code: Code = async (p) => {
      const promises = [p.promise(), p.promise(), p.promise(), p.promise()] as const;
      await p.step("mail", () => ids.push(...promises.map(({ id }) => id)));
      p.resolve(promises[3].id, "own");
      await p.select({ first: promises[0], never: promises[2] });
      await fragile(p);
    };
    const dropped = await droppedWith(workflow("child", { version: 1 }, code), async () => {
      for (const at of [1, 0]) await client.resolve(ids[at] as string, "yes");
    });
    expect(dropped).toEqual(["1", "2"].map((Op) => ({ ID: "child/1", Op, Kind: "promise" })));
  });
});

describe("a retry with dropSignals that keeps the bad value", () => {
  const check = (value: unknown) => (value === "bad" ? Promise.reject(new Failure("bad note")) : value);
  const warningOf = async (run: string) => (await client.previewRetry(run, { dropSignals: true })).Warnings?.join();

  test("warns if a step has rejected it, and names the wait", async () => {
    await begin((p) => note(p).then((value) => p.step("check", () => check(value))));
    await tell("bad");
    expect(await warningOf(id)).toMatch(/"dropSignals" drops no value.*"from" with 1\b/);
    await repair(() => client.run(id).retry({ from: "1", dropSignals: true }));
    await tell("good");
    expect(await outputOf()).toBe("good");
  });

  test("warns if it is in a child, and names that child", async () => {
    const child = workflow("child", { version: 1 }, (p) => note(p).then(check));
    await begin((p) => p.call(child, null, { id: "1" }), { workflows: [child] });
    await client.run("child/1").tell("note", "bad");
    await cluster.advance("10m");
    expect(await warningOf(id)).toMatch(/"dropSignals" drops no value.*child\/1/);
    expect(await warningOf("child/1")).toBeUndefined();
    await client.run("child/1").retry({ dropSignals: true });
    await client.run(id).retry();
    await client.run("child/1").tell("note", "good");
    await cluster.advance("10m");
    expect(await outputOf()).toBe("good");
  });
});
