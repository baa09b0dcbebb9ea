/**
 * Under which route a plain request of a token looks for its first attempt, while some nodes do not know the names of tokens.
 */
import { beforeEach, expect, test } from "vitest";
import { SharedIds } from "../../../cluster/requests/shared-ids.ts";
import type { CaseSpec } from "../../../select/types.ts";
import { openLocalNode, type LocalNode } from "../../api/local-node.ts";

let node: LocalNode;
let ids: SharedIds;
let cluster: { isMixed: boolean; nowMs: number; rounds: number };

beforeEach(async () => {
  node = openLocalNode(() => Promise.resolve(""));
  cluster = { isMixed: false, nowMs: 0, rounds: 0 };
  ids = new SharedIds({
    store: node.view,
    time: { nowMs: () => cluster.nowMs },
    fresh: () => Promise.resolve(void cluster.rounds++),
    othersShare: () => cluster.isMixed,
  });
  for (const chan of ["a:c", "b:c"]) await node.submit({ kind: "make", chan, buffer: 9 });
  return () => node.close();
});

const [sharedRoute, ownRoute, requestId] = ["POST /select", "a POST /select", "1"];
const send = (chan: string) => [{ op: "send", chan } as const];
const select = (route: string, cases: readonly CaseSpec[]) =>
  ({ kind: "select", route, requestId, cases, choice: "order" }) as const;
const isShared = (cases: Parameters<SharedIds["isUsedBy"]>[0]["cases"] = send("a:c")) =>
  ids.isUsedBy({ requestId, sharedRoute, ownRoute, cases });

test("a new ID is shared only while the retry may reach a node that knows no other", async () => {
  expect(await isShared()).toBe(false);
  cluster.isMixed = true;
  expect(await isShared()).toBe(true);
});

test.each([
  { route: sharedRoute, chan: "a:c", shared: true },
  { route: sharedRoute, chan: "b:c", shared: false },
  { route: ownRoute, chan: "a:c", shared: false },
])("after a send to $chan under $route, it is shared: $shared", async ({ route, chan, shared }) => {
  await node.submit(select(route, send(chan)));
  for (cluster.isMixed of [true, false]) expect(await isShared()).toBe(shared);
});

test("a request joins only a wait that has its cases", async () => {
  const cases = [{ op: "recv", chan: "b:c" } as const];
  await node.submit({ ...select(sharedRoute, cases), wait: { ref: { node: "old", epoch: 1, seq: 1 } } });
  cluster.isMixed = true;
  expect([await isShared(), await isShared(cases)]).toEqual([false, true]);
});

test("it asks the leader until it has all shared IDs, and then reads locally", async () => {
  const asksAt = async (nowMs: number, isMixed: boolean) => {
    Object.assign(cluster, { nowMs, isMixed, rounds: 0 });
    await isShared();
    return cluster.rounds > 0;
  };
  expect([await asksAt(0, false), await asksAt(60_000, false), await asksAt(60_001, false)]).toEqual([
    true,
    true,
    false,
  ]);
  expect([await asksAt(70_000, true), await asksAt(70_001, false)]).toEqual([true, true]);
});
