/** What a fork shares with its original, and what the later repairs of both make of that. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage } from "./stage.ts";

useStage();

const forkId = "main/fork";
const secret = { codec: encrypted(new Uint8Array(16)) };

async function fork(from: string): Promise<void> {
  await client.fork(id, { id: "fork", from });
  await cluster.advance("10m");
}

describe.for([{}, secret])("with the worker options %#, the reset of a fork returns the copied signals", (options) => {
  const collect = (p: RunContext, last: (p: RunContext) => PromiseLike<unknown> | undefined) =>
    p.loop<string[], string[]>([], async (earlier, p) => {
      const all = [...earlier, await p.inbox<string>("note")];
      if (all.length < 3) return all;
      await last(p);
      return p.done(all);
    });
  const failing = () => {
    if (outside.isDown) throw new Failure("down");
    return undefined;
  };

  test.for<[string, (p: RunContext) => PromiseLike<unknown>]>([
    ["a running loop", (p) => collect(p, fragile)],
    ["an ended loop", (p) => collect(p, () => undefined)],
    ["a failed loop", (p) => collect(p, failing).then(undefined, () => "caught")],
  ])("of %s", async ([, loop]) => {
    await begin(async (p) => {
      await effect(p, "first");
      const notes = await loop(p);
      await fragile(p);
      return notes;
    }, options);
    for (const note of "abc") await client.run(id).tell("note", note);
    await cluster.advance("10m");
    await fork("ship");
    const { Signals } = await repair(() => client.run(forkId).reset("first"));
    expect([Signals, await outputOf(forkId)]).toEqual([3, ["a", "b", "c"]]);
  });
});

describe("a fork whose original compensates later", () => {
  const pay = workflow("pay", { version: 1 }, (p) => effect(p, "charge"));
  const refusal =
    /main\/fork has copied results from main\/1, up to "step charge". That run has compensated.*"start".*"force"/;

  /** The fork fails at `ship`, and the original waits behind that step until a signal lets it fail. */
  async function beginWithFork(charge: (p: RunContext) => PromiseLike<unknown>, options = {}): Promise<void> {
    const order = async (p: RunContext) => {
      await charge(p);
      p.defer(() => effect(p, "refund"));
      if (p.info.id !== id) return fragile(p);
      await p.step("ship", () => null);
      await p.inbox("fail");
      if (outside.isDown) throw new Failure("declined");
    };
    await begin(order, { ...options, workflows: [pay] });
    await fork("ship");
  }

  async function cancelOriginal(): Promise<void> {
    await client.run(id).cancel();
    await cluster.advance("10m");
  }

  test.for([{}, secret])("does not keep the refunded charge, with the worker options %#", async (options) => {
    await beginWithFork((p) => effect(p, "charge"), options);
    await client.previewRetry(forkId);
    await cancelOriginal();
    await expect(client.run(forkId).retry()).rejects.toThrow(refusal);
    await expect(client.run(forkId).settle("ship", { value: null })).rejects.toThrow(refusal);
    await expect(client.run(forkId).reset("ship")).rejects.toThrow(refusal);
    await expect(client.fork(forkId, { from: "ship" })).rejects.toThrow(refusal);
    await client.previewRetry(forkId, { force: true });
    await repair(() => client.run(forkId).retry({ from: "start" }));
    expect(did).toEqual(["charge", "refund", "charge", "ship"]);
  });

  test("is refused after the original has started over", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await client.run(id).tell("fail", null);
    await cluster.advance("10m");
    await repair(() => client.run(id).retry());
    await expect(client.run(forkId).retry()).rejects.toThrow(refusal);
  });

  test("is refused after a reset has hidden the refund of the original", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await cancelOriginal();
    await repair(() => client.run(id).reset("start"));
    await expect(client.run(forkId).retry()).rejects.toThrow(refusal);
  });

  test("is refused after a restart has hidden the refund of the original", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await cancelOriginal();
    await client.start({ name: "main", version: "1" }, null, { id: "1", ifEnded: "restart" });
    const unknown = /main\/fork has copied results from main\/1,.* A later run has that ID.*"start".*"force"/;
    await expect(client.run(forkId).retry()).rejects.toThrow(unknown);
    await expect(client.fork(forkId, { from: "ship" })).rejects.toThrow(unknown);
    await client.previewRetry(forkId, { from: "start" });
  });

  test("is refused after the deletion has hidden the refund of the original", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await cancelOriginal();
    await client.deleteState(id, { force: true });
    await expect(client.run(forkId).retry()).rejects.toThrow(refusal);
  });

  test("warns after the original was deleted without a known refund", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await client.deleteState(id, { force: true });
    const Warnings = expect.arrayContaining([expect.stringMatching(/from main\/1,.* That run is deleted/)]) as string[];
    expect(await client.previewRetry(forkId)).toMatchObject({ Warnings });
    const heard: string[] = [];
    await cluster.newClient({ onWarning: (warning) => heard.push(warning) }).fork(forkId, { from: "ship" });
    expect(heard).toEqual(Warnings);
  });

  test("is not refused after a reset of the original that keeps the copied work", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await repair(() => client.run(id).reset("ship"));
    await repair(() => client.run(forkId).retry());
    expect(did).toEqual(["charge", "ship"]);
  });

  test("passes the risk on to its own fork", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await client.fork(forkId, { id: "second", from: "ship" });
    await cancelOriginal();
    await expect(client.run("main/second").retry()).rejects.toThrow(/main\/second has copied results from main\/1,/);
  });

  test("does not take the result of the refunded child when it starts again", async () => {
    await beginWithFork((p) => p.call(pay, null, { id: "1" }));
    await cancelOriginal();
    await expect(client.run(forkId).retry({ from: "start" })).rejects.toThrow("pay/1 has its ID from the code");
    await client.deleteState("pay/1", { force: true });
    await repair(() => client.run(forkId).retry({ from: "start" }));
    await client.run(forkId).reset("start", { dryRun: true, force: true });
    expect(did).toEqual(["charge", "refund", "charge", "ship"]);
  });

  test("needs no second force, if the compensation came before the fork", async () => {
    await beginWithFork((p) => effect(p, "charge"));
    await cancelOriginal();
    await client.fork(id, { id: "forced", from: "ship", force: true });
    await cluster.advance("10m");
    await repair(() => client.run("main/forced").retry());
    expect(did).toEqual(["charge", "refund", "ship"]);
  });
});

