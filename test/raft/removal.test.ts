import { describe, expect, test } from "vitest";
import { encodeConfiguration } from "../../raft/configuration.ts";
import type { Message } from "../../raft/types.ts";
import { add, cluster, leading, membersAt, remove } from "./changes.ts";
import {
  accepted,
  appendEntries,
  brief,
  configurationOf,
  heartbeat,
  heartbeatResponse,
  only,
  requestVote,
  vote,
} from "./messages.ts";
import { TestNode } from "./node.ts";

const careful = { preVote: true, checkQuorum: true };

describe("I: removing members", () => {
  test("I11 a leader that removes itself does not count itself, and transfers the leadership after the commit", () => {
    const network = cluster(3, 0, careful);
    network.allow = ({ type, from }) => type !== "AppendEntriesResponse" || from !== "n3";
    expect(network.change("n1", remove("n1")).ok).toBe(true);
    network.propose("n1", "x");
    // The majority of n2 and n3 is both of them.
    expect([network.node("n1").raft.role, network.node("n1").raft.commitIndex]).toEqual(["leader", 1]);
    network.heal();
    network.delivered = [];
    network.tick("n1", 2);
    expect(network.transcript()).toContain("n1>n2 t1 TN");
    expect(network.leaders()).toEqual(["n2"]);
    expect(network.node("n1").raft.role).toBe("follower");
    expect(network.node("n2").raft.commitIndex).toBe(4);
    network.node("n1").raft.campaign();
    expect(network.node("n1").tick(50)).toEqual([]);
    expect(network.node("n1").raft.propose([new Uint8Array(1)])).toEqual({ ok: false, reason: "not_leader" });
  });

  test("I11 if the leader of two voters removes itself, the other one alone commits the change", () => {
    const network = cluster(2);
    network.change("n1", remove("n1"));
    expect(network.leaders()).toEqual(["n2"]);
    network.propose("n2", "x");
    expect(network.node("n2").raft.commitIndex).toBe(network.node("n2").terms.length);
  });

  test("I11 a node with the only copy of its removal still campaigns until the removal is committed (figure 4.6)", () => {
    const network = cluster(2);
    network.isolate("n1");
    network.change("n1", remove("n1"));
    network.restart("n1");
    network.heal();
    // n2 cannot win without n1, whose log is longer.
    network.campaign("n2");
    expect(network.leaders()).toEqual([]);
    network.campaign("n1");
    network.tick("n1", 2);
    expect(network.leaders()).toEqual(["n2"]);
    expect(membersAt(network, "n2")).toEqual(["n2"]);
    network.tick("n1", 50);
    expect(network.roles()[0]).toMatch("n1 follower");
  });

  test("I12 a removed node that does not know it cannot depose the leader, nor return through late messages", () => {
    const network = cluster(3, 0, { checkQuorum: true });
    network.isolate("n3");
    network.change("n1", remove("n3"));
    network.heal();
    network.tick("n3", 100);
    expect(network.node("n3").raft.term).toBeGreaterThan(5);
    network.tick("n1");
    expect(network.roles().slice(0, 2)).toEqual(["n1 leader t1", "n2 follower t1"]);
    const { entries } = appendEntries(1, [2, 1], [1]);
    const resurrected = { ...entries[0], index: 3, term: 1, kind: "configuration", data: new Uint8Array() } as const;
    const data = encodeConfiguration(configurationOf(["n1", "n2", "n3"]));
    network.campaign("n2");
    const late = { ...appendEntries(1, [2, 1], [], { from: "n1", to: "n2" }), entries: [{ ...resurrected, data }] };
    network.node("n2").raft.step(late);
    network.settle();
    expect(membersAt(network, "n2")).toEqual(["n1", "n2"]);
  });

  test("I12 a removed node that gets a late TimeoutNow cannot depose the leader", () => {
    const network = cluster(3, 0, { preVote: true, checkQuorum: true });
    const late: Message[] = [];
    network.allow = (message) => message.type !== "TimeoutNow" || (late.push(message), false);
    network.node("n1").raft.transferTo("n3");
    network.settle();
    network.tick("n1", 10);
    network.isolate("n3");
    expect(network.change("n1", remove("n3")).ok).toBe(true);
    network.heal();
    network.tick("n1");
    for (const message of late) network.deliver(message);
    network.settle();
    expect(network.roles()).toEqual(["n1 leader t1", "n2 follower t1", "n3 candidate t2"]);
  });

  test("I11 the leader hands over to the most recently active of the voters with the longest log", () => {
    const node = leading();
    node.tick(3);
    node.step(heartbeatResponse(1, 0, "n3"));
    node.raft.changeMembers(remove("n1"));
    node.pump();
    node.step({ ...accepted(1, 2) });
    node.tick();
    const [call] = only(node.step(accepted(1, 2, "n3")), "TimeoutNow");
    expect(call?.to).toBe("n3");
  });

  test("I13 a voter and a removed node cannot form a majority", () => {
    const network = cluster(4);
    network.isolate("n4");
    network.change("n1", remove("n4"));
    network.heal();
    network.allow = ({ from, to }) => ["n3", "n4"].includes(from) === ["n3", "n4"].includes(to);
    for (let at = 0; at < 3; at += 1) {
      network.campaign("n3");
      network.campaign("n4");
    }
    expect(network.leaders()).toEqual(["n1"]);
    network.propose("n1", "x");
    expect(network.node("n1").raft.commitIndex).toBe(3);
  });

  test("I14 a learner that returns with a much later term causes one election, and does not become the leader", () => {
    const network = cluster(3, 1, careful);
    const learner = network.node("n4");
    learner.hardState = { ...learner.hardState, currentTerm: 21 };
    learner.restart({ appliedIndex: 0 });
    network.invariants.started(learner);
    network.tickAll(40);
    const [leader] = network.leaders();
    expect(leader).toMatch(/n[123]/);
    expect(network.node(leader ?? "").raft.term).toBeGreaterThanOrEqual(21);
    network.propose(leader ?? "", "x");
    expect(new Set(network.commits()).size).toBe(1);
    expect(learner.raft.role).toBe("follower");
  });

  test("I15 the latest configuration in the log decides who may campaign, even if it is not applied", () => {
    const entryOf = (voters: string[], learners: string[] = []) => ({
      ...{ index: 1, term: 1, kind: "configuration" as const },
      data: encodeConfiguration(configurationOf(voters, learners, [])),
    });
    const removed = new TestNode({ configuration: configurationOf(["n1", "n2"]) });
    removed.raft.step({ ...appendEntries(1, [0, 0], [], { commit: 1 }), entries: [entryOf(["n2"])] });
    removed.raft.campaign();
    expect([removed.raft.role, removed.appliedIndex]).toEqual(["follower", 0]);
    const promoted = new TestNode({ configuration: configurationOf(["n2"], ["n1"]) });
    promoted.raft.campaign();
    expect(promoted.raft.role).toBe("follower");
    promoted.raft.step({ ...appendEntries(1, [0, 0], [], { commit: 1 }), entries: [entryOf(["n2", "n1"])] });
    promoted.raft.campaign();
    expect([promoted.raft.role, promoted.appliedIndex]).toEqual(["candidate", 0]);
  });

  test("I17 the id of a member or of a removed node cannot be added again", () => {
    const network = cluster(3);
    expect(network.change("n1", remove("n3")).ok).toBe(true);
    expect(network.change("n1", add("n3"))).toEqual({ ok: false, reason: "reused" });
    expect(network.change("n1", add("n2"))).toEqual({ ok: false, reason: "exists" });
    // With an empty disk, n3 has no configuration and does not campaign.
    const wiped = network.join("n3");
    network.tick("n3", 100);
    expect([wiped.raft.role, wiped.raft.term]).toEqual(["follower", 0]);
  });

  test("I23 a leader forgets the progress of a removed member, and probes the log of a new one at once", () => {
    const network = cluster(3);
    network.isolate("n3");
    network.propose("n1", "x", "y");
    network.change("n1", remove("n3"));
    expect(Object.keys(network.node("n1").raft.status().progress)).toEqual(["n2"]);
    network.heal();
    network.delivered = [];
    network.tick("n1", 3);
    expect(network.delivered.filter((message) => message.to === "n3")).toEqual([]);
    network.join("n4");
    network.change("n1", add("n4"));
    expect(Object.keys(network.node("n1").raft.status().progress)).toEqual(["n2", "n4"]);
    expect(network.node("n4").terms).toEqual([1, 1, 1, 1, 1]);
  });

  test("a leader ignores late answers of a removed member", () => {
    const node = leading();
    node.raft.changeMembers(remove("n3"));
    node.pump();
    node.step(accepted(1, 2, "n3"), { ...accepted(9, 2, "n3"), success: false }, vote(9, "n3", { granted: false }));
    expect([node.raft.role, node.raft.term, node.raft.commitIndex]).toEqual(["leader", 1, 1]);
    expect(node.raft.protocolErrors).toBe(0);
  });
});

