/** The rewinds that could repeat or wrongly compensate work. Each is refused, names a way out, and gives way to `force`. */
import { EventEmitter, once } from "node:events";
import { describe, expect, test } from "vitest";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster } from "../../sdk/cluster-fixture.ts";
import { pass, startWorker } from "../fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

const ordering =
  (refund: Code, ship: Code = fragile): Code =>
  async (p) => {
    await effect(p, "charge");
    p.defer(() => refund(p));
    await effect(p, "pack");
    await ship(p);
  };
const refund: Code = (p) => effect(p, "refund");

describe("a run that has compensated", () => {
  test.for<[string, (from: string) => Promise<unknown>]>([
    ["retry", (from) => client.run(id).retry({ from })],
    ["reset", (from) => client.run(id).reset(from)],
    ["fork", (from) => client.fork(id, { from })],
  ])("keeps no compensated result in a %s", async ([, call]) => {
    await begin(ordering(refund));
    await expect(call("pack")).rejects.toThrow(/has compensated.*"start".*"force"/);
    await repair(() => call("charge"));
    expect(did).toEqual(["charge", "pack", "refund", "charge", "pack", "ship"]);
  });

  test.for([
    [["a"], "a"],
    [["down", "a"], "a"],
    [["down", "a", "b"], "b"],
  ] as const)("does not skip a child whose compensation was registered before its call: %j", async ([names, last]) => {
    const child = workflow("child", { version: 1 }, (p, name: string) =>
      name === "down" ? fragile(p) : effect(p, name),
    );
    await begin(
      async (p) => {
        for (const name of names) {
          p.defer(() => effect(p, `refund ${name}`));
          await p.call(child, name, { id: name }).then(null, () => undefined);
        }
        await fragile(p);
      },
      { workflows: [child] },
    );
    if (last === "b") await client.deleteState("child/a", { force: true });
    await expect(client.run(id).retry()).rejects.toThrow(`child/${last} has its ID from the code`);
  });

  test.for(["charge", "refund"])("does not skip a %s that is a child with an ID from the code", async (name) => {
    const child = workflow("child", { version: 1 }, (p) => effect(p, name));
    const work = (p: RunContext, own: string) => (own === name ? p.call(child, null, { id: "1" }) : effect(p, own));
    await begin(
      async (p) => {
        await work(p, "charge");
        p.defer(() => work(p, "refund"));
        await fragile(p);
      },
      { workflows: [child] },
    );
    await expect(client.run(id).retry()).rejects.toThrow("child/1 has its ID from the code");
    await client.deleteState("child/1", { force: true });
    await client.run(id).retry();
    await cluster.advance("1m");
    expect(did).toEqual(["charge", "refund", "charge", "refund"]);
  });

  test("does not compensate again if it is forced behind that work", async () => {
    await begin(ordering(refund));
    const { Warnings } = await client.run(id).reset("pack", { force: true });
    await cluster.advance("1m");
    expect([Warnings?.at(-1), did]).toEqual([expect.stringContaining("undone"), ["charge", "pack", "refund", "pack"]]);
  });
});

describe("a run whose compensation has failed", () => {
  const owing = ordering((p) => fragile(p, "refund"));
  const child = workflow("child", { version: 1 }, owing);
  const programs: [string, Code][] = [
    ["itself", owing],
    ["in a child", (p) => p.call(child, null)],
  ];

  test.for(programs)("is refunded by one retry, and not charged by the next: %s", async ([, code]) => {
    await begin(code, { workflows: [child] });
    await repair(() => client.run(id).retry());
    await expect(client.run(id).retry()).rejects.toThrow(/only finished its compensation.*"from"/);
    expect(did).toEqual(["charge", "pack", "refund"]);
    await repair(() => client.run(id).retry({ from: "start" }));
    expect(did.slice(3)).toEqual(["charge", "pack", "ship"]);
  });

  test.for(programs)("cannot be forked, even by force: %s", async ([, code]) => {
    await begin(code, { workflows: [child] });
    await expect(client.fork(id, { force: true })).rejects.toThrow(/compensations? has failed/);
  });

  test("ends after a termination and a retry", async () => {
    await begin(async (p) => {
      p.defer(() => p.sleep("1h").then(() => effect(p, "release")));
      await owing(p);
    });
    await client.run(id).terminate();
    await repair(() => client.run(id).retry());
    expect([await outputOf(), did.slice(2)]).toMatchObject([{ Status: "failed" }, ["release", "refund"]]);
  });
});

