/**
 * The members that respond with the data of another cluster of the same name. A node cannot tell which of the two has
 * the right data, so a voter with other data stops all writes until a person has decided.
 *
 * Only the response at the address of a member counts. A node that merely calls this one cannot stop the cluster.
 */
import type { Member, NodeId } from "../../raft/types.ts";
import type { Identity } from "../disk/identity.ts";
import type { Instances } from "../disk/instances.ts";
import type { Refusals } from "../disk/refusals.ts";
import type { Time } from "../environment.ts";
import type { Alarm } from "../links.ts";

export interface OtherDataOptions {
  /** The members of the configuration in force. */
  readonly members: () => readonly Member[];
  readonly instances: Pick<Instances, "get">;
  readonly refusals: Refusals;
  readonly identity: Pick<Identity, "restored">;
  readonly isUp: (id: NodeId) => boolean;
  readonly time: Pick<Time, "nowMs" | "wallMs">;
}

/** A response counts for this long, which is more than the time between two attempts to open a link. */
export const responseMsMax = 4000;

export class OtherData {
  readonly #options: OtherDataOptions;
  /** The time of each member's first response on the wall clock, and of its last one on the monotonic clock. */
  readonly #responses = new Map<NodeId, { readonly sinceMs: number; readonly lastMs: number }>();

  constructor(options: OtherDataOptions) {
    this.#options = options;
    const remembered = { sinceMs: options.time.wallMs(), lastMs: -Infinity };
    for (const id of options.refusals.by("other data")) this.#responses.set(id, remembered);
  }

  onResponse(id: NodeId): void {
    const { members, refusals, time } = this.#options;
    const member = members().find((one) => one.id === id);
    if (member === undefined) return;
    if (this.#wasNeverMet(member)) refusals.note(id, "other data");
    this.#responses.set(id, { sinceMs: this.alarmOf(member)?.sinceMs ?? time.wallMs(), lastMs: time.nowMs() });
  }

  /** Whether the member runs, and still has other data. */
  responds(id: NodeId): boolean {
    const { isUp, time } = this.#options;
    return time.nowMs() - (this.#responses.get(id)?.lastMs ?? -Infinity) < responseMsMax && !isUp(id);
  }

  /** What `GET /cluster` shows for the member; undefined: it is not known to have other data. */
  alarmOf(member: Member): Alarm | undefined {
    const sinceMs = this.#responses.get(member.id)?.sinceMs;
    if (sinceMs === undefined || !(this.responds(member.id) || this.#wasNeverMet(member))) return undefined;
    return { kind: "state_mismatch", sinceMs, about: `${member.id} ${this.#causeOf(member)}` };
  }

  /** Why no write may be taken: one message for each voter with other data. */
  get conflicts(): readonly string[] {
    if (this.#responses.size === 0) return [];
    return this.#options.members().flatMap((member) => (member.voter && this.alarmOf(member)?.about) || []);
  }

  /**
   * This cluster was founded without the member, so it may be the empty one that replaced the member's cluster. That stays
   * so when the member stops. A member that was here before with another directory cannot have older data of this cluster.
   */
  #wasNeverMet({ id, voter }: Member): boolean {
    return voter && this.#options.instances.get(id) === undefined;
  }

  #causeOf({ voter }: Member): string {
    const other = "has the data of another cluster of the same name";
    if (!voter) return `${other}: a new node needs --join and an empty directory`;
    return this.#options.identity.restored ? `${other}: it was not restored from the same backup as this node` : other;
  }
}
