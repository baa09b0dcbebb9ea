/** The rule for who may connect. Real nodes, the network in memory and the simulator share it. */
import { describe, expect, test } from "vitest";
import { Instances } from "../../../cluster/disk/instances.ts";
import type { ClusterMark } from "../../../cluster/links.ts";
import { ConnectionRule, type Greeting, type Refusal } from "../../../cluster/peers/connection-rule.ts";

const own = { founders: "abc", seed: "" };

function ruleOf(members: readonly string[], removed: readonly string[] = [], mark = own): ConnectionRule {
  const rule = new ConnectionRule({
    clusterId: "c",
    mark: () => mark,
    versions: () => ({ inForce: 5, newest: 5 }),
    self: "a",
    instances: new Instances(),
  });
  rule.setMembers(members, removed);
  return rule;
}

function greetingOf(from: string, change: Partial<Greeting> = {}): Greeting {
  return {
    clusterId: "c",
    mark: own,
    from,
    to: "a",
    instance: `instance-${from}`,
    epoch: 1,
    peer: `${from}:1`,
    version: 5,
    ...change,
  };
}

describe("a greeting is refused", () => {
  test.each<[Refusal, string, Partial<Greeting>]>([
    ["other cluster", "b", { clusterId: "other" }],
    ["other cluster", "x", { clusterId: "other", instance: "", epoch: 0 }],
    ["other founders", "b", { mark: { founders: "a", seed: "" } }],
    ["other founders", "new", { mark: { founders: "a", seed: "seed-1" } }],
    ["other node", "b", { to: "c" }],
    ["no name", "", {}],
    ["itself", "a", {}],
    ["removed", "x", {}],
    ["too old", "b", { version: 4 }],
    ["no instance", "b", { instance: "" }],
    ["instance", "b", { instance: "instance-2" }],
    ["stranger", "new", { peer: "" }],
    ["no epoch", "b", { epoch: 0 }],
    ["earlier start", "b", { epoch: 2 }],
  ])("as %s, from %s with %o", (refusal, from, change) => {
    const rule = ruleOf(["a", "b"], ["x"]);
    rule.connected(greetingOf("b", { epoch: 3 }));
    expect(rule.refusalOf(greetingOf("b", { epoch: 3 }))).toBeUndefined();
    expect(rule.refusalOf(greetingOf(from, { epoch: 3, ...change }))).toBe(refusal);
  });

  test("as a stranger when 16 guests are connected", () => {
    const rule = ruleOf(["a", "b"]);
    for (let n = 0; n < 16; n++) {
      expect(rule.refusalOf(greetingOf(`guest-${n}`))).toBeUndefined();
      rule.connected(greetingOf(`guest-${n}`));
    }
    expect(rule.refusalOf(greetingOf("new"))).toBe("stranger");
    expect(rule.refusalOf(greetingOf("b"))).toBeUndefined();
    rule.disconnected("guest-0");
    expect(rule.refusalOf(greetingOf("new"))).toBeUndefined();
  });
});

