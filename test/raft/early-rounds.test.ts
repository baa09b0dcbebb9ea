import { describe, expect, test } from "vitest";
import { heartbeat, only, requestVote } from "./messages.ts";
import { Network } from "./network.ts";
import { TestNode, randomOf } from "./node.ts";

const careful = { preVote: true, checkQuorum: true, electionTicks: 40 };
/** The most ticks until the next round: two, and a quarter of the shortest timeout. */
const soon = 12;

/** A cluster whose leader n1 is cut off. The node `behind` misses an entry. */
function leaderless(seed: number, behind?: string): Network {
  const network = new Network(3, { ...careful, random: randomOf(seed) });
  network.campaign("n1");
  if (behind !== undefined) network.isolate(behind);
  network.propose("n1", "x");
  network.heal();
  network.isolate("n1");
  return network;
}

/** Ticks of n2 and n3 until one of them is the leader. */
function ticksToLeader(network: Network, ticksMax: number): number {
  for (let ticks = 0; ticks < ticksMax; ticks++) {
    if (network.leaders().some((id) => id !== "n1")) return ticks;
    for (const id of ["n2", "n3"]) network.node(id).raft.tick();
    network.settle();
  }
  return Infinity;
}

describe("the next round of an election starts early", () => {
  test("when a request for a pre-vote gets no answer", () => {
    const node = new TestNode({ ...careful, random: () => 0.9 });
    node.step(heartbeat(1));
    node.tick(76);
    expect(node.raft.role).toBe("preCandidate");
    expect(only(node.tick(soon), "RequestVote").map(({ to, preVote }) => [to, preVote])).toEqual([
      ["n2", true],
      ["n3", true],
    ]);
  });

  test("when a node refuses a pre-vote because the candidate lacks entries: that node campaigns", () => {
    const node = new TestNode({ ...careful, terms: [1, 1], random: () => 0.9 });
    node.step(heartbeat(1));
    node.tick(40);
    node.step(requestVote(2, [1, 1], { from: "n3", preVote: true }));
    node.tick(soon);
    expect(node.raft.role).toBe("preCandidate");
  });

  test("but not while the node hears from its leader", () => {
    const node = new TestNode({ ...careful, terms: [1, 1], random: () => 0.9 });
    node.step(heartbeat(1));
    node.tick(39);
    node.step(requestVote(2, [1, 1], { from: "n3", preVote: true }));
    node.tick(soon);
    expect([node.raft.role, node.raft.leader]).toEqual(["follower", "n2"]);
  });

  test.each([undefined, "n2", "n3"])("so no round takes a whole timeout (%s misses an entry)", (behind) => {
    const ticks = Array.from({ length: 100 }, (_, seed) => ticksToLeader(leaderless(seed + 1, behind), 200));
    // The timeout itself is 40 to 79 ticks. The votes sometimes split, which takes another round.
    expect(Math.min(...ticks)).toBeGreaterThanOrEqual(40);
    expect(Math.max(...ticks)).toBeLessThan(79 + 3 * soon);
  });
});

describe("the host reports that the leader's process has ended", () => {
  test.each([undefined, "n2", "n3"])("a new leader is elected without a timeout (%s misses an entry)", (behind) => {
    for (let seed = 1; seed <= 100; seed++) {
      const network = leaderless(seed, behind);
      for (const id of ["n2", "n3"]) network.node(id).raft.stopped("n1");
      expect(ticksToLeader(network, 200)).toBeLessThan(4 * soon);
    }
  });

  test("if only one follower knows it, the election waits for the timeout of the other", () => {
    for (let seed = 1; seed <= 100; seed++) {
      const network = leaderless(seed);
      network.node("n3").raft.stopped("n1");
      const ticks = ticksToLeader(network, 200);
      expect(ticks).toBeGreaterThanOrEqual(39);
      expect(ticks).toBeLessThan(79);
    }
  });

  test("if the report is wrong, the follower accepts the leader again with the next heartbeat", () => {
    const network = new Network(3, careful);
    network.campaign("n1");
    network.node("n3").raft.stopped("n1");
    expect(network.node("n3").raft.leader).toBe(null);
    network.tick("n3", soon);
    network.tick("n1");
    expect(network.roles()).toEqual(["n1 leader t1", "n2 follower t1", "n3 follower t1"]);
  });

  test("a leader ignores such reports, and a follower ignores those about other nodes", () => {
    const network = new Network(3, careful);
    network.campaign("n1");
    network.node("n1").raft.stopped("n1");
    network.node("n1").raft.stopped("n2");
    network.node("n2").raft.stopped("n3");
    expect(network.roles()).toEqual(["n1 leader t1", "n2 follower t1", "n3 follower t1"]);
    expect(network.node("n2").raft.leader).toBe("n1");
  });
});
