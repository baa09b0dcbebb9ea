/** What a rewind does with the runs that its journal does not show, and with the signals from and to its children. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, typed, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

const childOf = (name: string, code: Code) => workflow(name, { version: 1 }, code);
const afterPlan = (code: Code): Code => {
  return (p) => effect(p, "plan").then(() => code(p));
};

/** A loop whose first iteration does `first`, and has left the timeline when its last one does `last`. */
function longLoop(first: (p: RunContext) => unknown, last: Code = (p) => p.sleep("1s")): Code {
  return (p) =>
    p.loop<number, unknown>(0, async (n, p) => {
      if (n === 0) await first(p);
      for (let at = 0; at < 11; at++) await p.step("count", () => at);
      return n < 2 ? n + 1 : p.done(await last(p));
    });
}

describe("a child that owes a compensation", () => {
  const debtor = childOf("debtor", async (p) => {
    await effect(p, "charge");
    p.defer(() => fragile(p, "refund"));
    await fragile(p);
  });
  const tolerant: Code = (p) => p.call(debtor, null).then(null, () => null);
  const middle = childOf("middle", tolerant);
  const workflows = [debtor, middle];

  test.for<[string, Code]>([
    ["in an old iteration", longLoop(tolerant)],
    ["below a completed child", (p) => p.call(middle, null)],
    ["below a completed child of an old iteration", longLoop((p) => p.call(middle, null))],
  ])("refuses each repair until it is retried: %s", async ([, code]) => {
    await begin(
      afterPlan(async (p) => {
        await code(p);
        p.defer(() => effect(p, "compensate"));
        await fragile(p);
      }),
      { workflows },
    );
    const [{ ID = "" } = {}] = (await client.listRuns({ status: "owed" })).Runs;
    const calls = [
      () => client.run(id).reset("plan"),
      () => client.run(id).retry({ from: "plan" }),
      () => client.run(id).retry(),
      () => client.fork(id),
    ];
    for (const call of calls) await expect(call()).rejects.toThrow(`Retry ${ID} first`);
    await repair(() => client.run(ID).retry());
    await repair(() => client.run(id).retry());
    expect(did).toEqual(["plan", "charge", "compensate", "refund", "plan", "charge", "ship", "ship"]);
  });

  test("refuses no repair that does not repeat it", async () => {
    await begin((p) => longLoop(tolerant)(p).then(() => effect(p, "plan")), { workflows });
    await repair(() => client.run(id).reset("plan"));
    expect(did).toEqual(["charge", "plan", "plan"]);
  });
});

describe("an open child of an old iteration", () => {
  const booking = childOf("booking", async (p) => {
    await effect(p, "reserve");
    p.defer(() => p.sleep("20m").then(() => effect(p, "release")));
    await p.sleep("1h");
  });
  const book = (p: RunContext) => void p.spawn(booking, null);
  const agent = childOf(
    "agent",
    longLoop(book, (p) => p.sleep("1h")),
  );

  test.for<[string, Code]>([
    ["of a running loop", longLoop(book, (p) => p.sleep("1h"))],
    ["of a completed loop", longLoop(book)],
    ["of a failed loop", longLoop(book, (p) => fragile(p, "plan"))],
    ["of a loop in a loop", longLoop(longLoop(book))],
    ["of a loop of a child", (p) => p.call(agent, null)],
  ])("compensates before its successor begins: %s", async ([, code]) => {
    await begin(code, { workflows: [booking, agent] });
    await repair(() => client.run(id).reset("start", { force: true }));
    expect(did.slice(0, 3)).toEqual(["reserve", "release", "reserve"]);
  });

  test("continues if its loop stays, or if it has its ID from the code", async () => {
    const named = (p: RunContext) => void p.spawn(booking, null, { id: "1" });
    await begin((p) => longLoop(book)(p).then(() => afterPlan(longLoop(named))(p)), { workflows: [booking] });
    await expect(client.run(id).reset("plan")).rejects.toThrow("booking/1 has its ID from the code");
    const { Cancelled } = await repair(() => client.run(id).reset("plan", { force: true }));
    expect([Cancelled, did.toSorted()]).toEqual([[], ["plan", "plan", "reserve", "reserve"]]);
  });
});