test("a fork compensates only its own work", async () => {
  await begin(async (p) => {
    await ordering(refund, (p) => effect(p, "label"))(p);
    p.defer(() => effect(p, "void label"));
    await p.sleep("1h");
  });
  const { Again } = await client.previewFork(id, { from: "label" });
  const fork = await client.fork(id, { from: "label" });
  await cluster.advance("1m");
  await repair(() => client.run(fork.id).cancel());
  expect(Again).toMatchObject([{ Name: "label", Keys: "new" }]);
  expect(did).toEqual(["charge", "pack", "label", "label", "void label"]);
});

describe("a step with one attempt that the failure has aborted", () => {
  const wire = (p: RunContext, name: string) =>
    p.step(
      name,
      async ({ signal }) => {
        did.push(name);
        if (!outside.isDown) return "again";
        await once(signal, "abort");
        throw new Error("the connection was closed");
      },
      { retry: { attempts: 1 } },
    );
  const failLater = (p: RunContext) => p.sleep("2s").then(() => fragile(p));
  const child = workflow("child", { version: 1 }, (p) => wire(p, "wire"));

  /** Time passes while its steps run. */
  async function fail(code: Code): Promise<void> {
    const main = workflow("main", { version: 1 }, code);
    startWorker({ workflows: [main, child] });
    await cluster.client.start(main, null, { id: "1" });
    await pass(10_000);
  }

  async function repaired(call: () => Promise<unknown>): Promise<void> {
    outside.isDown = false;
    await call();
    await pass(10_000);
  }

  const outputNow = async () => (await cluster.client.run(id).get()).Output;
  const abandoning: Code = (p) => p.scope((p) => Promise.all([wire(p, "wire"), failLater(p)]));

  test("executes again only by force, if it is in a child that the code starts again", async () => {
    await fail(async (p) => {
      const [first] = await Promise.allSettled([fragile(p)]);
      await Promise.allSettled([p.scope((p) => p.call(child, null, { id: "1" }), { timeout: "2s" })]);
      if (first.status === "rejected") throw first.reason;
    });
    await expect(cluster.client.run(id).retry()).rejects.toThrow('would set aside "child"');
    await repaired(() => cluster.client.run(id).retry({ force: true }));
    expect(did).toEqual(["wire", "ship", "wire"]);
  });

  test.for<[string, Code]>([
    ["with an entry", (p) => Promise.all([wire(p, "wire"), failLater(p)])],
    ["without an entry", abandoning],
  ])("executes again only by force: %s", async ([, code]) => {
    await fail(code);
    await expect(cluster.client.run(id).retry()).rejects.toThrow(/wire of main\/1 has only one attempt.*settle it/);
    const { Again } = await cluster.client.previewRetry(id, { force: true });
    expect(Again).toContainEqual(expect.objectContaining({ Name: "wire", Keys: "same" }));
    await repaired(() => cluster.client.run(id).retry({ force: true }));
    expect(await outputNow()).toEqual(["again", null]);
  });

  test("can be settled, each of several in turn", async () => {
    await fail((p) => p.scope((p) => Promise.all([wire(p, "a"), wire(p, "b"), failLater(p)])));
    await repaired(() => cluster.client.run(id).settle("a", { value: "A" }));
    expect(await cluster.client.run(id).get()).toMatchObject({ Status: "failed" });
    await repaired(() => cluster.client.run(id).settle("b", { value: "B" }));
    expect([await outputNow(), did]).toEqual([
      ["A", "B", null],
      ["a", "b", "ship"],
    ]);
  });

  describe("if its worker has died after that failure", () => {
    async function loseTwo(): Promise<void> {
      const code: Code = (p) => Promise.allSettled([fragile(p), wire(p, "a"), wire(p, "b")]).then(valuesOrFirstError);
      const workflows = [workflow("main", { version: 1 }, code)];
      const first = startWorker({ workflows });
      await cluster.client.start("main", null, { id: "1" });
      await pass(1000);
      first.kill();
      startWorker({ workflows });
      await pass(120_000);
    }

    const valuesOrFirstError = (results: PromiseSettledResult<unknown>[]) =>
      Promise.all(results.map((one) => (one.status === "fulfilled" ? one.value : Promise.reject(one.reason as Error))));

    test("a retry names each such step", async () => {
      await loseTwo();
      await expect(cluster.client.run(id).retry()).rejects.toThrow(
        /a of main\/1 .* worker has died.*further risk.*b of main\/1/,
      );
    });

    test("a settlement does not repeat another one", async () => {
      await loseTwo();
      await repaired(() => cluster.client.run(id).settle("a", { value: "A" }));
      await repaired(() => cluster.client.run(id).settle("b", { value: "B" }));
      expect([await outputNow(), did]).toEqual([
        [null, "A", "B"],
        ["a", "b", "ship"],
      ]);
    });
  });

  test("can be settled in a cancelled child", async () => {
    await fail((p) => p.scope((p) => Promise.all([p.call(child, null, { id: "1" }), failLater(p)])));
    await expect(cluster.client.run(id).retry()).rejects.toThrow("operation 1 of child/1");
    await cluster.client.run("child/1").settle("wire", { value: "by hand" });
    await repaired(() => cluster.client.run(id).retry());
    expect([await outputNow(), did]).toEqual([
      ["by hand", null],
      ["wire", "ship"],
    ]);
  });
});

