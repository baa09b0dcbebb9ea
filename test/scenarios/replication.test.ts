/**
 * Rows of group N that depend on replication: requests during a change of leader, and the order on all replicas.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { problems } from "../../api/error-table.ts";
import type { Command } from "../../select/command.ts";
import type { EngineResponse } from "../../select/outcome.ts";
import type { SelectSpec } from "../../select/types.ts";
import { now, put, recv } from "../select/engine-fixture.ts";
import { Replicas, type Ask } from "./replicas.ts";

let cluster: Replicas;
beforeEach(() => (cluster = new Replicas()));

/** At the end of each test, all replicas must have the same records. */
afterEach(() => {
  cluster.timeline.recover();
  for (const id of ["n2", "n3"]) expect(cluster.records(id)).toEqual(cluster.records("n1"));
});

const create = (requestId: string): Command => put("a", [recv("c")], { requestId });
const send = (chan: string, text: string): SelectSpec => ({
  ...{ id: "1", choice: "random" },
  cases: [{ op: "send", chan, data: new TextEncoder().encode(text) }],
});

function responseTo({ outcome }: Ask): EngineResponse {
  if (outcome?.ok !== true) throw new Error(`no answer: ${JSON.stringify(outcome)}`);
  return outcome.answer;
}

const isRepeated = ({ outcome }: Ask) => outcome?.ok === true && outcome.repeated === true;

/** HTTP status and reason of a refusal. */
function refusalOf({ outcome }: Ask): unknown[] {
  return outcome?.ok === false ? [problems[outcome.code].status, outcome.details?.reason] : [];
}

/** Case and received text of every select that resolved. */
function resultsOf(id: string, on = "n1"): unknown[] {
  return (cluster.state(id, on)?.selects ?? []).flatMap(({ result }) =>
    result === undefined ? [] : [[result.case, new TextDecoder().decode(result.data)]],
  );
}

test("N1 a create that is repeated with its Request-Id, also at the next leader, creates one state and gets one answer", () => {
  const asks = [1, 2].map(() => cluster.ask(create("r")));
  cluster.timeline.run(30);
  cluster.timeline.kill("n1");
  cluster.timeline.run(40);
  asks.push(cluster.ask(create("r")));
  expect(new Set(asks.map((ask) => JSON.stringify(responseTo(ask)))).size).toBe(1);
  expect(asks.map(isRepeated)).toEqual([false, true, true]);
  const [leader] = cluster.timeline.leaders;
  expect(cluster.state("a", leader)?.version).toBe(1);
  expect(cluster.records(leader).filter(([key]) => key.startsWith("s")).length).toBe(1);
  cluster.restart("n1");
});

test("N2 of two creates of one state in one batch, the first succeeds and the second gets a conflict", () => {
  const [first, second] = [cluster.begin(create("r1")), cluster.begin(create("r2"))];
  cluster.timeline.settle();
  expect(responseTo(first)).toMatchObject({ kind: "put", created: true });
  expect(refusalOf(second)).toEqual([409, "exists"]);
  expect(cluster.state("a")?.version).toBe(1);
});

test.each([true, false])(
  "N3 a create whose leader died before the answer can be repeated at the next leader (entry was replicated: %s)",
  (replicated) => {
    const asked = cluster.begin(create("r"));
    // Either n2 has the entry and cannot acknowledge it, or only n1 has it.
    if (replicated) cluster.timeline.cut("n2", "n1");
    else cluster.timeline.cut("n1", "n2");
    cluster.timeline.cut("n1", "n3");
    cluster.timeline.settle();
    expect(asked.outcome).toBeUndefined();
    cluster.timeline.kill("n1");
    cluster.timeline.heal();
    cluster.timeline.run(40);
    const again = cluster.ask(create("r"));
    expect(isRepeated(again)).toBe(replicated);
    expect(responseTo(again)).toMatchObject({ kind: "put", created: true, status: "waiting", version: 1 });
    const [leader] = cluster.timeline.leaders;
    expect(cluster.state("a", leader)?.version).toBe(1);
    expect(cluster.waiting(leader)).toEqual(["a"]);
    cluster.restart("n1");
    cluster.timeline.run(2);
    expect(cluster.waiting("n1")).toEqual(["a"]);
  },
);

test("N4 a repeated callback result changes nothing, and another result with the used token is refused", () => {
  cluster.ask(put("a", [now()], { callback: { type: 1, uri: "http://a" } }));
  cluster.ask({ kind: "claim", ids: ["a"], leaseMs: 5000 });
  const lock = cluster.state("a")?.lock?.token ?? "";
  const result = put("a", [recv("c")], { lock });
  responseTo(cluster.ask(result));
  const before = cluster.records();
  expect(isRepeated(cluster.ask(result))).toBe(true);
  expect(refusalOf(cluster.ask(put("a", [recv("d")], { lock })))).toEqual([409, "stale"]);
  expect(cluster.records()).toEqual(before);
});

test("N6 receives and sends are matched in log order on every replica, also on one that restarts in between", () => {
  for (const id of ["r1", "r2", "r3"]) cluster.begin(put(id, [recv("c")]));
  cluster.timeline.settle();
  cluster.timeline.kill("n3");
  cluster.restart("n3");
  for (const id of ["s1", "s2", "s3"]) cluster.begin(put(id, [send("c", id)]));
  cluster.timeline.settle();
  cluster.timeline.run(2);
  for (const on of ["n1", "n2", "n3"]) {
    expect(["r1", "r2", "r3"].map((id) => resultsOf(id, on))).toEqual([[[0, "s1"]], [[0, "s2"]], [[0, "s3"]]]);
    expect(cluster.waiting(on)).toEqual([]);
  }
});

test("N7 if a batch of entries makes two cases of a select ready, the first is chosen and the other is removed", () => {
  const cases = ["x", "y"].map((chan) => ({ op: "recv", chan }) as const);
  cluster.ask(put("a", [{ id: "1", choice: "random", cases }]));
  for (const [id, chan] of Object.entries({ b: "y", c: "x" })) cluster.begin(put(id, [send(chan, chan)]));
  cluster.timeline.settle();
  expect(resultsOf("a")).toEqual([[1, "y"]]);
  expect(cluster.waiting()).toEqual(["c"]);
  cluster.ask(put("d", [recv("x")]));
  expect([resultsOf("d"), resultsOf("a")]).toEqual([[[0, "x"]], [[1, "y"]]]);
});