describe("links", () => {
  test("are kept to members, and to guests while they are connected", () => {
    const rule = ruleOf(["a", "b"]);
    rule.connected(greetingOf("guest"));
    expect(["a", "b", "guest", "new"].filter((id) => rule.keepsLinksTo(id))).toEqual(["b", "guest"]);
    rule.disconnected("b");
    rule.disconnected("guest");
    expect(["a", "b", "guest", "new"].filter((id) => rule.keepsLinksTo(id))).toEqual(["b"]);
  });

  test("the first data directory of a member is remembered for good, that of a guest while it is connected", () => {
    const rule = ruleOf(["a", "b"]);
    expect([
      rule.recognises("b", { instance: "first", version: 5 }),
      rule.recognises("b", { instance: "second", version: 5 }),
    ]).toEqual([true, false]);
    rule.connected(greetingOf("guest"));
    expect([
      rule.recognises("guest", { instance: "instance-guest", version: 5 }),
      rule.recognises("guest", { instance: "second", version: 5 }),
    ]).toEqual([true, false]);
    rule.disconnected("guest");
    expect(rule.recognises("guest", { instance: "second", version: 5 })).toBe(true);
  });

  test("are not kept to a node that does not support the cluster version", () => {
    const rule = ruleOf(["a", "b"]);
    expect(rule.recognises("b", { instance: "instance-b", version: 4 })).toBe(false);
    expect(rule.recognises("b", { instance: "instance-b", version: 6 })).toBe(true);
  });

  test("a node that is connected when the cluster version rises is outdated", () => {
    let inForce = 5;
    const rule = new ConnectionRule({
      ...{
        clusterId: "c",
        mark: () => own,
        versions: () => ({ inForce, newest: 6 }),
        self: "a",
        instances: new Instances(),
      },
    });
    rule.setMembers(["a", "b", "c"], []);
    rule.connected(greetingOf("b", { version: 5 }));
    rule.connected(greetingOf("c", { version: 6 }));
    expect([rule.unwanted, rule.versionOf("b"), rule.versionOf("d")]).toEqual([[], 5, 0]);
    inForce = 6;
    expect(rule.unwanted).toEqual(["b"]);
    rule.disconnected("b");
    expect([rule.unwanted, rule.versionOf("b")]).toEqual([[], 0]);
  });

  test("a guest that becomes a member is remembered with the directory that it named", () => {
    const rule = ruleOf(["a"]);
    rule.connected(greetingOf("b"));
    rule.setMembers(["a", "b"], []);
    rule.disconnected("b");
    expect(rule.refusalOf(greetingOf("b", { instance: "second" }))).toBe("instance");
  });
});

test.each<[string, ClusterMark, ClusterMark, boolean]>([
  ["a node that joins sends none", { founders: "abc", seed: "1" }, { founders: "", seed: "" }, true],
  [
    "the same founders, before the cluster has a seed",
    { founders: "abc", seed: "" },
    { founders: "abc", seed: "" },
    true,
  ],
  [
    "one of them has not applied the first entry yet",
    { founders: "abc", seed: "1" },
    { founders: "abc", seed: "" },
    true,
  ],
  [
    "the lists of the first start differed, the cluster is one",
    { founders: "abc", seed: "1" },
    { founders: "ab", seed: "1" },
    true,
  ],
  [
    "the nodes of one cluster were emptied and began again",
    { founders: "abc", seed: "1" },
    { founders: "abc", seed: "2" },
    false,
  ],
  [
    "a node in use, and a new cluster that names it",
    { founders: "a", seed: "1" },
    { founders: "abc", seed: "" },
    false,
  ],
  ["a node that joined later, and another cluster", { founders: "", seed: "1" }, { founders: "abc", seed: "2" }, false],
])("clusters of one name: %s", (_, mine, theirs, isOne) => {
  const rule = new ConnectionRule({
    clusterId: "c",
    mark: () => mine,
    versions: () => ({ inForce: 5, newest: 5 }),
    self: "a",
    instances: new Instances(),
  });
  expect(rule.refusalOf(greetingOf("b", { mark: theirs }))).toBe(isOne ? undefined : "other data");
});

test("only the node that was dialed responds that it has other data", () => {
  const rule = ruleOf(["a", "b"], [], { ...own, seed: "1" });
  expect(rule.refusalOf(greetingOf("b", { to: "c", mark: { ...own, seed: "2" } }))).toBe("other node");
});

test.each<[string, string, Refusal]>([
  ["1", "", "instance"],
  ["1", "1", "instance"],
  ["", "1", "other instance"],
])("a node without data bans no node with data: seeds '%s' and '%s'", (mine, theirs, refusal) => {
  const rule = ruleOf(["a", "b"], [], { ...own, seed: mine });
  rule.connected(greetingOf("b"));
  expect(rule.refusalOf(greetingOf("b", { instance: "second", mark: { ...own, seed: theirs } }))).toBe(refusal);
});