test.for([
  { sends: false, refusal: "" },
  { sends: true, refusal: expect.stringContaining("has not kept the loop iteration") as string },
])("an iteration that was too large to keep is listed, and not repeated if it has sent: %o", async (row) => {
  await begin((p) =>
    p.loop(0, async (_, p) => {
      await p.step("load", () => Array.from({ length: 14_000 }, (_, at) => `line ${at}`));
      await p.step("load more", () => Array.from({ length: 14_000 }, (_, at) => `more ${at}`));
      if (row.sends) await p.run(id).tell("note", null);
      return p.done(await fragile(p));
    }),
  );
  const refusal = await client.previewRetry(id).then(() => "", String);
  const { Again } = await client.previewRetry(id, { force: true });
  expect([refusal, Again]).toMatchObject([row.refusal, [{ Kind: "loop", Keys: "same" }]]);
});

describe("a run whose compensation is in backoff", () => {
  const unreachable = () => Promise.reject(new Error("the bank does not respond"));
  const compensating = ordering((p) => p.step("refund", unreachable, { retry: { first: "1 day", max: "1 day" } }));

  test.for([false, true])("is reset only by force. It is terminated: %s", async (isTerminated) => {
    await begin(compensating);
    if (isTerminated) await client.run(id).terminate();
    await expect(client.run(id).reset("charge")).rejects.toThrow(/its compensations.*"force"/);
    await repair(() => client.run(id).reset("charge", { force: true }));
    expect(did).toEqual(["charge", "pack", "charge", "pack", "ship"]);
  });

  test("causes a warning in a fork, and refuses a restart, after its termination", async () => {
    await begin(compensating);
    await client.run(id).terminate();
    const text = "terminated before its compensations had finished";
    expect((await client.previewFork(id)).Warnings).toEqual([expect.stringContaining(text)]);
    await expect(client.start("main", null, { id: "1", ifEnded: "restart" })).rejects.toThrow(text);
  });
});