const note = (p: RunContext) => p.inbox<string>("note");

/** Reads the signals of the next hour. */
async function notes(p: RunContext, all: string[] = []): Promise<string[]> {
  const got = await p.select({ note: note(p), none: p.after("1h") });
  return got.tag === "note" ? notes(p, [...all, got.value]) : all;
}

describe("a signal of a dropped child", () => {
  const tell: Code = (p) =>
    p.step("word", () => (outside.isDown ? "old" : "new")).then((word) => p.run(id).tell("note", word));
  const teller = childOf("teller", tell);
  const middle = childOf("middle", (p) => p.call(teller, null));
  const failing = childOf("failing", (p) => tell(p).then(() => fragile(p)));
  const late = childOf("late", async (p) => {
    p.defer(() => p.run(id).tell("note", "compensated"));
    await p.sleep("20m");
    await tell(p);
  });
  const workflows = [teller, middle, failing, late];
  const starts: [string, Code][] = [
    ["a child", (p) => p.call(teller, null)],
    ["a grandchild", (p) => p.call(middle, null)],
    ["a child of an old iteration", longLoop((p) => p.call(teller, null))],
    ["a failed child with an ID from the code", (p) => p.call(failing, null, { id: "1" }).then(null, () => null)],
  ];

  test.for(starts)("does not return if the run has read it: %s", async ([, start]) => {
    await begin((p) => start(p).then(() => notes(p)), { workflows });
    const { Dropped } = await repair(() => client.run(id).reset("start"));
    expect([Dropped, await outputOf()]).toMatchObject([[{ ID: id, Kind: "signal", Name: "note" }], ["new"]]);
  });

  test.for(starts)("leaves the inbox, and other signals stay in their order: %s", async ([, start]) => {
    const code: Code = async (p) => {
      await p.sleep("15m");
      await start(p);
      await p.sleep("30m");
      return notes(p);
    };
    await begin(code, { workflows, codec: encrypted(new Uint8Array(16)) });
    await client.run(id).tell("note", "before");
    await cluster.advance("10m");
    await client.run(id).tell("note", "after");
    const { Dropped } = await repair(() => client.run(id).reset("start"));
    expect([Dropped, await outputOf()]).toMatchObject([[{ Op: "unread", Name: "note" }], ["before", "after", "new"]]);
  });

  test("does not return from a later iteration", async () => {
    const code: Code = (p) =>
      p.loop<string[], string[]>([], async (all, p) => {
        if (all.length === 0) return p.call(teller, null).then(() => ["started"]);
        return all.length === 1 ? [...all, await note(p)] : p.done(await notes(p, all));
      });
    await begin(afterPlan(code), { workflows });
    await repair(() => client.run(id).reset("plan"));
    expect(await outputOf()).toEqual(["started", "new"]);
  });

  test("is dropped too if the child sends it after the repair", async () => {
    await begin((p) => p.call(late, null).then(() => notes(p)), { workflows });
    await repair(() => client.run(id).reset("start"));
    expect(await outputOf()).toEqual(["new"]);
  });

  test("returns if its sender has its ID from the code, and does not run again", async () => {
    const naming = childOf("naming", (p) => p.call(teller, null, { id: "1" }));
    await begin((p) => p.call(naming, null).then(() => notes(p)), { workflows: [teller, naming] });
    await repair(() => client.run(id).reset("start", { force: true }));
    expect(await outputOf()).toEqual(["old"]);
  });
});

