/** What a rewind does with children. ../../repeated-children.test.ts has their idempotency keys. */
import { describe, expect, test } from "vitest";
import { activity, encrypted, implement, object, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, until } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

const childOf = (code: Code, name = "child") => workflow(name, { version: 1 }, code);
const failLater: Code = (p) => p.sleep("90s").then(() => fragile(p));
/** The failure of the second item cancels the first. */
const besideFailure = (call: Code): Code => {
  return (p) => p.map([call, failLater], (item, p) => item(p)).then(([first]) => first);
};
const account = object(
  "account",
  { version: 1 },
  { initial: () => 0, handlers: { add: (o, n: number) => o.sleep("2m").then(() => (o.state += n)) } },
);

describe.for([{}, { codec: encrypted(new Uint8Array(16)) }])("with the worker options %#", (options) => {
  test("a retry continues a tree of cancelled children, and repeats none of their work", async () => {
    const leaf = childOf(async (p) => {
      await effect(p, "wire");
      return p.scope((p) => p.call(account.of("a").add, 100));
    }, "leaf");
    const middle = childOf((p) =>
      p.loop(0, async (n, p) => {
        await effect(p, `round ${n}`);
        return n === 0 ? 1 : p.done(await p.scope((p) => p.call(leaf, null)));
      }),
    );
    const workflows = [middle, leaf, ...account.workflows];
    await begin(
      besideFailure((p) => p.call(middle, null)),
      { ...options, workflows },
    );
    await repair(() => client.run(id).retry());
    expect([await outputOf(), did]).toEqual([100, ["round 0", "round 1", "wire", "ship"]]);
  });
});

test("a child that the code has cancelled on purpose stays cancelled", async () => {
  const child = childOf((p) => p.sleep("1h").then(() => effect(p, "too late")));
  const impatient: Code = (p) => p.scope((p) => p.call(child, null), { timeout: "1m" }).then(null, () => "late");
  await begin((p) => Promise.all([p.go(impatient), p.go(failLater)]), { workflows: [child] });
  await repair(() => client.run(id).retry());
  expect([await outputOf(), did]).toEqual([["late", null], ["ship"]]);
});

test.for(["cancel", "terminate"] as const)("a child continues after an operator's %s", async (verb) => {
  const child = childOf((p) => effect(p, "charge").then(() => p.sleep("1h").then(() => "done")));
  await begin((p) => p.call(child, null, { id: "1" }), { workflows: [child] });
  await client.run("child/1")[verb]();
  await cluster.advance("1m");
  await repair(() => client.run(id).retry());
  expect([await outputOf(), did]).toEqual(["done", ["charge"]]);
});

test.for([{}, { id: "1" }, { keys: "ab".repeat(16) }])(
  "a child with the options %o keeps its keys in a reset, if it was terminated in its first step",
  async (options) => {
    const keys: string[] = [];
    let childId = "";
    let endAttempt = () => {};
    const child = childOf((p) =>
      p.step("charge", ({ idempotencyKey }) =>
        keys.push(idempotencyKey) > 1 ? "paid" : new Promise<string>((resolve) => (endAttempt = () => resolve("late"))),
      ),
    );
    await begin(
      async (p) => {
        await p.inbox("go");
        const mail = p.go((p) => effect(p, "mail"));
        const paying = p.spawn(child, null, options);
        childId = paying.id;
        return Promise.all([mail, paying.result]);
      },
      { workflows: [child] },
    );
    await client.run(id).tell("go", null);
    await until(() => keys.length > 0);
    await client.run(childId).terminate();
    endAttempt();
    await cluster.advance("1m");
    const { Again } = await repair(() => client.run(id).reset("mail"));
    expect(Again.find(({ Kind }) => Kind === "call")?.Keys).toBe("same");
    expect([await outputOf(), keys]).toEqual([
      [null, "paid"],
      [keys[0], keys[0]],
    ]);
  },
);