test.for<[string, () => Promise<unknown>]>([
  ["reset", () => client.run(id).reset("start")],
  ["fork", () => client.fork(id, {})],
  ["restart", () => client.start("main", null, { id: "1", ifEnded: "restart" })],
])("a %s finds a failed compensation below a child that has been deleted", async ([, repeat]) => {
  const leaf = workflow(
    "leaf",
    { version: 1 },
    ordering((p) => fragile(p, "refund")),
  );
  const child = workflow("child", { version: 1 }, (p) => p.call(leaf, null));
  await begin((p) => p.call(child, null, { id: "1" }), { workflows: [child, leaf] });
  await client.deleteState("child/1", { force: true });
  await expect(repeat()).rejects.toThrow(/would repeat the work of leaf\/.*, whose compensation has failed/);
});

test("a child that another caller has cancelled continues only when a dry run has listed it", async () => {
  const child = workflow(
    "child",
    { version: 1 },
    ordering(refund, (p) => p.sleep("1h")),
  );
  const call: Code = (p) => p.call(child, null, { id: "1" });
  const other = workflow("other", { version: 1 }, (p) => p.map([0], (_, p) => call(p)));
  startWorker({ workflows: [child, other] });
  const earlier = await cluster.client.start(other, null);
  await cluster.advance("1m");
  await earlier.cancel();
  await cluster.advance("1m");
  const check = () => (outside.isDown ? Promise.reject(new Failure("the shop is closed")) : Promise.resolve());
  await begin((p) => p.map([0, 1], (item, p) => (item === 0 ? call(p) : check())));
  expect((await client.previewRetry(id)).Again).toEqual([]);
  await repair(() => client.run(id).retry());
  expect(did.filter((one) => one === "charge")).toHaveLength(1);
  expect((await client.previewRetry(id)).Again[0]).toMatchObject({ Kind: "call", Child: "child/1", Keys: "new" });
  await repair(() => client.run(id).retry());
  expect(did.filter((one) => one === "charge")).toHaveLength(2);
});

