/** Nodes with real peer links, which record all frames and events. Each node of a cluster is behind a relay. */
import { Instances } from "../../../cluster/disk/instances.ts";
import type { PeerEvent } from "../../../cluster/peers/events.ts";
import { parsePeerKeys, PeerKeys } from "../../../cluster/peers/keys.ts";
import { openPeers, type OpenPeers, type PeersOptions } from "../../../cluster/peers/mesh.ts";
import type { PeerTls } from "../../../cluster/peers/tls.ts";
import { onCleanUp } from "../cleanup.ts";
import { Relay } from "./relay.ts";
import type { Address } from "../../../raft/types.ts";
import type { Frame } from "../../../cluster/links.ts";

/** Fast enough for a test, slow enough for a busy machine. */
export const timing = { pingMs: 100, handshakeMs: 2000, backoffMs: { first: 5, max: 20 } };

/** The default instance id of a node's data directory. */
export const instanceOf = (id: string) => `instance-${id}`;

/** The keys in the file of a node, the first for dialing. A key is given by a short name. */
export const keysOf = (...names: readonly string[]) =>
  parsePeerKeys(names.map((name) => name.repeat(64).slice(0, 64)).join("\n"));
export function tlsWith(...names: readonly string[]): PeerTls {
  const keys = new PeerKeys();
  keys.use(keysOf(...names));
  return { keys, isRequired: false };
}

export interface Witness {
  readonly peers: OpenPeers;
  readonly frames: { readonly from: string; readonly frame: Frame }[];
  readonly events: PeerEvent[];
  readonly links: string[];
  /** Nodes on whose port no process listens. */
  readonly stopped: string[];
  /** Nodes that have banned this one, with the reason. */
  readonly bans: string[];
  /** Streams that were requested, each as node and path. */
  readonly pulls: string[];
  /** Streams that this node offers, by path. */
  readonly streams: Map<string, () => AsyncIterable<Uint8Array>>;
  /** Waits until `holds`. It is checked again after each frame and each event. */
  until(holds: () => boolean): Promise<void>;
}

export async function open(
  id: string,
  members: readonly Address[],
  more: Partial<PeersOptions> = {},
): Promise<Witness> {
  const frames: Witness["frames"] = [];
  const events: PeerEvent[] = [];
  const links: string[] = [];
  const stopped: string[] = [];
  const bans: string[] = [];
  const pulls: string[] = [];
  const streams: Witness["streams"] = new Map();
  const waiting = new Set<() => void>();
  const look = () => [...waiting].forEach((check) => check());
  const peers = await openPeers({
    self: { id, peer: "127.0.0.1:0", api: "" },
    clusterId: "c",
    mark: () => ({ founders: "", seed: "" }),
    versions: () => ({ inForce: 5, newest: 5 }),
    instance: instanceOf(id),
    epoch: 1,
    instances: new Instances(),
    handler: {
      onFrame: (from, frame) => {
        frames.push({ from, frame });
        look();
      },
      onLink: (to) => links.push(to),
      onTooOld: () => undefined,
      onStopped: (node) => {
        stopped.push(node);
        look();
      },
      onBanned: (by, ban) => {
        bans.push(`${by} ${ban}`);
        look();
      },
      onPull: (by, path) => {
        pulls.push(`${by} ${path}`);
        look();
        return streams.get(path)?.();
      },
    },
    onEvent: (event) => {
      events.push(event);
      look();
    },
    timing,
    ...more,
  });
  onCleanUp(() => peers.close());
  peers.setMembers(members, []);
  const until = (holds: () => boolean) =>
    new Promise<void>((resolve) => {
      const check = () => {
        if (!holds()) return;
        waiting.delete(check);
        resolve();
      };
      waiting.add(check);
      check();
    });
  return { peers, frames, events, links, stopped, bans, pulls, streams, until };
}

export async function cluster(ids: readonly string[], more: Partial<PeersOptions> = {}) {
  const relays = await Promise.all(ids.map(() => Relay.open()));
  onCleanUp(() => Promise.all(relays.map((relay) => relay.close())));
  const members = ids.map((id, n) => ({ id, peer: relays[n]?.address ?? "", api: "" }));
  const nodes: Witness[] = [];
  for (const [n, id] of ids.entries()) {
    const node = await open(id, members, more);
    relays[n]?.aim(node.peers.port);
    nodes.push(node);
  }
  await Promise.all(nodes.map((node) => node.until(() => isUp(node, 2 * (ids.length - 1)))));
  return { nodes, relays, members };
}

export const isUp = ({ peers }: Witness, links: number) => peers.links.filter(({ up }) => up).length === links;
export const all = <T>(list: readonly (T | undefined)[]): T[] => list.map((one) => one as T);

export const heartbeat = (from: string, to: string, context = 0): Frame => ({
  kind: "raft",
  message: { type: "Heartbeat", from, to, term: 1, leaderCommit: 0, context },
});
export const forward = (origin: string, seq: number, data: Uint8Array = Buffer.from("x")): Frame => ({
  kind: "forward",
  origin,
  epoch: 1,
  term: 1,
  proposals: [{ seq, data }],
});
export const entries = (from: string, to: string, data: Uint8Array): Frame => ({
  kind: "raft",
  message: {
    ...{ type: "AppendEntries", from, to, term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 },
    entries: [{ index: 1, term: 1, data }],
  },
});
export const seqs = (node: Witness) =>
  node.frames.flatMap(({ frame }) => (frame.kind === "forward" ? frame.proposals.map(({ seq }) => seq) : []));
export const contexts = (node: Witness) =>
  node.frames.flatMap(({ frame }) =>
    frame.kind === "raft" && frame.message.type === "Heartbeat" ? [frame.message.context] : [],
  );
export const numbers = (count: number) => Array.from({ length: count }, (_, n) => n);
