/** A child with an ID from the code does not run again, so a repair must not silently rely on its refunded charge. */
import { describe, expect, test } from "vitest";
import { encrypted, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { quietWorker } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, repair, useStage, type Code } from "./stage.ts";

useStage();

const payment = workflow("payment", { version: 1 }, async (p, pause: string | null) => {
  await effect(p, "charge");
  if (pause !== null) await p.sleep("1h");
});
const pay = (p: RunContext, key = "1") => p.call(payment, null, { id: key });
const deferRefund = (p: RunContext) => p.defer(() => effect(p, "refund"));
const middleOf = (code: Code) => workflow("middle", { version: 1 }, code);
const saga =
  (work: Code): Code =>
  async (p) => {
    await work(p);
    deferRefund(p);
    await fragile(p);
  };
const earlySaga =
  (work: Code): Code =>
  async (p) => {
    deferRefund(p);
    await work(p);
    await fragile(p);
  };
const reused = /^payment\/1 has its ID from the code/;

describe("a repair is refused until the refunded run is deleted, if it is a grandchild", () => {
  const callOf = (middle: Code) => (p: RunContext) => p.call(middleOf(middle), null);
  const retry = () => client.run(id).retry();

  test.for<[string, Code, Code, () => Promise<unknown>]>([
    ["and the compensation follows the call of its parent", saga(callOf(pay)), (p) => pay(p), retry],
    ["and the compensation comes before that call", earlySaga(callOf(pay)), (p) => pay(p), retry],
    ["and its parent has compensated", callOf(pay), saga(pay), retry],
    ["and the repair starts that parent again", callOf(pay), saga(pay), () => client.run(id).reset("start")],
  ])("%s", async ([, main, middle, call]) => {
    await begin(main, { workflows: [middleOf(middle), payment] });
    await expect(call()).rejects.toThrow(reused);
    await client.deleteState("payment/1", { force: true });
    await repair(call);
    expect(did).toEqual(["charge", "refund", "charge", "ship"]);
  });
});

describe("a repair is refused wherever the compensation is:", () => {
  const middle = middleOf(async (p) => {
    await effect(p, "reserve");
    await pay(p);
  });
  const afterStep: Code = async (p) => {
    await effect(p, "check");
    await earlySaga(pay)(p);
  };

  test.for<[string, Code]>([
    ["a result comes before the compensation, and the call after it", afterStep],
    ["a step comes between the child and the compensation", saga((p) => pay(p).then(() => effect(p, "pack")))],
    ["the parent of the run has steps of its own", saga((p) => p.call(middle, null))],
    ["a loop has started the child", saga((p) => p.loop(0, async (_, p) => p.done(await pay(p))))],
  ])("%s", async ([, main]) => {
    await begin(main, { workflows: [middle, payment] });
    await expect(client.previewRetry(id)).rejects.toThrow(reused);
  });
});

test("a repair is refused until an open child next to the compensation is cancelled", async () => {
  const spawn: Code = (p) => Promise.resolve(p.spawn(payment, "pause", { id: "1" }).id).then(() => p.sleep("1s"));
  await begin(earlySaga(spawn), { workflows: [payment] });
  await expect(client.run(id).retry()).rejects.toThrow("cancel payment/1 if it is open");
  await client.run("payment/1").cancel();
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "refund", "charge", "ship"]);
});

test("a repair is refused even if a loop has forgotten the start of the refunded child", async () => {
  const payFirst = async (n: number, p: RunContext) => void (await (n === 0 ? pay(p) : effect(p, "remind")));
  const loop: Code = (p) => p.loop(0, (n, p) => payFirst(n, p).then(() => (n < 30 ? n + 1 : p.done(n))));
  await begin(earlySaga(loop), { workflows: [payment] });
  await expect(client.run(id).retry()).rejects.toThrow(reused);
});