describe("a failed compensation whose way up has lost a run, and whose worker has noted no ancestry", () => {
  const leaf = workflow(
    "leaf",
    { version: 1 },
    ordering((p) => fragile(p, "refund")),
  );
  const lower = workflow("lower", { version: 1 }, (p) => p.call(leaf, null, { id: "1" }).catch(() => null));
  const upper = workflow("upper", { version: 1 }, (p) => p.call(lower, null));
  const other = workflow("other", { version: 1 }, (p) => effect(p, "other"));
  const terse = workflow("terse", { version: 1, keep: "result" }, (p) =>
    p.call(leaf, null, { id: "1" }).catch(() => null),
  );
  const aboveTerse = workflow("above-terse", { version: 1 }, (p) => p.call(terse, null));
  const workflows = [leaf, lower, upper, other, terse, aboveTerse];
  const inLoop: Code = (p) =>
    p.loop(0, async (count, p) => {
      if (count === 0) await p.call(lower, null);
      await effect(p, "count");
      return count < 30 ? count + 1 : p.done();
    });
  const deleteLower = async () => {
    const { Runs } = await client.listRuns({ type: "lower" });
    for (const { ID } of Runs) await client.deleteState(ID, { force: true });
  };
  /** A stored run may lack this field. */
  const dropAncestry = async () => {
    const { Data } = await client.getState("leaf/1");
    const text = JSON.stringify(Data, (name, value: unknown) => (name === "ancestry" ? undefined : value));
    await client.patchState("leaf/1", { Force: true, Data: JSON.parse(text) as typeof Data });
  };
  const thenSleep =
    (work: Code): Code =>
    async (p) => {
      await work(p);
      await p.sleep("60d");
    };

  describe.for<[string, Code, () => Promise<unknown>]>([
    ["three levels down, by hand", (p) => p.call(upper, null), deleteLower],
    ["three levels down, by the retention", (p) => p.call(upper, null), () => cluster.advance("30d")],
    ["below a loop, by hand", inLoop, deleteLower],
  ])("%s", ([, work, lose]) => {
    test.for<[string, (force?: boolean) => Promise<unknown>]>([
      ["reset", (force = false) => client.run(id).reset("start", { force })],
      ["fork", (force = false) => client.fork(id, { from: "start", force })],
    ])("refuses a %s without force", async ([, repeat]) => {
      await begin(thenSleep(work), { workflows });
      await dropAncestry();
      await lose();
      await expect(repeat()).rejects.toThrow(/may repeat the work of leaf\/1.*has been deleted.*"force"/);
      await repeat(true);
    });
  });

  test("refuses even with force if the history of a run that keeps only its result has the parent", async () => {
    await begin(
      thenSleep((p) => p.call(aboveTerse, null)),
      { workflows },
    );
    await dropAncestry();
    await expect(client.run(id).reset("start", { force: true })).rejects.toThrow("would repeat the work of leaf/1");
    await expect(client.fork(id, { from: "start", force: true })).rejects.toThrow("would repeat the work of leaf/1");
  });

  test("refuses a retry until the compensation has finished", async () => {
    await begin(
      ordering(refund, (p) => p.call(upper, null).then(() => fragile(p))),
      { workflows },
    );
    await dropAncestry();
    await deleteLower();
    await expect(client.run(id).retry()).rejects.toThrow(/may repeat the work of leaf\/1.*Retry leaf\/1 first/);
    await repair(() => client.run("leaf/1").retry());
    await client.run(id).retry();
  });

  test("refuses a restart until the compensation has finished", async () => {
    const restart = () => client.start("main", null, { id: "1", ifEnded: "restart" });
    await begin((p) => p.call(upper, null).then(() => fragile(p)), { workflows });
    await dropAncestry();
    await deleteLower();
    await expect(restart()).rejects.toThrow(/may repeat the work of leaf\/1.*Retry leaf\/1 first/);
    await repair(() => client.run("leaf/1").retry());
    await restart();
  });

  test("does not refuse the restart of an unrelated run", async () => {
    await begin((p) => p.call(other, null).then(() => fragile(p)), { workflows });
    await client.start(upper, null, { id: "unrelated" });
    await cluster.advance("1m");
    await deleteLower();
    await client.start("main", null, { id: "1", ifEnded: "restart" });
  });

  test("does not block other callers of runs that keep only their results", async () => {
    const slim = workflow("slim", { version: 1, keep: "result" }, (p) => effect(p, "slim"));
    await begin((p) => p.call(slim, null).then(() => fragile(p)), { workflows: [...workflows, slim] });
    await client.start(aboveTerse, null, { id: "unrelated" });
    await cluster.advance("1m");
    const { Warnings } = await client.run(id).reset("start", { dryRun: true, force: true });
    expect(Warnings).toEqual([
      expect.stringContaining("compensates nothing"),
      expect.stringContaining("cannot list all steps"),
    ]);
    await client.start("main", null, { id: "1", ifEnded: "restart" });
  });

  test.for<[string, Code, string]>([
    [
      "that keeps the call",
      (p) =>
        p
          .call(upper, null)
          .then(() => effect(p, "clean"))
          .then(() => p.call(other, null)),
      "clean",
    ],
    ["of an unrelated run", (p) => p.call(other, null), "start"],
  ])("does not refuse a reset %s", async ([, work, from]) => {
    await begin(thenSleep(work), { workflows });
    await client.start(upper, null, { id: "unrelated" });
    await cluster.advance("1m");
    await deleteLower();
    await client.run(id).reset(from);
  });
});