test.for([{}, secret])(
  "with the worker options %#, the resume of a fork warns of a refunded charge",
  async (options) => {
    const order = async (p: RunContext) => {
      await effect(p, "charge");
      p.defer(() => effect(p, "refund"));
      await effect(p, "ship");
      await p.inbox("go");
    };
    await begin(order, options);
    await fork("ship");
    await client.pauseState(forkId);
    expect(await warningsOfResume(forkId, { dryRun: true }, options)).toEqual([]);
    await repair(() => client.run(id).cancel());

    const Warnings = [expect.stringMatching(/from main\/1,.* has compensated.* reset main\/fork to its start/)];
    expect(await warningsOfResume(forkId, { dryRun: true }, options)).toEqual(Warnings);
    expect(await warningsOfResume(forkId, {}, options)).toEqual(Warnings);
  },
);

async function warningsOfResume(run: string, repair: { dryRun?: true }, { codec }: Partial<typeof secret>) {
  const warnings: string[] = [];
  const own = cluster.newClient({ ...(codec && { codec }), onWarning: (text) => void warnings.push(text) });
  expect(await own.run(run).resume(repair)).toBe(true);
  return warnings;
}

test("a client without the codec resumes a run, although it cannot look for warnings", async () => {
  await begin((p) => p.inbox("go"), secret);
  await client.pauseState(id);
  expect(await cluster.newClient({}).run(id).resume()).toBe(true);
  await repair(() => client.run(id).tell("go", "shipped"));
  expect(await outputOf()).toBe("shipped");
});

