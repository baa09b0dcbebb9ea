/** A repair finds the open runs and the debts below it, even if no journal names the runs in between. */
import { describe, expect, test } from "vitest";
import { encrypted, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, repair, useStage, type Code } from "./stage.ts";

useStage();

const childOf = (name: string, code: Code) => workflow(name, { version: 1 }, code);
const briefOf = (name: string, code: Code) => workflow(name, { version: 1, keep: "result" }, code);
const firstOf = async (type: string) => (await client.listRuns({ type })).Runs[0]?.ID ?? "";
const codec = encrypted(new Uint8Array(16), { covers: "all" });

/** A loop whose first iteration does `first`, and has left the timeline when the loop ends. */
function inOldIteration(first: Code): Code {
  return (p) =>
    p.loop<number, unknown>(0, async (n, p) => {
      if (n === 0) await first(p);
      for (let at = 0; at < 11; at++) await p.step("count", () => at);
      return n < 2 ? n + 1 : p.done(null);
    });
}

/** The ways in which `main` can reach `code` without a journal that shows all starts. */
function hidingPlaces(code: Code) {
  const brief = briefOf("brief", code);
  const outer = briefOf("outer", (p) => p.call(brief, null));
  const plain = childOf("plain", code);
  const looping = childOf("looping", inOldIteration(code));
  const mains: [string, Code][] = [
    ["a child that keeps only its result", (p) => p.call(brief, null)],
    ["two such runs", (p) => p.call(outer, null)],
    ["a child of an old iteration", inOldIteration((p) => p.call(plain, null))],
    ["such a child that keeps only its result", inOldIteration((p) => p.call(brief, null))],
    ["an old iteration of a child", (p) => p.call(looping, null)],
  ];
  return { mains, outer, plain, workflows: [brief, outer, plain, looping] };
}

async function deleteAll(...types: string[]): Promise<void> {
  for (const type of types) await client.deleteState(await firstOf(type), { force: true });
}

describe("a run that its own reset has opened again", () => {
  const shipper = childOf("shipper", (p) => p.sleep("1m").then(() => effect(p, "ship")));
  const ship: Code = (p) => p.call(shipper, null);
  const { mains, outer, ...hidden } = hidingPlaces(ship);
  const workflows = [...hidden.workflows, shipper];
  const expectCancellation = async () => {
    const reopened = await firstOf("shipper");
    await client.run(reopened).reset("start");
    const { Cancelled } = await repair(() => client.run(id).reset("start", { force: true }));
    expect([Cancelled, did]).toEqual([[reopened], ["ship", "ship"]]);
  };

  test.for<[string, Code]>([...mains, ["an old iteration", inOldIteration(ship)]])(
    "is cancelled below %s",
    async ([, main]) => {
      await begin(main, { workflows });
      await expectCancellation();
    },
  );

  test("is cancelled below two deleted runs", async () => {
    await begin((p) => p.call(outer, null), { workflows });
    await deleteAll("outer", "brief");
    await expectCancellation();
  });

  test.for([
    ["itself", "1"],
    ["a run above it", undefined],
  ] as const)("stays if the code finds %s again", async ([, own]) => {
    const key = "0123456789abcdef0123456789abcdef";
    const inner = briefOf("inner", (p) => p.call(shipper, null, own ? { id: key } : {}));
    const naming = briefOf("naming", (p) => p.call(inner, null, own ? {} : { id: key }));
    await begin((p) => p.call(naming, null), { workflows: [naming, inner, shipper] });
    await client.run(await firstOf("shipper")).reset("start");
    expect((await client.run(id).reset("start", { force: true })).Cancelled).toEqual([]);
  });

  test("refuses a client that lacks its codec, and is cancelled by one that has it", async () => {
    quietWorker({ workflows: workflows.map((one) => ({ ...one, requireCodec: false })), codec });
    await begin((p) => Promise.resolve(p.spawn(hidden.plain, null).id).then(() => p.sleep("5m")));
    const reader = cluster.newClient({ codec });
    const reopened = await firstOf("shipper");
    await reader.run(reopened).reset("start");
    await expect(client.run(id).reset("start")).rejects.toMatchObject({ code: "encoded" });
    const body = JSON.stringify({ From: "start" });
    const headers = { "content-type": "application/json", authorization: "Bearer slct_test" };
    const path = `/run/${encodeURIComponent(`app:${id}`)}/reset`;
    const response = await cluster.fetch(`http://memory${path}`, { method: "POST", headers, body });
    expect(await response.json()).toMatchObject({ code: "encoded" });
    expect((await reader.run(id).reset("start")).Cancelled).toEqual([reopened]);
  });
});

