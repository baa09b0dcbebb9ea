/**
 * The problems of runs as findings (docs/reference/problems.md), with real workers.
 */
import { expect, test } from "vitest";
import {
  activity,
  encrypted,
  Failure,
  implement,
  workflow,
  type RunContext,
  type WorkerOptions,
} from "../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";
import { ask, change, run } from "./run-fixture.ts";

useTestCluster({ namespace: "shop" });

const worker = (options: WorkerOptions) => cluster.worker({ warn: () => undefined, cached: 0, ...options });
const order = (version: number, code: (p: RunContext) => PromiseLike<unknown> = (p) => p.inbox("go"), more = {}) =>
  workflow<undefined, unknown>("order", { version, ...more }, code);
const findings = async (query = "") => (await ask(`GET /findings?prefix=shop:${query}`)).body.Findings ?? [];
const Members = ["shop:order/1"];
const failing = (p: RunContext) =>
  p.step("charge", () => Promise.reject(new Error("bank is busy")), { retry: { attempts: Infinity } });

test("no worker: one finding for a type, which hides no other, until a worker polls", async () => {
  for (let n = 1; n <= 22; n++) await ask(`PUT ${run(`order/${n}`)}`);
  await ask(`PUT ${run("mail/1")}`);
  await cluster.client.putState("failed", { Failed: true });
  const lack = { Kind: "no_worker", Problem: "no_worker", Since: cluster.time.now() };
  const [mail, orders, failed] = await findings();
  expect(mail).toEqual({ ...lack, Members: ["shop:mail/1"], Error: "No worker polls for shop:mail." });
  expect([orders?.Kind, orders?.Members.length, failed?.Kind]).toEqual(["no_worker", 10, "failed"]);
  expect(await findings("order/22")).toMatchObject([{ Members: ["shop:order/22"] }]);

  const paged: unknown[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const { body } = await ask(`GET /findings?prefix=shop:&limit=1&cursor=${cursor}`);
    paged.push(...(body.Findings ?? []));
    cursor = body.Cursor ?? null;
  }
  expect(paged).toEqual([mail, orders, failed]);

  worker({ workflows: [order(1)] });
  await cluster.untilQuiescent();
  expect(await findings()).toEqual([mail, failed]);
});

test("no version, and no such activity; a version that migrates counts", async () => {
  worker({ workflows: [order(5), order(6)], activities: [implement(activity<null, null>("ocr", "scan"), () => null)] });
  await change(`PUT ${run("order/1")}`, { CodeVersion: 7 });
  await change(`PUT ${run("ocr/1")}`, { Activity: "read" });
  await cluster.advance("2s");
  const Error = "No worker has version 7 of shop:order. 1 worker has 5 and 6.";
  expect(await findings()).toMatchObject([
    { Kind: "no_version", Members: ["shop:ocr/1"] },
    { Kind: "no_version", Problem: "no_version", Members, Error },
  ]);
  expect((await ask(`GET ${run("order/1")}`)).body.Problem).toMatchObject({ Code: "no_version", Message: Error });
  worker({ workflows: [order(8, undefined, { migrate: () => ({}) })] });
  await cluster.untilQuiescent();
  expect(await findings("order/")).toEqual([]);
});

test.each([
  ["with its label", {}],
  ["without room for its label", Object.fromEntries(Array.from({ length: 16 }, (_, n) => [`l${n}`, "x"]))],
])("a step that is retried, after `older`: %s", async (_, Labels) => {
  worker({ workflows: [order(1, failing)] });
  await change(`PUT ${run("order/1")}`, { Labels });
  await cluster.advance("30s");
  expect(await findings()).toEqual([]);
  const Error = expect.stringMatching(/^Step charge has failed \d+ times: bank is busy/) as unknown;
  expect(await findings("&older=20")).toMatchObject([{ Kind: "retrying", Problem: "retrying", Members, Error }]);
  await cluster.client.pauseState("order/1", "we look into it");
  expect(await findings("&older=20")).toEqual([]);
});

test("changed code", async () => {
  const first = worker({ workflows: [order(1, (p) => p.step("reserve", () => 1).then(() => p.inbox("go")))] });
  await change(`PUT ${run("order/1")}`);
  await first.stop();
  worker({ workflows: [order(1, (p) => p.step("charge", () => 1))] });
  await change(`POST ${run("order/1")}/tell`, { Inbox: "go" });
  await cluster.advance("1h");
  const Error = expect.stringMatching(/reserve.+charge/) as unknown;
  expect(await findings()).toMatchObject([{ Kind: "code_changed", Problem: "code_changed", Members, Error }]);
});

test.each([
  ["its code threw TypeError: x", "failed", "bug"],
  ["bug: a schema threw", "failed", "bug"],
  ["attempts", "failed", "out_of_attempts"],
  ["too_large: it has 5 MiB", "too_large", "too_large"],
])("a run that is paused for %j", async (reason, Kind, Problem) => {
  await ask(`PUT ${run("order/1")}`);
  await cluster.client.pauseState("order/1", reason);
  expect(await findings()).toMatchObject([{ Kind, Problem, Members }]);
});

test("none for a pause by a person, a run with a callback, and states that are no runs", async () => {
  await ask(`PUT ${run("order/1")}`);
  await cluster.client.pauseState("order/1");
  await ask(`PUT ${run("order/2")}`, { Callback: { Type: 1, URI: "http://127.0.0.1:1/" } });
  const Selects = [{ ID: "1", Cases: [{ Op: "default" as const }] }];
  for (const id of ["job/1", "job/2"])
    await cluster.client.putState(id, { Data: {}, Selects, Labels: { slct: "retrying" } });
  await cluster.client.pauseState("job/2", "code_changed: by hand");
  expect(await findings("&older=0")).toEqual([]);
});

const declined = () => Promise.reject(new Failure("the card was declined", { code: "declined" }));
const broken = (p: RunContext) => p.step("ship", () => Promise.reject(new Error("down")), { retry: { attempts: 1 } });

test.each<[string, (p: RunContext) => PromiseLike<unknown>, string[]]>([
  ["its own Failure", declined, []],
  ["a Failure without a code", () => Promise.reject(new Failure("no")), []],
  [
    "the Failure of a step, and a compensation",
    (p) => (p.defer(() => p.step("undo", () => 1)), p.step("pay", declined)),
    [],
  ],
  ["its own Failure for a failed step", (p) => broken(p).then(undefined, declined), []],
  ["a failed compensation", (p) => (p.defer(() => p.step("undo", declined)), declined()), ["owed"]],
  ["a step without further attempts", broken, ["failed"]],
  ["its timeout", (p) => p.inbox("go"), ["failed"]],
])("the findings of a run that has failed with %s", async (_, code, kinds) => {
  const hidden = workflow<undefined, unknown>("hidden", { version: 1 }, code);
  const codec = encrypted(new Uint8Array(32));
  worker({ workflows: [order(1, code)] });
  worker({ workflows: [hidden], codec });
  await cluster.newClient({ codec }).start(hidden, undefined, { id: "1", timeout: "1m" });
  await change(`PUT ${run("order/1")}`, { Timeout: "1m" });
  await cluster.advance("2m");
  for (const id of ["order/1", "hidden/1"]) {
    expect((await ask(`GET ${run(id)}`)).body.Status).toBe("failed");
    expect([id, (await findings(id)).map(({ Kind }) => Kind)]).toEqual([id, kinds]);
  }
});