test("a reset to the start returns the signals of a failed loop", async () => {
  await begin((p) =>
    p.loop<string, string>("", async (got, p) => (got ? fragile(p).then(() => p.done(got)) : note(p))),
  );
  await client.run(id).tell("note", "once");
  await cluster.advance("1m");
  await repair(() => client.run(id).reset("start"));
  expect(await outputOf()).toBe("once");
});

const firstChildOf = async (run: string) =>
  (await client.getTimeline(run)).Records.flatMap(({ Child }) => Child ?? [])[0] ?? "";

describe("a run that had ended, and that its own repair has opened again,", () => {
  const shipper = childOf("shipper", (p) => p.sleep("1m").then(() => effect(p, "ship")));
  const failing = childOf("failing", (p) => fragile(p, "pack").then(() => p.sleep("1m").then(() => effect(p, "ship"))));
  const completed = childOf("completed", (p) => p.call(shipper, null));
  const failed = childOf("failed", (p) => p.call(shipper, null).then(() => fragile(p, "mail")));
  const tolerant = childOf("tolerant", (p) => p.call(failing, null).then(null, () => null));
  const workflows = [shipper, failing, completed, failed, tolerant];

  test.for<[string, Code, number, number]>([
    ["a child", (p) => p.call(shipper, null), 1, 2],
    ["below a completed child", (p) => p.call(completed, null), 2, 2],
    ["below a failed child", (p) => p.call(failed, null), 2, 2],
    ["below a child that has caught its failure", (p) => p.call(tolerant, null), 2, 1],
  ])("is cancelled by a repair that drops it: %s", async ([, code, depth, ships]) => {
    await begin(code, { workflows });
    let reopened = id;
    for (let level = 0; level < depth; level++) reopened = await firstChildOf(reopened);
    outside.isDown = false;
    await client.run(reopened).reset("start");
    const { Cancelled } = await repair(() => client.run(id).reset("start"));
    expect([Cancelled, did.filter((step) => step === "ship").length]).toEqual([[reopened], ships]);
  });

  test("stays below a child that the code finds again", async () => {
    await begin((p) => p.call(completed, null, { id: "1" }), { workflows });
    await client.run(await firstChildOf("completed/1")).reset("start");
    const { Cancelled } = await repair(() => client.run(id).reset("start", { force: true }));
    expect([Cancelled, did]).toEqual([[], ["ship", "ship"]]);
  });
});