describe("I: adding members", () => {
  test("a node without a configuration does not campaign, but votes and accepts entries", () => {
    const node = new TestNode({ configuration: configurationOf([]) });
    expect(node.tick(100)).toEqual([]);
    expect(node.step(requestVote(2, [0, 0])).map(brief)).toEqual(["n1>n2 t2 RVr ok"]);
    const data = encodeConfiguration(configurationOf(["n2"], ["n1"]));
    const entries = [{ index: 1, term: 2, kind: "configuration" as const, data }];
    node.step({ ...appendEntries(2, [0, 0], [], { commit: 1 }), entries }, heartbeat(2, { commit: 1 }));
    expect(node.configuration).toEqual(configurationOf(["n2"], ["n1"]));
  });

  test("all members can be replaced one by one while entries are committed", () => {
    const network = cluster(3, 0, careful);
    for (const [out, into] of [
      ["n1", "n4"],
      ["n2", "n5"],
      ["n3", "n6"],
    ] as const) {
      const [leader] = network.leaders();
      network.enlist(leader ?? "", into);
      network.propose(leader ?? "", into);
      expect(network.change(leader ?? "", remove(out)).ok).toBe(true);
      network.tickAll(2);
      expect(network.leaders().length).toBe(1);
    }
    const [leader] = network.leaders();
    network.propose(leader ?? "", "last");
    expect(membersAt(network, leader ?? "")).toEqual(["n4", "n5", "n6"]);
    const logs = ["n4", "n5", "n6"].map((id) => network.node(id).terms);
    expect(logs).toEqual(Array(3).fill(logs[0]));
    const { commitIndex } = network.node(leader ?? "").raft;
    expect(commitIndex).toBe(logs[0]?.length);
  });
});