describe.for([{}, secret])("with the worker options %#, the worker of an open fork", (options) => {
  const isOpen = /^run main\/fork has copied work from main\/1,.* is still open,.* terminate main\/1/;
  const hasCompensated = /^run main\/fork has copied work from main\/1,.* has compensated or gone back since/;
  const isPaused = /^run main\/fork .* is paused: The run main\/1 has compensated work on which this fork relies/;
  const cancel = () => client.run(id).cancel();
  const cancelAndReset = async () => {
    await cancel();
    await cluster.advance("10m");
    await client.run(id).reset("first");
  };
  const isReplaced = /^run main\/fork has copied work from main\/1,.* A later run has the ID main\/1 now/;
  const cancelAndRestart = async () => {
    await cancel();
    await cluster.advance("10m");
    await client.start({ name: "main", version: "1" }, null, { id: "1", ifEnded: "restart" });
  };
  const terminateAndRestart = async () => {
    await client.run(id).terminate();
    await client.start({ name: "main", version: "1" }, null, { id: "1", ifEnded: "restart" });
  };
  const staysCharged = /^run main\/fork has ended with an error, and has not executed the compensations from before/;
  const hasReversed = /^run main\/fork has executed compensations .* check main\/1, which relies on that work/;
  const cancelFork = () => client.run(forkId).cancel();
  const stopBoth = async () => {
    await client.run(id).terminate();
    await client.run(forkId).cancel();
  };

  test.for<[string, string, () => Promise<unknown>, RegExp[]]>([
    ["pauses it if the original is cancelled", "ship", cancel, [isOpen, isPaused]],
    ["pauses it if the original fails", "ship", () => client.run(id).tell("go", false), [isOpen, isPaused]],
    ["pauses it if a reset has hidden the refund", "ship", cancelAndReset, [isOpen, isPaused]],
    ["pauses it if a restart has hidden the refund", "ship", cancelAndRestart, [isOpen, isPaused]],
    ["warns if the original has gone back", "ship", () => client.run(id).reset("first"), [isOpen, hasCompensated]],
    ["warns if a later run has the ID of the original", "ship", terminateAndRestart, [isOpen, isReplaced]],
    ["warns no further if the original is terminated", "ship", () => client.run(id).terminate(), [isOpen]],
    ["warns no further if the original completes", "ship", () => client.run(id).tell("go", true), [isOpen]],
    ["warns if neither run compensates", "ship", stopBoth, [isOpen, staysCharged]],
    ["does not warn of a later compensation that nobody executes", "charge", () => client.run(id).tell("go", true), []],
    ["does not warn of a later compensation if the original is terminated", "charge", stopBoth, []],
    ["warns if the original executes a later compensation", "charge", cancel, [hasCompensated]],
    ["warns if the fork executes a later compensation", "charge", cancelFork, [hasReversed]],
    ["does not warn if the fork has copied nothing", "first", cancel, []],
  ])("%s", async ([, from, change, expected]) => {
    const warnings: string[] = [];
    const order = async (p: RunContext) => {
      await effect(p, "first");
      await effect(p, "charge");
      p.defer(() => effect(p, "refund"));
      await effect(p, "ship");
      if (!(await p.inbox("go"))) throw new Failure("declined");
    };
    await begin(order, { ...options, warn: (text) => void warnings.push(text) });
    await fork(from);
    await repair(change);
    if (change !== stopBoth && change !== cancelFork) await repair(() => client.run(forkId).tell("go", true));
    // The worker decodes the original in the background, which takes real time.
    const ofFork = () => warnings.filter((text) => text.includes(forkId));
    await expect
      .poll(ofFork, { timeout: 20_000 })
      .toEqual(expected.map((text): unknown => expect.stringMatching(text)));
  });
});