describe("the reset of a fork that has copied the start of a child", () => {
  const shipper = childOf("shipper", (p) => p.sleep("1h").then(() => effect(p, "ship")));
  const middle = childOf("middle", (p) => p.call(shipper, null));
  const workflows = [shipper, middle];
  const spawning: Code = (p) => (p.spawn(shipper, null), effect(p, "mail").then(() => p.sleep("1h")));
  const cancelledByFork = async (original = id) => {
    const fork = await client.fork(original, { from: "mail" });
    await cluster.advance("1m");
    return (await client.run(fork.id).reset("start")).Cancelled;
  };

  test("does not cancel that child while the original needs it", async () => {
    await begin(spawning, { workflows });
    expect(await cancelledByFork()).toEqual([]);
  });

  test("cancels that child if the original is terminated", async () => {
    await begin(spawning, { workflows });
    await client.run(id).terminate();
    expect(await cancelledByFork()).toEqual([await firstChildOf(id)]);
  });

  test("does not cancel that child while another fork between them needs it", async () => {
    await begin(spawning, { workflows });
    await client.run(id).terminate();
    const between = await client.fork(id, { from: "mail" });
    await cluster.advance("1m");
    expect(await cancelledByFork(between.id)).toEqual([]);
  });

  test("does not cancel that child while a sibling needs it, and no longer", async () => {
    await begin(spawning, { workflows });
    await client.run(id).terminate();
    const sibling = await client.fork(id, { from: "mail" });
    expect(await cancelledByFork()).toEqual([]);
    expect((await client.run(sibling.id).reset("start")).Cancelled).toEqual([await firstChildOf(id)]);
  });

  test("is refused if there are too many runs to search for its siblings, until that child is cancelled", async () => {
    await begin(spawning, { workflows });
    await client.run(id).terminate();
    const fork = await client.fork(id, { from: "mail" });
    await cluster.advance("1m");
    const states = Array.from({ length: 2001 }, (_, at) => `main/other-${at}`);
    await Promise.all(states.map((state) => client.putState(state, {})));
    const child = await firstChildOf(id);
    await expect(client.run(fork.id).reset("start")).rejects.toMatchObject({ code: "too_large" });
    await client.run(child).cancel();
    await client.run(fork.id).reset("start");
  });

  test("does not delete a failed child of its open original", async () => {
    const failing = childOf("failing", (p) => fragile(p));
    const tolerant: Code = (p) => p.call(failing, null, { id: "1" }).then(null, () => null);
    await begin((p) => tolerant(p).then(() => effect(p, "mail").then(() => p.sleep("1h"))), { workflows: [failing] });
    const fork = await client.fork(id, { from: "mail" });
    await cluster.advance("1m");
    await expect(client.run(fork.id).reset("start")).rejects.toThrow("Repair failing/1 first");
    await client.run(id).terminate();
    expect((await client.run(fork.id).reset("start")).Deleted).toEqual(["failing/1"]);
  });

  describe("leaves a failed child to an open original, which can then be retried, if", () => {
    const failing = childOf("failing", (p) => fragile(p));
    const callFailing: Code = (p) => p.call(failing, null, { id: "1" });
    const between = childOf("between", callFailing);

    test.for<[string, Code, string[]]>([
      ["a child of the original has started it", (p) => p.call(between, null), [id, "main/a"]],
      ["it is the fork of a fork", callFailing, [id, "main/b"]],
      ["the fork has started it", callFailing, ["main/a", id]],
    ])("%s", async ([, call, callers]) => {
      const code = afterPlan(async (p) => {
        await p.inbox("call");
        try {
          await call(p);
        } finally {
          if (outside.isDown) await p.sleep("1h");
        }
      });
      await begin(code, { workflows: [failing, between] });
      await client.fork(id, { id: "a", from: "plan" });
      await cluster.advance("1m");
      await client.fork("main/a", { id: "b", from: "plan" });
      for (const caller of callers)
        await client
          .run(caller)
          .tell("call", null)
          .then(() => cluster.advance("1m"));
      const fork = callers.find((caller) => caller !== id) as string;
      await expect(client.run(fork).reset("start")).rejects.toThrow(
        /would delete failing\/1 .* main\/1, which is open/,
      );
      await cluster.advance("2h");
      await repair(() => client.run(id).retry({ force: true }));
      expect((await client.run(id).get()).Status).toBe("completed");
    });
  });

  test("does not cancel a run below that child which a reset has opened again", async () => {
    await begin((p) => p.call(middle, null).then(() => effect(p, "mail")), { workflows });
    await cluster.advance("2h");
    await client.run(await firstChildOf(await firstChildOf(id))).reset("start");
    expect(await cancelledByFork()).toEqual([]);
  });
});

describe("an open child with an ID from p.uuid()", () => {
  const booking = childOf("booking", async (p) => {
    await effect(p, "reserve");
    p.defer(() => effect(p, "release"));
    await p.sleep("1h");
  });
  const workflows = [booking];
  const book = (p: RunContext, key = p.uuid()) => p.call(booking, null, { id: key });

  test("refuses a reset to a step until it is cancelled", async () => {
    await begin(afterPlan(book), { workflows });
    const child = await firstChildOf(id);
    await expect(client.run(id).reset("plan")).rejects.toThrow(`cancel ${child} if it is open`);
    await client.run(child).cancel();
    await repair(() => client.run(id).reset("plan"));
    expect(did).toEqual(["plan", "reserve", "release", "plan", "reserve"]);
  });
});

