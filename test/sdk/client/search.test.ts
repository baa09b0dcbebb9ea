/**
 * Labels, priority, owners and lists, from the client to the engine.
 */
import { expect, test } from "vitest";
import type { ListStatesOptions, PutBody } from "../../../sdk/client.ts";
import type { FindingsOut } from "../../../protocol/http/inspection.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });
const ready = [{ ID: "1", Cases: [{ Op: 4 }] }] as const;
const waiting = [{ ID: "1", Cases: [{ Op: 1, Chan: "c" }] }] as const;
const ids = async (options: ListStatesOptions) => (await cluster.client.listStates(options)).States.map(({ ID }) => ID);

test("labels and priority stay until a commit names them", async () => {
  const { client } = cluster;
  const Labels = { 客户: "a=b & c", ["__proto__"]: "" };
  const commit = async (body: PutBody) => {
    await client.putState("a", { Lock: (await client.takeLock("a")).Lock, ...body });
    const state = await client.getState("a");
    return [state.Labels, state.Priority, await ids({ labels: Labels })];
  };
  await client.putState("parent", { Spawn: [{ ID: "a", Labels, Priority: -2 }] });
  expect(await commit({})).toEqual([Labels, -2, ["a"]]);
  expect(await commit({ Labels: { k: "v" } })).toEqual([{ k: "v" }, -2, []]);
  expect(await commit({ Labels: null, Priority: null })).toEqual([undefined, undefined, []]);
});

test("wrong labels, priorities and filters are refused", async () => {
  const many = Object.fromEntries(Array.from({ length: 17 }, (_, n) => [n, ""]));
  const labels = [[], "a", { a: 1 }, { "": "a" }, { "a=": "" }, { a: "\0" }, { a: "x".repeat(257) }, many];
  for (const body of [{ Priority: 0.5 }, { Priority: 1e300 }, ...labels.map((Labels) => ({ Labels }))])
    await expect(cluster.client.putState("a", body)).rejects.toMatchObject({ status: 400 });
  for (const query of [
    "label=a",
    "label=a=%00",
    "since=soon",
    "order=up",
    "type=a/b",
    "type=a&prefix=b",
    "chan=c&counts=true",
  ])
    expect((await cluster.fetch(`http://memory/state?${query}`, { method: "GET" })).status, query).toBe(400);
});

test("a higher priority is delivered first, also to a poll that waits", async () => {
  const { client } = cluster;
  const first = client.poll({ wait: "10s" });
  await cluster.untilQuiescent();
  const Spawn = [0, -1, 5, 9, 5, 0].map((Priority, n) => ({ ID: `${n}`, Priority, Selects: ready }));
  await client.putState("parent", { Spawn });
  await client.putState("late", { Priority: 6, Selects: ready });
  expect([...(await first), ...(await client.poll({ max: 9 }))].map(({ ID }) => ID).join()).toBe("3,late,2,4,0,5,1");
});

test("lists, counts and findings go by time", async () => {
  const { client } = cluster;
  for (const id of ["a/2", "ab/1", "a/1", "z"]) {
    await client.putState(id, id === "z" ? { Failed: true } : { Selects: waiting });
    await cluster.advance("1m");
  }
  expect(await ids({ type: "a", order: "oldest" })).toEqual(["a/2", "a/1"]);
  expect(await ids({ chan: "c", order: "newest" })).toEqual(["a/1", "ab/1", "a/2"]);
  expect(await ids({ since: "3m", before: new Date(cluster.time.now() - 60_000) })).toEqual(["ab/1", "a/1"]);
  const { Counts, Minutes = [] } = await client.countStates();
  expect(Counts).toMatchObject({ waiting: 3, failed: 1, done: 0 });
  expect(Minutes.slice(56).map(({ Started, Ended }) => `${Started}/${Ended}`)).toEqual(["1/0", "1/0", "1/1", "0/0"]);
  const Findings = ["z", "a/2", "ab/1", "a/1"].map((id) => ({ Members: [id] }));
  expect(await client.listFindings({ older: "1s" })).toMatchObject({ Findings });
});

test("many failures do not hide other findings, and the pages have each once", async () => {
  const { client } = cluster;
  for (let n = 0; n < 12; n++) await client.putState(`f${n}`, { Failed: true });
  await client.putState("alone", { Selects: waiting });
  await cluster.advance("1h");
  const page = (cursor = ""): Promise<FindingsOut> => client.listFindings({ limit: 11, cursor });
  const first = await page();
  const second = await page(first.Cursor ?? "");
  const members = [...first.Findings, ...second.Findings].flatMap(({ Members }) => Members);
  expect([first.Findings.at(-1)?.Kind, second.Cursor]).toEqual(["orphan", null]);
  expect(members.sort()).toEqual(await ids({}));
});

test("a list can leave out the data", async () => {
  await cluster.client.putState("a", { Data: 1 });
  expect((await cluster.client.listStates({ data: false })).States.map(({ Data }) => Data)).toEqual([undefined]);
});

test("a channel that is made with an owner goes with it", async () => {
  const { client } = cluster;
  await client.putState("a", {});
  await client.putState("b", { Make: ["a", "nobody"].map((Owner) => ({ Chan: `of ${Owner}`, Buffer: 1, Owner })) });
  expect((await client.getChannel("of a")).Owners).toEqual(["a"]);
  expect((await client.getState("a")).Version).toBe(1);
  await client.deleteState("a", { force: true });
  await expect(client.getChannel("of a")).rejects.toMatchObject({ code: "not_found" });
  expect((await client.getChannel("of nobody")).Owners).toBeUndefined();
});