describe("a dropped child", () => {
  const booking = childOf(async (p) => {
    await effect(p, "reserve");
    p.defer(() => p.sleep("20m").then(() => fragile(p, "release")));
    await p.sleep("1h");
  });
  const agent = childOf((p) => p.scope((p) => p.call(booking, null)), "agent");
  const caller = childOf((p) => p.call(booking, null), "caller");
  const trip = (child: typeof booking): Code => {
    return (p) => effect(p, "plan").then(() => p.call(child, null));
  };

  test.for([booking, agent])("compensates before its successor begins: $name", async (child) => {
    await begin(trip(child), { workflows: [booking, agent] });
    const { Cancelled } = await repair(() => client.run(id).reset("plan"));
    expect([Cancelled?.at(-1), did]).toEqual([
      expect.stringContaining(child.name),
      ["plan", "reserve", "release", "plan", "reserve"],
    ]);
  });

  describe("that a codec hides from the worker of its parent, as from a host", () => {
    const codec = encrypted(new Uint8Array(16));
    const beginTrip = async () => {
      quietWorker({ workflows: [booking, caller].map((one) => ({ ...one, requireCodec: false })), codec });
      await begin(trip(caller));
    };

    test("compensates before its successor begins", async () => {
      await beginTrip();
      await repair(() => cluster.newClient({ codec }).run(id).reset("plan"));
      expect(did).toEqual(["plan", "reserve", "release", "plan", "reserve"]);
    });

    test("stops the reset if its compensation fails", async () => {
      await beginTrip();
      await cluster.newClient({ codec }).run(id).reset("plan");
      await cluster.advance("3h");
      const why = expect.stringMatching(/whose compensation has failed. Retry child/) as string;
      expect([await outputOf(), did]).toEqual([{ Status: "paused", why }, ["plan", "reserve"]]);
    });

    test("cannot be dropped by a node, which does not see the runs below it", async () => {
      await beginTrip();
      const headers = { authorization: "Bearer slct_test", "content-type": "application/json" };
      const request = { method: "POST", headers, body: JSON.stringify({ From: "plan" }) };
      const response = await cluster.fetch("http://memory/run/app:main%2F1/reset", request);
      expect(await response.json()).toMatchObject({ code: "encoded" });
    });
  });

  test.for<[string, Code]>([
    ["below a child that only calls it", (p) => p.call(caller, null)],
    [
      "in a finished iteration",
      (p) => p.loop(0, async (n, p) => (n === 0 ? p.spawn(booking, null) && 1 : p.done(await p.sleep("2h")))),
    ],
  ])("is cancelled too: %s", async ([, code]) => {
    await begin((p) => effect(p, "plan").then(() => code(p)), { workflows: [booking, caller] });
    await repair(() => client.run(id).reset("plan"));
    expect(did).toEqual(["plan", "reserve", "release", "plan", "reserve"]);
  });

  test("pauses the run if its compensation fails, until that is finished", async () => {
    await begin(trip(booking), { workflows: [booking] });
    const { Cancelled: [cancelled = ""] = [] } = await client.run(id).reset("plan");
    await cluster.advance("1h");
    const { Problem } = await client.run(id).get();
    expect(Problem?.Code).toBe("refused");
    expect(Problem?.Message).toContain(`Retry ${cancelled} first`);
    await repair(() =>
      client
        .run(cancelled)
        .retry()
        .then(() => client.run(id).resume()),
    );
    expect(did).toEqual(["plan", "reserve", "release", "plan", "reserve"]);
  });

  test("does not keep a cancellation from ending the run that it has paused", async () => {
    await begin(trip(booking), { workflows: [booking] });
    await client.run(id).reset("plan");
    await cluster.advance("1h");
    await client.run(id).cancel();
    await cluster.advance("1m");
    expect(await client.run(id).get()).toMatchObject({ Status: "cancelled" });
  });

  test("can be repaired only with force, because its successor does the same work", async () => {
    await begin(trip(booking), { workflows: [booking] });
    const { Cancelled: [cancelled = ""] = [] } = await repair(() => client.run(id).reset("plan"));
    await expect(client.run(cancelled).reset("start")).rejects.toThrow(`A repair of ${id} has dropped the call`);
    await expect(client.run(cancelled).reset("start", { force: true })).resolves.toBeDefined();
  });

  test("is awaited also by a run that is cancelled meanwhile", async () => {
    await begin(trip(booking), { workflows: [booking] });
    await repair(() =>
      client
        .run(id)
        .reset("plan")
        .then(() => client.run(id).cancel()),
    );
    expect([await outputOf(), did.slice(0, 3)]).toMatchObject([
      { Status: "cancelled" },
      ["plan", "reserve", "release"],
    ]);
  });

  test("makes way with the runs below it that have their IDs from the code", async () => {
    const leaf = childOf((p) => fragile(p), "leaf");
    const child = childOf((p) => p.call(leaf, null, { id: "1" }));
    await begin(trip(child), { workflows: [child, leaf] });
    const { Deleted } = await repair(() => client.run(id).reset("plan"));
    expect([Deleted, did]).toEqual([["leaf/1"], ["plan", "plan", "ship"]]);
  });

  test("with an ID from the code needs force, and the dry run says that it cannot know", async () => {
    await begin((p) => effect(p, "plan").then(() => p.call(booking, null, { id: "1" })), { workflows: [booking] });
    await expect(client.run(id).reset("plan")).rejects.toThrow("child/1 has its ID from the code");
    const { Again, Cancelled, Complete, Warnings } = await client.run(id).reset("plan", { dryRun: true, force: true });
    expect([Again, Cancelled, Complete]).toMatchObject([[{ Name: "plan" }], [], false]);
    expect(Warnings).toContainEqual(expect.stringContaining("nobody knows whether it runs again"));
  });
});

