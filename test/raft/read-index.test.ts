import { describe, expect, test } from "vitest";
import type { Message } from "../../raft/types.ts";
import { accepted, configurationOf, only } from "./messages.ts";
import { Network } from "./network.ts";
import { TestNode } from "./node.ts";

const readIndex = (from: string, term = 1): Message => ({ type: "ReadIndex", from, to: "n1", term, context: 9 });

/**
 * Sends a ReadIndex of `from` to the leader n1 and no other message.
 * @returns the indexes in its answers, and whether it first asks the others with heartbeats
 */
function answersOf(voters: readonly string[], learners: readonly string[], from: string): unknown[] {
  const node = new TestNode({ configuration: configurationOf(voters, learners) }).elect();
  node.step(...["n2", "n3", "n4"].map((id) => accepted(1, 1, id)));
  expect(node.raft.commitIndex).toBe(1);
  const sent = node.step(readIndex(from));
  return [only(sent, "ReadIndexResponse").map(({ index }) => index), only(sent, "Heartbeat").length > 0];
}

describe("K: a follower's ReadIndex also confirms the leader", () => {
  test.each([
    ["one of two voters: enough", ["n1", "n2"], [], "n2", [[1], false]],
    ["one of three voters: enough", ["n1", "n2", "n3"], [], "n3", [[1], false]],
    ["one of four voters: not enough", ["n1", "n2", "n3", "n4"], [], "n2", [[], true]],
    ["a learner and three voters: not enough", ["n1", "n2", "n3"], ["n4"], "n4", [[], true]],
    ["a learner and a single voter: enough", ["n1"], ["n2"], "n2", [[1], false]],
  ])("%s", (_, voters, learners, from, expected) => {
    expect(answersOf(voters, learners, from)).toEqual(expected);
  });

  test("the leader's own read does not confirm it", () => {
    const network = new Network(3);
    network.campaign("n1");
    network.isolate("n1");
    network.node("n1").raft.readIndex(1);
    network.settle();
    expect(network.node("n1").reads).toEqual([]);
  });

  test("the read takes two messages and gets the commit index", () => {
    const network = new Network(3);
    network.campaign("n1");
    network.propose("n1", "x");
    network.delivered = [];
    network.node("n3").raft.readIndex(5);
    network.settle();
    expect(network.delivered.map(({ type }) => type)).toEqual(["ReadIndex", "ReadIndexResponse"]);
    expect(network.node("n3").reads).toEqual([{ context: 5, index: 2 }]);
  });

  test("a delayed ReadIndex does not confirm an old leader for later reads", () => {
    const network = new Network(3);
    network.campaign("n1");
    const late: Message[] = [];
    network.allow = (message) => message.type !== "ReadIndex" || late.push(message) === 0;
    network.node("n3").raft.readIndex(1);
    network.settle();
    expect(late.length).toBe(1);
    network.isolate("n1");
    network.campaign("n2");
    network.propose("n2", "y");
    // Index 0 tells the host to ask again, because the leader has changed.
    expect(network.node("n3").reads).toEqual([{ context: 1, index: 0 }]);
    network.heal();
    for (const message of late) network.deliver(message);
    network.settle();
    expect(network.node("n3").reads).toEqual([{ context: 1, index: 0 }]);
    network.node("n3").raft.readIndex(2);
    network.settle();
    expect(network.node("n3").reads.at(-1)).toEqual({ context: 2, index: network.node("n2").raft.commitIndex });
  });

  test("a ReadIndex of an earlier term confirms nothing", () => {
    const node = new TestNode({ term: 1 }).elect();
    expect(node.raft.term).toBe(2);
    expect(only(node.step(readIndex("n2", 1)), "ReadIndexResponse")).toEqual([]);
  });

  test("a new leader answers after the first commit of its term", () => {
    const node = new TestNode({ terms: [1], term: 1 }).elect();
    expect(only(node.step(readIndex("n2", 2)), "ReadIndexResponse")).toEqual([]);
    const sent = node.step(accepted(2, 2, "n3"));
    expect(only(sent, "ReadIndexResponse").map(({ index }) => index)).toEqual([2]);
  });
});
