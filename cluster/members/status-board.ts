/**
 * The last status of each member, for `GET /cluster`. Members exchange theirs once a second.
 */
import type { Member, NodeId, Address } from "../../raft/types.ts";
import { systemTime, type Cancel, type Time } from "../environment.ts";
import type { Instances } from "../disk/instances.ts";
import type { Health } from "../health/health.ts";
import type { MemberStatus } from "../node.ts";
import type { Store } from "../storage.ts";
import type { Frame, NodeStatus, HealthStatus } from "../links.ts";
import type { OtherData } from "./other-data.ts";

/** The part of the status that comes from the node itself. */
export type OwnStatus = Omit<NodeStatus, keyof HealthStatus | "dbBytes" | "atMs">;

export interface StatusOptions {
  readonly self: Address;
  /** The members of the configuration in force. */
  readonly members: () => readonly Member[];
  readonly store: Pick<Store, "sizeBytes">;
  readonly health: Pick<Health, "status" | "onStatus" | "consistency">;
  readonly own: () => OwnStatus;
  readonly instances: Pick<Instances, "get">;
  readonly otherData: Pick<OtherData, "alarmOf" | "responds">;
  readonly send: (to: NodeId, frame: Frame) => void;
  /** Whether the link to the member is up. With this, a node that dies is noticed at once. */
  readonly isUp: (id: NodeId) => boolean;
  /** Wall clock, unix ms. */
  readonly clock: () => number;
  readonly onError: (error: unknown) => void;
  readonly time?: Time;
}

/** Shown for a member that has never sent its status. */
const silent: Omit<MemberStatus, keyof Member> = {
  instance: "",
  role: "follower",
  term: 0,
  leader: null,
  version: "",
  dbBytes: 0,
  atMs: 0,
  alarms: [],
  lastIndex: 0,
  commitIndex: 0,
  appliedIndex: 0,
  flushedIndex: 0,
  lagMs: 0,
  skewMs: 0,
  reachable: false,
};
const intervalMs = 1000;
/** How often the files of the store are counted. */
const measureMs = 30_000;
/** After so much silence a member is shown as unreachable, even if its link is up: its process may be stopped. */
const silentMs = 2500;

interface Heard {
  readonly status: NodeStatus;
  /** When the status arrived, by the monotonic clock. */
  readonly receivedMs: number;
  /** The member's clock minus this one when it was heard, including the transit time. */
  readonly skewMs: number;
}

export class StatusBoard {
  readonly #options: StatusOptions;
  readonly #heard = new Map<NodeId, Heard>();
  #dbBytes = 0;
  #measuredMs = -Infinity;
  #measuring = false;
  #closed = false;
  readonly #time: Time;
  readonly #cancel: Cancel;

  constructor(options: StatusOptions) {
    this.#options = options;
    this.#time = options.time ?? systemTime;
    this.#cancel = this.#time.every(intervalMs, () => this.#exchange());
  }

  onStatus(from: NodeId, status: NodeStatus): void {
    const skewMs = status.atMs - this.#options.clock();
    this.#heard.set(from, { status, receivedMs: this.#time.nowMs(), skewMs });
    this.#options.health.onStatus(from, status, status.atMs);
  }

  /** Size of the files of the store, as measured last. */
  get dbBytes(): number {
    return this.#dbBytes;
  }

  /** Largest difference between a peer's clock and this one, ms; transit time included. */
  skewMs(): number {
    return Math.max(0, ...[...this.#heard.values()].map(({ skewMs }) => Math.abs(skewMs)));
  }

  /** Computes the hash of this node's records, also under load. */
  async all(): Promise<MemberStatus[]> {
    const [stateHash] = await Promise.all([this.#options.health.consistency.hash(), this.#measure()]);
    const nowMs = this.#time.nowMs();
    const { self, members, instances, otherData } = this.#options;
    const all = this.#withSelf(members()).map((member): MemberStatus => {
      const { id, voter, peer } = member;
      if (id === self.id) return { ...this.#own(), stateHash, voter, peer, lagMs: 0, skewMs: 0, reachable: true };
      const alarm = otherData.alarmOf(member);
      if (alarm !== undefined) return { ...silent, ...member, alarms: [alarm], reachable: otherData.responds(id) };
      const heard = this.#heard.get(id);
      if (heard === undefined) return { ...silent, ...member, instance: instances.get(id) ?? "" };
      const lagMs = Math.round(nowMs - heard.receivedMs);
      return { ...heard.status, voter, peer, lagMs, skewMs: heard.skewMs, reachable: this.#isReachable(id, heard) };
    });
    return all.sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** The last status of each other member that is reachable. */
  others(): NodeStatus[] {
    const heard = [...this.#heard].filter(([id, one]) => this.#isReachable(id, one));
    return heard.map(([, { status }]) => status);
  }

  /** The commit index in the member's last status, if there is one. */
  commitIndexOf(id: NodeId): number | undefined {
    return this.#heard.get(id)?.status.commitIndex;
  }

  /** Whether `id` knows these instances of the other members. */
  knowsInstances(id: NodeId, instances: readonly (readonly [NodeId, string])[]): boolean {
    const told = new Map(this.#heard.get(id)?.status.instances);
    return instances.every(([other, instance]) => other === id || told.get(other) === instance);
  }

  close(): void {
    this.#closed = true;
    this.#cancel();
  }

  #isReachable(id: NodeId, { receivedMs }: Heard): boolean {
    return this.#options.isUp(id) && this.#time.nowMs() - receivedMs < silentMs;
  }

  /** A node that is not yet a member, or was removed, shows itself as well. */
  #withSelf(members: readonly Member[]): readonly Member[] {
    const { self } = this.#options;
    return members.some(({ id }) => id === self.id) ? members : [...members, { ...self, voter: false }];
  }

  /**
   * Sends the status when a link comes up, because the member should know this node's clock before it gets its vote.
   */
  tell(to: NodeId): void {
    this.#tell([to]);
  }

  /** Sends the status when the leader changes, or `GET /cluster` would show two leaders for a second. */
  tellAll(): void {
    const { self, members } = this.#options;
    this.#tell(members().flatMap(({ id }) => (id === self.id ? [] : [id])));
  }

  #tell(others: readonly NodeId[]): void {
    if (others.length === 0) return;
    const status = this.#own();
    for (const to of others) this.#options.send(to, { kind: "status", status });
  }

  #exchange(): void {
    const { members, onError } = this.#options;
    const ids = members().map(({ id }) => id);
    for (const id of this.#heard.keys()) if (!ids.includes(id)) this.#heard.delete(id);
    this.tellAll();
    const nowMs = this.#time.nowMs();
    if (this.#measuring || nowMs - this.#measuredMs < measureMs) return;
    this.#measuring = true;
    this.#measuredMs = nowMs;
    this.#measure()
      .catch((error: unknown) => {
        // The store may be closed while it is read.
        if (!this.#closed) onError(error);
      })
      .finally(() => (this.#measuring = false));
  }

  async #measure(): Promise<void> {
    this.#dbBytes = await this.#options.store.sizeBytes();
  }

  #own(): NodeStatus {
    const { own, health, clock } = this.#options;
    return { ...own(), ...health.status(), dbBytes: this.#dbBytes, atMs: clock() };
  }
}