test("a repair warns of an open run that a completed child has left behind", async () => {
  const sleeper = childOf("sleeper", (p) => p.sleep("1 day"));
  const middle = childOf("middle", (p) => Promise.resolve(p.spawn(sleeper, null).id));
  await begin((p) => p.call(middle, null), { workflows: [sleeper, middle] });
  const left = await firstChildOf(await firstChildOf(id));
  const { Cancelled, Warnings } = await client.run(id).reset("start");
  expect([Cancelled, Warnings?.at(-1)]).toEqual([[], expect.stringContaining(`${left} has outlived its parent`)]);
});

test("a repair that follows a reset before a worker has come says that its list lacks the work of that reset", async () => {
  const main = workflow("main", { version: 1 }, (p) => effect(p, "charge").then(() => effect(p, "ship")));
  const worker = quietWorker({ workflows: [main] });
  await cluster.complete((await cluster.client.start(main, null, { id: "1" })).result());
  await cluster.complete(worker.stop());
  await cluster.client.run(id).reset("ship");
  const repairs = [await cluster.client.previewFork(id), await cluster.client.run(id).reset("charge")];
  for (const { Warnings } of repairs) expect(Warnings).toContainEqual(expect.stringContaining("since its last repair"));
});

test("the retry of a run that has timed out before its reset took effect tells what is left of that reset", async () => {
  const child = childOf("child", async (p) => {
    await effect(p, "charge");
    p.defer(() => p.sleep("5m").then(() => fragile(p, "refund")));
    await p.sleep("20m");
  });
  const main = workflow("main", { version: 1, timeout: "30m" }, (p) => p.call(child, null, { id: "1" }));
  const { client } = cluster;
  quietWorker({ workflows: [main, child] });
  await client.start(main, null, { id: "1" });
  await cluster.advance("1m");
  await client.run("child/1").cancel();
  await client.run(id).reset("start");
  await cluster.advance("2h");
  await expect(client.run(id).retry()).rejects.toThrow("Retry child/1 first");
  await repair(() => client.run("child/1").retry());
  const { Deleted, Warnings } = await client.previewRetry(id);
  await repair(() => client.run(id).retry());
  expect([Deleted, did]).toEqual([["child/1"], ["charge", "refund", "charge"]]);
  expect(Warnings).toContainEqual(expect.stringContaining("since its last repair"));
});

test("a reset waits for a named grandchild that began after the last change of the run, and replaces it", async () => {
  const grandchild = childOf("grandchild", async (p) => {
    await effect(p, "charge");
    p.defer(() => p.sleep("30m").then(() => effect(p, "refund")));
    await p.sleep("20m");
  });
  const child = childOf("child", (p) => p.sleep("1m").then(() => p.call(grandchild, null, { id: "1" })));
  await begin((p) => p.call(child, null), { workflows: [child, grandchild] });
  await client.run("grandchild/1").cancel();
  await repair(() => client.run(id).reset("start"));
  expect([(await client.run(id).get()).Status, did]).toEqual(["completed", ["charge", "refund", "charge"]]);
});

test("a reset does not delete a failed run that somebody else has started under the ID of a grandchild", async () => {
  const grandchild = childOf("grandchild", (p) => fragile(p));
  const child = childOf("child", (p) => p.call(grandchild, null, { id: "1" }).then(null, () => p.sleep("1 day")));
  await begin((p) => p.call(child, null), { workflows: [child, grandchild] });
  await client.start(grandchild, null, { id: "1", ifEnded: "restart" });
  await cluster.advance("1m");
  await expect(client.run(id).reset("start")).rejects.toThrow("grandchild/1 again, but a later run has that ID");
});

