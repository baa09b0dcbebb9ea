/** `slct run why` speaks of what the code waits for, with the names that the user wrote. */
import { expect, test } from "vitest";
import { keyPart } from "../../protocol/frozen/limits.ts";
import { limitOut } from "../../runs/requests/limits/limits.ts";
import { encrypted } from "../../sdk/client.ts";
import { Failure, object, typed, workflow, type RunContext } from "../../sdk/sdk.ts";
import { readFacts } from "../../src/cli/why/facts.ts";
import { whyText } from "../../src/cli/why/text.ts";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";
import { pass, recordsOf, startWorker, work } from "./fixture.ts";

useTestCluster();

async function why(id: string, client = cluster.client): Promise<string> {
  return whyText(await readFacts(client, id))
    .replace(/\b\d+ (s|min|h|d)\b/g, "T")
    .replace(/\.ts:\d+:\d+/g, ".ts");
}

function charge(): never {
  throw new Error("the bank is busy");
}
const slowly = { retry: { first: "1h", max: "1h" } };
const payment = workflow("payment", { version: 1 }, (p, isBad: boolean) =>
  isBad ? p.step("charge", charge, slowly) : p.sleep("1h"),
);
const till = object(
  "till",
  { version: 1 },
  { initial: () => 0, handlers: { pay: (o) => o.step("charge", charge, slowly) } },
);
const order = workflow("order", { version: 1 }, (p) => p.call(payment, true, { id: "1" }));

async function begin(run: (p: RunContext) => PromiseLike<unknown>): Promise<void> {
  const main = workflow("main", { version: 1 }, run);
  startWorker({ workflows: [main, order, payment, ...till.workflows] });
  await cluster.client.start(main, null, { id: "1" });
  await pass(1000);
}

test("the problem of a child and of a grandchild", async () => {
  await begin((p) => p.call(order, null, { id: "1" }));
  expect(await why("order/1")).toContain(
    "\npayment/1 does not continue: Step charge has failed once: the bank is busy.",
  );
  expect(await why("main/1")).toContain(`main/1: waiting for T
Waits for the result of order/1 (waiting) for T
payment/1, for which order/1 waits, does not continue: Step charge has failed once: the bank is busy. Next attempt in T (attempt 2 of 10).
`);
  expect(await why("main/1")).toContain(`Who waits for whom:
  main/1 waits for the result of order/1
  order/1 waits for the result of payment/1
To try at once: slct run retry --now payment/1
If you have done its work by hand: slct run settle --value VALUE payment/1 charge
Next: slct run show payment/1
`);
});

test("the one of many children that is retrying", async () => {
  await begin((p) => Promise.all(Array.from({ length: 40 }, (_, n) => p.call(payment, n === 33, { id: `${n}` }))));
  expect(await why("main/1")).toContain("It has 30 more waits: see -o json\npayment/33 does not continue: Step charge");
});

test("a child that a person has paused", async () => {
  await begin((p) => p.call(payment, false, { id: "1" }));
  await cluster.client.pauseState("payment/1", "audit");
  expect(await why("main/1")).toContain(
    "payment/1 does not continue: It was paused: audit\nNext: slct run resume payment/1\n",
  );
});

test("an object whose handler is retrying", async () => {
  await begin((p) => Promise.all(["a", "b"].map((id) => p.call(till.of("1").pay, null, { id }))));
  expect(await why("till.message/1/pay/a")).toContain("Waits for the reply of its object for T\n  it is up to till/1");
  expect(await why("till.message/1/pay/b")).toContain("Waits for its turn at till/1 (waiting) for T\n");
  expect(await why("main/1")).toMatch(/\ntill\/1, for which .* does not continue: Step charge/);
});

test("a step that runs", async () => {
  await begin((p) => p.step("render", () => work(60_000)));
  expect(await why("main/1")).toContain("\nIt runs the step render.\n");
});

test("a signal, with the name of its inbox as it was written", async () => {
  await begin(async (p) => [
    await p.inbox("review/begun"),
    await p.select({ yes: p.inbox("review/approved"), late: p.after("1h") }),
  ]);
  await cluster.client
    .run("main/1")
    .tell("review/begun", null)
    .then(() => pass(10));
  expect(await why("main/1")).toMatch(
    /\nWaits for the signal review\/approved for T\n {2}none has come in the last T\n[^]*Next: slct run tell main\/1 review\/approved VALUE\n$/,
  );
  expect((await cluster.client.run("main/1").get()).Now).toMatchObject([
    { Name: "review/approved", Cases: [{ Inbox: "review/approved" }, {}] },
  ]);
  await cluster.client
    .run("main/1")
    .tell("review/approved", null)
    .then(() => pass(10));
  expect((await recordsOf("main/1")).flatMap(({ Name }) => Name ?? [])).toEqual(["review/begun", "review/approved"]);
});

const concurrency = { name: "ci/builds", key: (repo: string) => repo, limit: 1 };
const build = workflow(
  "build",
  { version: 1, concurrency, signals: { "review/approved": typed() } },
  (p, repo: string) => p.inbox("review/approved").then(() => repo),
);

test.for(["acme/shop", "all", "x".repeat(100)])(
  "the key %s of a limit is shown as it was written, and has one value",
  async (key) => {
    const { client } = cluster;
    startWorker({ workflows: [build] });
    for (const id of ["1", "2"]) await client.start(build, key, { id }).then(() => pass(10));
    expect((await client.listRuns()).Runs[1]?.Limit).toMatchObject({ Name: "ci/builds", Key: key });
    expect(await why("build/2")).toContain(`--key ${key} ci/builds\n`);

    const set = async (concurrency: number | null, key: string) =>
      (await client.setLimit("ci/builds", { concurrency, key }))[0]?.Keys;
    await set(5, keyPart(key));
    expect(await set(0, key)).toEqual([{ Key: key, Value: "0" }]);
    await client.start(build, key, { id: "3" }).then(() => pass(1000));
    expect((await client.run("build/3").get()).Limit).toMatchObject({ Key: key, Value: "0" });
    expect(await set(2, keyPart(key))).toEqual([{ Key: key, Value: "2" }]);
    expect(await set(null, keyPart(key))).toEqual([]);
  },
);

test("of a rule with a value for a key and one for its fingerprint, the list has the one that counts", () => {
  const keys = [
    [keyPart("acme/shop"), { count: 5 }],
    ["acme/shop", { count: 0 }],
  ] as const;
  const limit = { kind: "concurrency", name: "build", isShared: false, isKeyed: true } as const;
  const { Keys } = limitOut({ format: 1, number: 3, ...limit, declared: { count: 1 }, keys });
  expect(Keys).toEqual([{ Key: "acme/shop", Value: "5" }]);
});

test("with a codec, a run shows the names that channels have only as fingerprints", async () => {
  const codec = encrypted(new Uint8Array(16));
  const client = cluster.newClient({ codec });
  cluster.worker({ workflows: [build], codec });
  for (const id of ["1", "2"]) await client.start(build, "acme/shop", { id }).then(() => pass(10));
  expect(await why("build/1", client)).toContain("the signal review/approved");
  expect(await why("build/2", client)).toContain("key acme/shop");
});

test("a failed compensation does not get the stack frames of the first error", async () => {
  const fail = (p: RunContext, name: string) => p.step(name, () => Promise.reject(new Failure(`cannot ${name}`)));
  await begin(async (p) => {
    p.defer(() => fail(p, "refund"));
    await fail(p, "ship");
  });
  expect(await why("main/1")).toMatch(/in step refund: cannot refund\nIt failed after .*cannot ship/);
});
