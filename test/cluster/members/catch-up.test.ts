/**
 * When a node may say that it is ready: not while it only believes so.
 */
import { beforeEach, expect, test } from "vitest";
import { CatchUp } from "../../../cluster/members/catch-up.ts";

const raft: { leader: string | null; commitIndex: number } = { leader: null, commitIndex: 0 };
const store = { appliedIndex: 0 };
const snapshots = { arriving: false };
const time = { nowMs: () => nowMs };
let nowMs: number;
let said: Record<string, number>;
let catchUp: CatchUp;
beforeEach(() => {
  Object.assign(raft, { leader: "n2", commitIndex: 10 });
  store.appliedIndex = 10;
  snapshots.arriving = false;
  said = {};
  nowMs = 5000;
  catchUp = new CatchUp({ self: "n1", raft, store, snapshots, time, board: { commitIndexOf: (id) => said[id] } });
});

test("a leader is as long as it applies what was committed a second ago", () => {
  raft.leader = "n1";
  expect(catchUp.done).toBe(true);
  for (; nowMs < 10_000; nowMs += 400) {
    raft.commitIndex += 100;
    expect(catchUp.done).toBe(true);
    store.appliedIndex = raft.commitIndex - 1;
  }
  nowMs += 1000;
  expect(catchUp.done).toBe(false);
  store.appliedIndex = raft.commitIndex;
  expect(catchUp.done).toBe(true);
});

test("a follower is when it has what the leader said, not before it said anything", () => {
  expect(catchUp.done).toBe(false);
  said = { n2: 20, n3: 5 };
  expect(catchUp.done).toBe(false);
  store.appliedIndex = 20;
  expect(catchUp.done).toBe(true);
});

test("a follower that hears of entries and gets none is not ready after a second", () => {
  said = { n2: 10 };
  expect(catchUp.done).toBe(true);
  said = { n2: 500 };
  expect(catchUp.done).toBe(true);
  nowMs += 1001;
  expect(catchUp.done).toBe(false);
});

test("it begins anew without a leader, and with a snapshot", () => {
  said = { n2: 10 };
  expect(catchUp.done).toBe(true);
  raft.leader = null;
  expect(catchUp.done).toBe(false);
  Object.assign(said, { n2: 500 });
  raft.leader = "n2";
  expect(catchUp.done).toBe(false);
  store.appliedIndex = 500;
  expect(catchUp.done).toBe(true);
  snapshots.arriving = true;
  expect(catchUp.done).toBe(false);
});