test.for([false, true])(
  "a repair reads below the forgotten children of a loop, with an ID there: %s",
  async (hasId) => {
    const middle = middleOf((p) => (hasId ? pay(p) : p.call(payment, null)));
    const first = async (n: number, p: RunContext) =>
      void (await (n === 0 ? p.call(middle, null) : effect(p, "remind")));
    const loop: Code = (p) => p.loop(0, (n, p) => first(n, p).then(() => (n < 30 ? n + 1 : p.done(n))));
    await begin(saga(loop), { workflows: [middle, payment] });
    const dryRun = client.previewRetry(id);
    if (hasId) await expect(dryRun).rejects.toThrow(reused);
    else expect((await dryRun).Again).toContainEqual(expect.objectContaining({ Name: "charge", Keys: "new" }));
  },
);

test.for(["reset", "fork"])("a %s needs force if the ID of a child comes from the ID of its parent", async (verb) => {
  await begin((p) => pay(p, p.info.key), { workflows: [payment] });
  const call = (force: boolean): Promise<unknown> =>
    verb === "fork" ? client.fork(id, { from: "payment", force }) : client.run(id).reset("payment", { force });
  await expect(call(false)).rejects.toThrow(reused);
  await repair(() => call(true));
  expect(did).toHaveLength(verb === "fork" ? 2 : 1);
});

test("a refusal names the lowest run first, because the deletion of its parent would hide it", async () => {
  const middle = middleOf((p) => pay(p));
  await begin(
    saga((p) => p.call(middle, null, { id: "1" })),
    { workflows: [middle, payment] },
  );
  for (const run of ["payment/1", "middle/1"]) {
    await expect(client.run(id).retry()).rejects.toThrow(new RegExp(`^${run} has its ID`));
    await client.deleteState(run, { force: true });
  }
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "refund", "charge", "ship"]);
});

describe("a repair needs force after a compensation if it cannot see the runs below a child", () => {
  const uncheckedWarning: unknown = expect.stringMatching(/not all runs below middle\/\w+ could be checked/);

  test.for([
    ["that keeps only its result", workflow("middle", { version: 1, keep: "result" }, (p) => pay(p))],
    ["with a loop", middleOf((p) => p.loop(0, async (n, p) => (n > 0 ? p.done(n) : pay(p).then(() => 1))))],
  ] as const)("%s", async ([, middle]) => {
    await begin(
      saga((p) => p.call(middle, null)),
      { workflows: [middle, payment] },
    );
    await expect(client.previewRetry(id)).rejects.toThrow("could be checked");
    expect((await client.previewRetry(id, { force: true })).Warnings).toContainEqual(uncheckedWarning);
  });

  test("whose codec the client lacks, and a restart is refused", async () => {
    const middle = middleOf((p) => pay(p));
    quietWorker({
      workflows: [middle, payment].map((one) => ({ ...one, requireCodec: false })),
      codec: encrypted(new Uint8Array(16)),
    });
    await begin(earlySaga((p) => Promise.resolve(p.spawn(middle, null).id).then(() => p.sleep("1s"))));
    await expect(client.start("main", null, { id: "1", ifEnded: "restart" })).rejects.toThrow("could be checked");
  });
});

describe.for(["start", "startAndTell"])("a restart with %s", (way) => {
  function restart(): Promise<unknown> {
    const options = { id: "1", ifEnded: "restart" } as const;
    return way === "start"
      ? client.start("main", null, options)
      : client.startAndTell(workflow("main"), null, "go", null, options);
  }

  test("is refused for a refunded child", async () => {
    await begin(saga(pay), { workflows: [payment] });
    await expect(restart()).rejects.toThrow("has compensated its work, but payment/1 has its ID");
  });

  test("is refused for an open run that has outlived its parent", async () => {
    const middle = middleOf((p) => Promise.resolve(p.spawn(payment, "pause").id));
    await begin((p) => p.call(middle, null).then(() => fragile(p)), { workflows: [middle, payment] });
    await expect(restart()).rejects.toThrow(/^payment\/\S+ is still open below main\/1/);
  });
});