describe("a retry is refused", () => {
  test("if a child that must continue is deleted, and it names the call", async () => {
    const child = childOf((p) => effect(p, "charge").then(() => fragile(p)));
    await begin((p) => effect(p, "plan").then(() => p.call(child, null, { id: "1" })), { workflows: [child] });
    await client.deleteState("child/1", { force: true });
    await expect(client.run(id).retry({ force: true })).rejects.toThrow(/has been deleted.*"from" with 2\./);
    await repair(() => client.run(id).retry({ from: "2" }));
    expect(did).toEqual(["plan", "charge", "charge", "ship"]);
  });

  test("before it changes any child", async () => {
    const child = childOf((p) => fragile(p));
    const both: Code = (p) => Promise.all(["1", "2"].map((key) => p.call(child, null, { id: key })));
    await begin((p) => p.map([both, (p: RunContext) => p.sleep("1h")], (item, p) => item(p)), {
      workflows: [child],
    });
    await client.deleteState("child/2", { force: true });
    const { Version } = await client.run("child/1").get();
    await expect(client.run(id).retry()).rejects.toThrow("child/2 cannot continue");
    expect(await client.run("child/1").get()).toMatchObject({ Version });
  });

  test.for([
    { cancel: undefined, isRefused: true },
    { cancel: "ignore" as const, isRefused: false },
  ])("if a cancelled child has cleaned up, and not if it has only finished a protected scope: %o", async (row) => {
    const work: Code = async (p) => {
      try {
        await p.sleep("2m");
      } finally {
        await effect(p, "unlock");
      }
    };
    const child = childOf((p) => p.scope(work, row.cancel && { cancel: row.cancel }).then(() => p.sleep("1m")));
    await begin(
      besideFailure((p) => p.call(child, null)),
      { workflows: [child] },
    );
    const refusal = await client.previewRetry(id).then(() => "", String);
    expect(refusal.includes('would set aside "unlock"')).toBe(row.isRefused);
    await repair(() => client.run(id).retry({ force: row.isRefused }));
    expect(await client.run(id).get()).toMatchObject({ Status: "completed" });
  });

  test("by the worker if only that finds the reason, and a forced resume leads out", async () => {
    const child = childOf(async (p) => {
      try {
        await p.sleep("2m");
      } finally {
        await p.sleep(outside.isDown ? "1h" : "1s");
        await effect(p, "unlock");
      }
    });
    await begin(
      besideFailure((p) => p.call(child, null)),
      { workflows: [child] },
    );
    await repair(() => client.run(id).retry());
    const { Problem } = await client.run(id).get();
    expect(Problem).toMatchObject({
      Code: "refused",
      Message: expect.stringContaining('resume the run with "force"') as string,
    });
    expect((await client.previewResume(id, { force: true })).SetAside).toMatchObject([{ Name: "unlock" }]);
    await repair(() => client.run(id).resume({ force: true }));
    expect(await client.run(id).get()).toMatchObject({ Status: "completed" });
  });
});

test("a later run with the ID of a child is left alone", async () => {
  const child = childOf((p) => effect(p, "charge").then(() => fragile(p)));
  await begin((p) => p.call(child, null, { id: "1" }), { workflows: [child] });
  await client.start(child, null, { id: "1", ifEnded: "restart" });
  await cluster.advance("1m");
  for (const options of [{}, { from: "child" }])
    await expect(client.run(id).retry(options)).rejects.toThrow(/a later run has .* ID\. Delete that run first/);
});

test("the call of a deleted child can be settled, which is the way out of a debt", async () => {
  const refund = childOf((p) => fragile(p, "refund"));
  await begin(
    async (p) => {
      p.defer(() => p.call(refund, null));
      await fragile(p);
    },
    { workflows: [refund] },
  );
  await expect(client.run(id).settle("child", { value: null })).rejects.toThrow("Settle a step of child/");
  for (const { ID } of (await client.listRuns({ type: "child" })).Runs) await client.deleteState(ID, { force: true });
  await expect(client.run(id).retry()).rejects.toThrow("settle its call: it is operation 2 of main/1");
  await repair(() => client.run(id).settle("2", { value: null }));
  expect(await outputOf()).toEqual({ Status: "failed", why: "ship is down" });
});

test("a cancelled activity that awaits its completion executes again with the same token", async () => {
  const tokens: string[] = [];
  const sign = activity<null, string>("desk", "sign");
  const delivery = implement(sign, (_, attempt) => {
    tokens.push(attempt.token);
    return attempt.pending();
  });
  await begin(
    besideFailure((p) => p.call(sign, null)),
    { activities: [delivery] },
  );
  await repair(() => client.run(id).retry());
  await repair(() => client.resolve(String(tokens[0]), "signed"));
  expect(await outputOf()).toBe("signed");
  expect(tokens).toEqual([tokens[0], tokens[0]]);
});

test("a message whose handler has failed is listed with new keys", async () => {
  const desk = object("desk", { version: 1 }, { initial: () => 0, handlers: { ship: (o) => fragile(o) } });
  await begin((p) => p.call(desk.of("a").ship), { workflows: desk.workflows });
  expect((await client.previewRetry(id)).Again).toMatchObject([{ Kind: "call", Keys: "new" }]);
});

test("a call that has failed by its time can be settled", async () => {
  const pay = activity<null, string>("bank", "pay", { within: "1m" });
  const other = activity<null, string>("bank", "other");
  await begin((p) => p.call(pay, null), { activities: [implement(other, () => "")] });
  await repair(() => client.run(id).settle("pay", { value: "R-7" }));
  expect(await outputOf()).toBe("R-7");
});
