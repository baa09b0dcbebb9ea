/** Which nodes may connect: members that change, guests, and banned nodes. */
import { afterEach, describe, expect, it } from "vitest";
import { Instances } from "../../../cluster/disk/instances.ts";
import { cleanUp, onCleanUp } from "../cleanup.ts";
import { dial, exchange, head, hello } from "./peer-dialer.ts";
import { all, cluster, contexts, heartbeat, instanceOf, isUp, open, tlsWith, type Witness } from "./peer-witness.ts";
import { Relay } from "./relay.ts";

afterEach(cleanUp);

const hears = (to: Witness, from: Witness, ids: readonly [string, string], context: number) => {
  from.peers.send(ids[1], heartbeat(ids[0], ids[1], context));
  return to.until(() => contexts(to).includes(context));
};

/** A node behind an address that others can dial. */
async function reachable(id: string, more: Parameters<typeof open>[2] = {}) {
  const relay = await Relay.open();
  onCleanUp(() => relay.close());
  const node = await open(id, [], { ...more, self: { id, peer: relay.address, api: "" }, listen: "127.0.0.1:0" });
  relay.aim(node.peers.port);
  return { node, relay, member: { id, peer: relay.address, api: "" } };
}

describe("members that change", () => {
  it("are dialed when they are added, and disconnected when they are removed", async () => {
    const { nodes, members } = await cluster(["a", "b", "c"]);
    const [a, b] = all(nodes) as [Witness, Witness];
    a.peers.setMembers(members.slice(0, 2), []);
    b.peers.setMembers(members.slice(0, 2), []);
    expect(a.peers.links.map(({ node }) => node)).toContain("b");
    await hears(b, a, ["a", "b"], 7);
    a.peers.setMembers(members, []);
    await a.until(() => isUp(a, 4));
  });

  it("are dialed again only when their address changes", async () => {
    const { nodes, members } = await cluster(["a", "b"]);
    const [a, b] = all(nodes) as [Witness, Witness];
    const links = [...a.links];
    a.peers.setMembers(members, []);
    expect(a.links).toEqual(links);
    const relay = await Relay.open();
    onCleanUp(() => relay.close());
    relay.aim(b.peers.port);
    a.peers.setMembers([{ id: "b", peer: relay.address, api: "" }], []);
    await a.until(() => relay.taken === 2 && isUp(a, 2));
    await hears(b, a, ["a", "b"], 9);
  });

  it("have no links with a node that was removed", async () => {
    const { nodes, members } = await cluster(["a", "b"]);
    const [a, b] = all(nodes) as [Witness, Witness];
    a.peers.setMembers([members[0] as (typeof members)[0]], ["b"]);
    await b.until(() => b.bans.length > 0);
    expect(new Set(b.bans)).toEqual(new Set(["a removed"]));
    expect(a.peers.links).toEqual([]);
    const { response } = await exchange(a.peers.port, head(hello()));
    expect(response).toMatch(/^HTTP\/1\.1 410 [^]*slct-ban: removed/);
  });
});

describe("a guest", () => {
  it("is served at the address that it sends, and becomes a member without a new link", async () => {
    const a = await reachable("a");
    const b = await reachable("b");
    a.node.peers.setMembers([b.member], []);
    await b.node.until(() => isUp(b.node, 2));
    await hears(a.node, b.node, ["b", "a"], 3);
    b.node.peers.setMembers([a.member], []);
    await hears(b.node, a.node, ["a", "b"], 4);
    expect(b.node.links).toEqual(["a", "a"]);
  });

  it("is disconnected when it closes", async () => {
    const a = await reachable("a");
    const b = await reachable("b");
    a.node.peers.setMembers([b.member], []);
    await b.node.until(() => isUp(b.node, 2));
    await a.node.peers.close();
    while (b.node.peers.links.length > 0) await new Promise((resolve) => setImmediate(resolve));
  });

  it("is refused when there are too many", async () => {
    // These guests send no pings, and must not be dropped for that.
    const b = await reachable("b", { timing: { pingMs: 10_000 } });
    const silent = await Relay.open();
    onCleanUp(() => silent.close());
    silent.hang();
    for (let n = 0; n < 16; n++) {
      const who = { "slct-node": `g${n}`, "slct-to": "b", "slct-peer": silent.address };
      await dial(b.node.peers.port, hello(who));
    }
    const more = { "slct-node": "g16", "slct-to": "b", "slct-peer": silent.address };
    const { response } = await exchange(b.node.peers.port, head(hello(more)));
    expect(response).toMatch(/^HTTP\/1\.1 403 /);
  });
});

describe("another data directory under a known id", () => {
  it("I17 L15 is refused with the reason by every node that knows the first one", async () => {
    const { nodes, relays, members } = await cluster(["a", "b"]);
    const [a, b] = all(nodes) as [Witness, Witness];
    relays[1]?.aim(undefined);
    await b.peers.close();
    const wiped = await open("b", members, { instance: "instance-b-2", epoch: 9 });
    relays[1]?.aim(wiped.peers.port);
    await wiped.until(() => wiped.bans.length > 0);
    expect(new Set(wiped.bans)).toEqual(new Set(["a instance"]));
    // A node that knows the first directory also refuses the second one when it dials that node itself.
    await a.until(() => a.events.some((event) => event.kind === "failed" && /another one/.test(event.reason)));
    a.peers.send("b", heartbeat("a", "b", 5));
    expect(contexts(wiped)).toEqual([]);
    expect(isUp(a, 0)).toBe(true);
  });

  it.each([
    ["", undefined],
    [" over TLS", tlsWith("key")],
  ])("is refused with the reason%s, also if it knows no other node", async (_name, tls) => {
    const instances = new Instances();
    instances.meet("b", instanceOf("b"));
    const wiped = await reachable("b", { tls, instance: "instance-other" });
    const a = await reachable("a", { tls, instances });
    a.node.peers.setMembers([wiped.member], []);
    await wiped.node.until(() => wiped.node.bans.length > 0);
    expect(wiped.node.bans[0]).toBe("a instance");
  });

  it("is recognised by a node that only dialed, and by one that was only dialed", async () => {
    const dialing = new Instances();
    const dialed = new Instances();
    const b = await reachable("b", { instances: dialed });
    const a = await reachable("a", { instances: dialing });
    a.node.peers.setMembers([b.member], []);
    await a.node.until(() => isUp(a.node, 2));
    expect(dialing.get("b")).toBe(instanceOf("b"));
    // Only members are remembered, not guests. Otherwise anybody could take the id of a future member.
    expect(dialed.get("a")).toBeUndefined();
    b.node.peers.setMembers([a.member], []);
    expect(dialed.get("a")).toBe(instanceOf("a"));
  });
});
