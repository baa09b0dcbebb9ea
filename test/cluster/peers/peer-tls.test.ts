/** Links with a key that the nodes share: who can join, how keys are replaced, and how a cluster begins to use them. */
import { once } from "node:events";
import { connect } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { parsePeerKeys } from "../../../cluster/peers/keys.ts";
import { cleanUp, onCleanUp } from "../cleanup.ts";
import { closed, exchange, head, hello } from "./peer-dialer.ts";
import { all, cluster, isUp, keysOf, open, tlsWith, type Witness } from "./peer-witness.ts";
import { Relay } from "./relay.ts";

afterEach(cleanUp);

const required = (...names: readonly string[]) => ({ ...tlsWith(...names), isRequired: true });
const hasFailed = (node: Witness, reason: string) =>
  node.until(() => node.events.some((event) => event.kind === "failed" && event.reason === reason));
const hasRejected = (node: Witness, reason: string) =>
  node.until(() => node.events.some((event) => event.kind === "rejected" && event.reason === reason));

const ups = ({ events }: Witness) => events.filter(({ kind }) => kind === "up").length;

/** Two nodes that know each other, each with its own options. */
async function pair(...options: readonly [Parameters<typeof open>[2], Parameters<typeof open>[2]]) {
  const relays = await Promise.all([Relay.open(), Relay.open()]);
  onCleanUp(() => Promise.all(relays.map((relay) => relay.close())));
  const members = relays.map(({ address }, n) => ({ id: n === 0 ? "a" : "b", peer: address, api: "" }));
  const start = async (n: 0 | 1, more: Parameters<typeof open>[2]) => {
    const node = await open(n === 0 ? "a" : "b", members, more);
    relays[n].aim(node.peers.port);
    return node;
  };
  return { a: await start(0, options[0]), b: await start(1, options[1]), start };
}

it("a node with another key never joins, and both logs say why", async () => {
  const { a, b } = await pair({ tls: tlsWith("one") }, { tls: tlsWith("two") });
  for (const node of [a, b]) {
    await hasFailed(node, "the two nodes have no common peer key");
    await hasRejected(node, "the two nodes have no common peer key");
  }
  expect([...a.links, ...b.links]).toEqual([]);
  expect([...a.events, ...b.events].filter(({ kind }) => kind === "accepted")).toEqual([]);
});

it("keys are replaced without a restart, and then the old one opens nothing", async () => {
  const [one, two] = [required("old"), required("old")];
  const { a, b, start } = await pair({ tls: one }, { tls: two });
  const bothUp = () => Promise.all([a, b].map((node) => node.until(() => isUp(node, 2))));
  await bothUp();
  for (const names of [
    ["old", "new"],
    ["new", "old"],
  ])
    for (const { keys } of [one, two]) keys.use(keysOf(...names));
  expect([isUp(a, 2), isUp(b, 2)]).toEqual([true, true]);
  for (const { keys } of [one, two]) keys.use(keysOf("new"));
  // The links of the old key are closed, and opened again with the new one.
  await Promise.all([a, b].map((node) => node.until(() => ups(node) === 4 && isUp(node, 2))));
  await b.peers.close();
  const stale = await start(1, { tls: required("old"), epoch: 2 });
  await hasFailed(stale, "the two nodes have no common peer key");
  expect(stale.links).toEqual([]);
});

describe("a cluster that begins to use a key", () => {
  it("has links between nodes with and without one, until they are no longer allowed", async () => {
    const { a, b, start } = await pair({}, { tls: tlsWith("key") });
    await Promise.all([a, b].map((node) => node.until(() => isUp(node, 2))));
    await b.peers.close();
    const strict = await start(1, { tls: required("key"), epoch: 2 });
    await hasFailed(strict, "the other side does not speak TLS");
    await hasRejected(strict, "this node has encrypted links only");
    await hasFailed(a, "refused with 403: this node has encrypted links only");
    expect(strict.links).toEqual([]);
    await a.peers.close();
    await start(0, { tls: tlsWith("key"), epoch: 2 });
    await strict.until(() => isUp(strict, 2));
  });

  it("accepts no greeting without encryption when it is required", async () => {
    const { nodes } = await cluster(["a", "b"], { tls: required("key") });
    const [a] = all(nodes) as [Witness];
    for (const line of ["GET /peer HTTP/1.1", "GET /snapshot?id=1&after= HTTP/1.1"]) {
      const { response, socket } = await exchange(a.peers.port, head(hello(), line));
      expect(response).toMatch(/^HTTP\/1\.1 403 /);
      await closed(socket);
    }
    expect(a.pulls).toEqual([]);
  });
});

it("a connection that says nothing, or only begins a handshake, does not delay the end", async () => {
  const a = await open("a", [], { tls: tlsWith("key") });
  const sockets = ["", "\x16\x03\x01"].map((begin) => {
    const socket = connect(a.peers.port, "127.0.0.1");
    socket.on("error", () => socket.destroy());
    socket.write(begin, "latin1");
    return socket;
  });
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  await Promise.all([a.peers.close(), ...sockets.map(closed)]);
});

describe("the file of keys", () => {
  const hex = "0123456789abcdef".repeat(4);

  it("has one key a line, in hex or base64", () => {
    const keys = parsePeerKeys(`# first\r\n${hex}\n\n  ${Buffer.alloc(32, 7).toString("base64")}  \n`);
    expect(new Set(keys.map(({ identity }) => identity)).size).toBe(2);
  });

  it("is refused without a key, and with a short one, which is not shown", () => {
    expect(() => parsePeerKeys("# none\n")).toThrow("there is no key");
    expect(() => parsePeerKeys(`${hex}\nsecret`)).toThrow(/^line 2: a key has at least 32 random bytes(?!.*secret)/);
  });
});