test("a restart is refused until a run below has finished its compensation", async () => {
  const leaf = workflow(
    "leaf",
    { version: 1 },
    ordering((p) => fragile(p, "refund")),
  );
  const child = workflow("child", { version: 1 }, (p) => p.call(leaf, null));
  const restart = () => client.start("main", null, { id: "1", ifEnded: "restart" });
  await begin((p) => p.call(child, null), { workflows: [child, leaf] });
  await expect(restart()).rejects.toThrow(
    /would repeat the work of leaf\/.* or reverse its work by hand and delete it/,
  );
  await repair(() => client.run(id).retry());
  await repair(restart);
  expect(did).toEqual(["charge", "pack", "refund", "charge", "pack", "ship"]);
});

describe("a step that is open when its run completes", () => {
  const leaving: Code = async (p) => {
    void p.go((p) => p.step("charge", ({ signal }) => once(signal, "abort").then(() => null)));
    await effect(p, "post");
  };

  test("has a record in the timeline", async () => {
    await begin(leaving);
    const { Records } = await client.getTimeline(id);
    const records = Records.filter(({ Name }) => Name === "charge");
    expect(records).toMatchObject([{ Kind: "step", Status: "cancelled", Attempt: 1 }]);
  });

  test.for(["start", "post", "end"])("is in the dry run of each reset to %s", async (from) => {
    await begin(leaving);
    for (let round = 0; round < 2; round++) {
      const { Again } = await client.run(id).reset(from, { dryRun: true });
      expect(Again.filter(({ Name }) => Name === "charge")).toMatchObject([{ Keys: "new" }]);
      await repair(() => client.run(id).reset(from));
    }
  });

  test('leaves nothing with `keep: "result"`', async () => {
    const lean = workflow("lean", { version: 1, keep: "result" }, leaving);
    await begin((p) => p.call(lean, null, { id: "1" }), { workflows: [lean] });
    expect((await client.getTimeline("lean/1")).Missing).toEqual(["steps"]);
  });
});

describe("a step is running next to one in backoff when its run is terminated. The dry run", () => {
  const bank = new EventEmitter();
  const charge = ({ signal }: { signal: AbortSignal }) => (bank.emit("called"), once(signal, "abort").then(() => null));
  const main = workflow("main", { version: 1 }, (p) =>
    Promise.all([
      p.step("reserve", () => Promise.reject(new Error("busy")), { retry: { first: "1h" } }),
      p.sleep("1m").then(() => p.step("charge", charge)),
    ]),
  );

  async function dryRunAfter(keys: string[], codec: ReturnType<typeof encrypted>[], force = false) {
    const client = cluster.newClient({ codec });
    startWorker({ workflows: [main], codec });
    for (const key of keys) {
      await cluster.complete(Promise.all([once(bank, "called"), client.start(main, null, { id: key })]));
    }
    await client.run(id).terminate();
    return client.run(id).reset("start", { dryRun: true, force });
  }

  test("lists it, although a codec hides its name", async () => {
    const { Again, Complete } = await dryRunAfter(["1"], [encrypted(new Uint8Array(16))]);
    expect([Again.map(({ Op }) => Op).sort(), Complete]).toEqual([["1", "3"], true]);
  });

  test("needs force and is incomplete, if the worker knew the step and has begun it without a write", async () => {
    expect(await dryRunAfter(["0", "1"], [], true)).toMatchObject({ Complete: false });
    await expect(cluster.client.run(id).reset("start")).rejects.toThrow("cannot list all steps that get new keys");
  });
});

test("a retry refuses a number as its point", async () => {
  await begin(fragile);
  const refusal = { code: "bad_request", message: expect.stringContaining("`from` must be a text") as string };
  for (const dryRun of [true, false])
    await expect(client.run(id).retry({ from: 1 as never, dryRun })).rejects.toMatchObject(refusal);
});