describe("the dry run of a reset", () => {
  const { mains, workflows } = hidingPlaces((p) => effect(p, "charge"));

  test.for(mains.filter(([place]) => place.includes("result")))("needs force for %s", async ([, main]) => {
    await begin(main, { workflows });
    await expect(client.run(id).reset("start")).rejects.toThrow(/cannot list all steps that get new keys.*"force"/);
    expect(await client.run(id).reset("start", { dryRun: true, force: true })).toMatchObject({ Complete: false });
  });

  test.for(mains.filter(([place]) => place.includes("iteration")))("counts the steps of %s", async ([, main]) => {
    await begin(main, { workflows });
    const { Totals } = await client.run(id).reset("start", { dryRun: true });
    expect(Totals.filter(({ Kind }) => Kind === "step")).toMatchObject([
      { Name: "charge", Count: 1, Keys: "new" },
      { Name: "count", Count: 33, Keys: "new" },
    ]);
  });
});

describe("a repair names a run that has outlived its parent", () => {
  const sleeper = childOf("sleeper", (p) => p.sleep("1 day"));
  const { mains, workflows } = hidingPlaces((p) => Promise.resolve(p.spawn(sleeper, null).id));

  test.for(mains)("below %s", async ([, main]) => {
    await begin(main, { workflows: [...workflows, sleeper] });
    const { Warnings } = await client.run(id).reset("start", { dryRun: true, force: true });
    expect(Warnings).toContainEqual(expect.stringContaining(`${await firstOf("sleeper")} has outlived`));
  });
});

describe("a failed compensation refuses a retry and a restart", () => {
  const debtor = childOf("debtor", async (p) => {
    await effect(p, "charge");
    p.defer(() => fragile(p, "refund"));
    await fragile(p);
  });
  const { mains, outer, plain, ...hidden } = hidingPlaces((p) => p.call(debtor, null).then(null, () => null));
  const workflows = [...hidden.workflows, debtor];
  const thenFail = (code: Code) => (p: RunContext) => code(p).then(() => fragile(p, "mail"));
  const expectRefusals = async () => {
    const owing = await firstOf("debtor");
    await expect(client.run(id).retry({ from: "start" })).rejects.toThrow(`Retry ${owing} first`);
    await expect(client.start("main", null, { id: "1", ifEnded: "restart" })).rejects.toThrow(`Retry ${owing} first`);
    await repair(() => client.run(owing).retry());
    await repair(() => client.run(id).retry({ from: "start", force: true }));
    expect(did).toEqual(["charge", "refund", "charge", "ship", "mail"]);
  };

  test.for(mains)("below %s", async ([, main]) => {
    await begin(thenFail(main), { workflows });
    await expectRefusals();
  });

  test("below two deleted runs", async () => {
    await begin(
      thenFail((p) => p.call(outer, null)),
      { workflows },
    );
    await deleteAll("outer", "brief");
    await expectRefusals();
  });

  test("if the client lacks the codec of the run that owes", async () => {
    quietWorker({ workflows: workflows.map((one) => ({ ...one, requireCodec: false })), codec });
    await begin(thenFail((p) => Promise.resolve(p.spawn(plain, null).id).then(() => p.sleep("5m"))));
    await expect(client.run(id).retry({ from: "start" })).rejects.toMatchObject({ code: "encoded" });
    await expect(client.start("main", null, { id: "1", ifEnded: "restart" })).rejects.toMatchObject({ code: "owed" });
  });
});