test("a fork warns if it fails after a step whose compensation the code has registered before the point", async () => {
  const warnings: string[] = [];
  const order = async (p: RunContext) => {
    await effect(p, "first");
    p.defer(() => effect(p, "refund"));
    await effect(p, "charge");
    if (p.info.id === forkId) throw new Failure("declined");
  };
  await begin(order, { warn: (text) => void warnings.push(text) });
  await fork("charge");
  expect(warnings).toContainEqual(expect.stringMatching(/^run main\/fork .* Reverse by hand each of its own steps/));
});

test.for([
  { options: { id: "1" }, from: "first", isRefused: true },
  { options: { id: "1" }, from: "ship", isRefused: false },
  { options: {}, from: "first", isRefused: false },
])("a fork needs force if it may share a child with its original: %o", async ({ options, from, isRefused }) => {
  const pay = workflow("pay", { version: 1 }, (p) => effect(p, "charge"));
  const order = async (p: RunContext) => {
    await effect(p, "first");
    await p.call(pay, null, options);
    p.defer(() => effect(p, "refund"));
    await effect(p, "ship");
  };
  await begin(order, { workflows: [pay] });
  const refusal = await client.fork(id, { from }).then(() => "", String);
  expect(/pay\/1 has its ID from the code.*shares that child with main\/1/.test(refusal)).toBe(isRefused);
});

test("so does a fork that may share a child below another child", async () => {
  const pay = workflow("pay", { version: 1 }, (p) => effect(p, "charge"));
  const middle = workflow("middle", { version: 1 }, (p) => p.call(pay, null, { id: "1" }));
  await begin((p) => effect(p, "first").then(() => p.call(middle, null)), { workflows: [pay, middle] });
  await expect(client.fork(id, { from: "first" })).rejects.toThrow("pay/1 has its ID from the code");
  expect(await client.previewFork(id, { from: "first", force: true })).toMatchObject({ Complete: false });
});

describe("a fork within a scope that has spawned a child before the point", () => {
  const pay = workflow("pay", { version: 1 }, async (p) => {
    await effect(p, "charge");
    await p.sleep("1h");
    await effect(p, "book");
  });
  const order = (p: RunContext) =>
    p.scope(async (p) => {
      p.spawn(pay, null);
      await effect(p, "mail");
      await p.sleep("30m");
    });

  test("does not start that child again", async () => {
    await begin(order, { workflows: [pay] });
    await fork("mail");
    await cluster.advance("2h");
    expect(did.toSorted()).toEqual(["book", "charge", "mail", "mail"]);
  });

  test("does not cancel that child when it is cancelled", async () => {
    await begin(order, { workflows: [pay] });
    await fork("mail");
    await client.run(forkId).cancel();
    await cluster.advance("2h");
    expect(did.toSorted()).toEqual(["book", "charge", "mail", "mail"]);
  });
});

test.for([
  { stuck: id, other: forkId },
  { stuck: forkId, other: id },
])("nobody is told to delete a shared child that has started again and completed: %o", async ({ stuck, other }) => {
  const pay = workflow("pay", { version: 1 }, (p) => fragile(p, "charge").then(() => "paid"));
  await begin((p) => effect(p, "first").then(() => p.call(pay, null, { id: "1" })), { workflows: [pay] });
  await client.fork(id, { id: "fork", from: "first", force: true });
  await cluster.advance("10m");
  await repair(() => client.run(other).reset("first"));
  const advice = `That run has completed, so do not delete it. To continue with its result, fork ${stuck}`;
  await expect(client.run(stuck).retry({ force: true })).rejects.toThrow(`${advice} at its call: give "from" with 2.`);
  await expect(client.run(stuck).retry({ from: "2" })).rejects.toThrow(advice);
  await expect(client.run(stuck).reset("start")).rejects.toThrow(advice);
  await expect(client.run(stuck).settle("pay", { value: "by hand" })).rejects.toThrow(/is a workflow/);
  const wayOut = await repair(() => client.fork(stuck, { from: "2", force: true }));
  expect([await outputOf(wayOut.id), did.filter((name) => name === "charge")]).toEqual(["paid", ["charge"]]);
});