describe("a child that a repair deletes", () => {
  const child = childOf("child", async (p) => {
    p.defer(() => p.sleep("20m"));
    const first = await note(p);
    await p.sleep("1h");
    await fragile(p);
    return first;
  });
  const caller: Code = async (p) => {
    const { id, result } = p.spawn(child, null, { id: "1" });
    await p.run(id).tell("own", "the code sends this again");
    return result;
  };

  test("keeps its signals, read or unread, until the repair has dropSignals", async () => {
    await begin(caller, { workflows: [child] });
    for (const value of ["read", "unread"]) await client.run("child/1").tell("note", value);
    await cluster.advance("2h");
    await expect(client.run(id).reset("start")).rejects.toThrow(/child\/1.* 2 signals.*"dropSignals"/);
    const { Dropped } = await repair(() => client.run(id).reset("start", { dropSignals: true }));
    const signal = { ID: "child/1", Kind: "signal", Name: "note" };
    expect(Dropped).toMatchObject([signal, { ...signal, Op: "unread" }]);
    await repair(() => client.run("child/1").tell("note", "again"));
    expect(await outputOf()).toBe("again");
  });

  test("pauses the run if it gets a signal while it compensates", async () => {
    await begin(caller, { workflows: [child] });
    await client.run("child/1").cancel();
    await client.run(id).reset("start");
    await repair(() => client.run("child/1").tell("note", "late"));
    expect(await outputOf()).toMatchObject({
      Status: "paused",
      why: expect.stringContaining("Delete child/1") as string,
    });
    await client.deleteState("child/1", { force: true });
    await repair(() => client.run(id).resume());
    await repair(() => client.run("child/1").tell("note", "again"));
    expect(await outputOf()).toBe("again");
  });

  test("pauses the run if it accepts a request while it compensates", async () => {
    const requests = { bid: { input: typed<number>(), output: typed<number>() } };
    const auction = workflow("auction", { version: 1, requests }, async (p) => {
      p.defer(async () => {
        const bid = await p.request("bid");
        bid.reply(bid.value);
      });
      await p.sleep("1h");
    });
    await begin((p) => p.call(auction, null, { id: "1" }), { workflows: [auction] });
    await client.run("auction/1").cancel();
    await client.run(id).reset("start");
    expect(await repair(() => cluster.complete(client.run(auction, "1").ask("bid", 30)))).toBe(30);
    const why = expect.stringMatching(/1 request.* Delete auction\/1/) as string;
    expect(await outputOf()).toMatchObject({ Status: "paused", why });
  });
});

test("a retry of a tree with more children than it continues at once repeats each failed step once", async () => {
  const all = async (calls: PromiseLike<unknown>[]) => {
    const failure = (await Promise.allSettled(calls)).find((end) => end.status === "rejected");
    if (failure) throw failure.reason;
    return calls.length;
  };
  const many = (count: number, call: () => PromiseLike<unknown>) => all(Array.from({ length: count }, call));
  const leaf = childOf("leaf", (p) => effect(p, "pack").then(() => fragile(p)));
  const branch = childOf("branch", (p) => many(2, () => p.call(leaf, null)));
  await begin((p) => many(70, () => p.call(branch, null)), { workflows: [branch, leaf] });
  await repair(() => client.run(id).retry());
  expect(await outputOf()).toBe(70);
  expect(["pack", "ship"].map((name) => did.filter((one) => one === name).length)).toEqual([140, 140]);
});

test("a retry that is repeated after it has reached only a child does not retry the next failure of that child", async () => {
  const leaf = childOf("leaf", (p) =>
    p.step("pay", () => {
      did.push("pay");
      throw new Failure("down");
    }),
  );
  await begin((p) => p.call(leaf, null, { id: "1" }), { workflows: [leaf] });
  await repair(() => client.run("leaf/1").retry({ requestId: "once" }));
  await repair(() => client.run(id).retry({ requestId: "once" }));
  expect(did).toEqual(["pay", "pay"]);
  await repair(() => client.run(id).retry({ requestId: "again" }));
  await repair(() => client.run("leaf/1").retry({ requestId: "again" }));
  expect(did).toEqual(["pay", "pay", "pay"]);
});
