/**
 * `takeMessages` during a write: it returns only messages that do not depend on that write, and each of them once.
 */
import { expect, test } from "vitest";
import { appendEntries, brief, heartbeat, requestVote, vote } from "./messages.ts";
import { TestNode } from "./node.ts";

const sentDuringWrite = (node: TestNode): readonly string[] => node.raft.takeMessages().map(brief);

/** A leader that has written its first entry and is writing the second. */
function writingLeader(): TestNode {
  const node = new TestNode();
  node.raft.campaign();
  node.pump();
  node.step(vote(1, "n2"));
  node.raft.propose([new Uint8Array(1)]);
  node.take();
  return node;
}

test("a leader sends heartbeats during a write", () => {
  const node = writingLeader();
  expect(sentDuringWrite(node)).toEqual([]);
  node.raft.tick();
  expect(sentDuringWrite(node)).toEqual(["n1>n2 t1 HB c0", "n1>n3 t1 HB c0"]);
  expect(sentDuringWrite(node)).toEqual([]);
  node.persist();
  expect(node.pump().map(brief)).toEqual([]);
});

test("a follower answers a heartbeat during a write, but the entries only afterwards", () => {
  const node = new TestNode({ term: 1 });
  node.raft.step(appendEntries(1, [0, 0], [1]));
  node.take();
  node.raft.step(heartbeat(1));
  expect(sentDuringWrite(node)).toEqual(["n1>n2 t1 HBr"]);
  expect(node.persist().map(brief)).toEqual(["n1>n2 t1 AEr ok 1"]);
});

test("a node sends no message that depends on a term or vote before that is on disk", () => {
  const node = new TestNode({ term: 1 });
  node.raft.step(appendEntries(1, [0, 0], [1]));
  node.take();
  node.raft.step(heartbeat(2, { from: "n3" }));
  node.raft.step(requestVote(3, [1, 1]));
  expect(sentDuringWrite(node)).toEqual([]);
  node.persist();
  node.take();
  node.raft.step(heartbeat(4, { from: "n3" }));
  expect(sentDuringWrite(node)).toEqual([]);
});
