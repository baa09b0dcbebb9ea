/**
 * Checks membership changes: one voter at a time, one change at a time, and none before the leader has committed an entry
 * of its own term (section 4.1 of Ongaro's dissertation; the last rule is his correction of 2015).
 */
import { decodeConfiguration, votersOf } from "../../../raft/configuration.ts";
import type { Raft } from "../../../raft/raft.ts";
import type { Configuration, Entry, Index, NodeId } from "../../../raft/types.ts";
import { equal } from "./equal.ts";
import { check } from "./violation.ts";
import type { Watched } from "./watched.ts";

interface Standing {
  readonly index: Index;
  readonly configuration: Configuration;
}

export class MemberChecks {
  /** For each node the configuration of its applied records, and those of the later entries in its log. */
  readonly #standing = new Map<NodeId, Standing[]>();
  /** The configuration with which each node began. It is neither in its log nor in its records. */
  readonly #first = new Map<NodeId, Configuration>();

  started({ id, disk }: Watched, raft: Raft): void {
    const { log, mark } = disk;
    const above = log.entries(Math.max(mark.index + 1, log.firstIndex()), Infinity, Infinity);
    const inLog = above.flatMap(standingOf);
    if (!this.#first.has(id)) this.#first.set(id, raft.configuration);
    const first = disk.configuration ?? (inLog.length === 0 ? raft.configuration : this.#first.get(id));
    const standing = [...(first === undefined ? [] : [{ index: mark.index, configuration: first }]), ...inLog];
    this.#standing.set(id, standing);
    checkInForce(id, raft, standing);
  }

  /**
   * @param now `committed`: the last index that is committed on any node. `isOwnTerm`: the last entry that this node
   * knows to be committed is of its current term.
   */
  appending(
    { id, raft }: Watched,
    entries: readonly Entry[],
    { committed, isOwnTerm }: { readonly committed: Index; readonly isOwnTerm: boolean },
  ): void {
    const standing = this.#standing.get(id);
    const first = entries[0]?.index;
    if (raft === undefined || standing === undefined || first === undefined) return;
    const before = standing.length;
    while (standing.length > 1 && (standing.at(-1)?.index ?? 0) >= first) standing.pop();
    let isChanged = standing.length < before;
    for (const entry of entries) {
      const [next] = standingOf(entry);
      if (next === undefined) continue;
      const last = standing.at(-1);
      if (last !== undefined && raft.role === "leader" && entry.term === raft.term) {
        check(last.index <= committed, "one change at a time", `${id} adds ${next.index} to ${last.index}`);
        check(isOwnTerm, "own-term change", `${id} changes the members in ${raft.term} too early`);
        checkChange(id, last.configuration, next.configuration);
      }
      standing.push(next);
      isChanged = true;
    }
    if (isChanged) checkInForce(id, raft, standing);
  }

  /** Only voters campaign, and nodes whose removal may still be undone. */
  campaigns({ id }: Watched): void {
    const recent = this.#standing.get(id)?.slice(-2) ?? [];
    const votes = recent.some(({ configuration }) => votersOf(configuration).includes(id));
    check(votes || recent.length === 0, "only voters campaign", `${id} is none`);
  }

  /** A leader steps down when its removal is committed. */
  leads({ id }: Watched, raft: Raft): void {
    const mayLead = raft.status().changing || votersOf(raft.configuration).includes(id);
    check(mayLead, "a leader is a voter", `${id} goes on after its removal`);
  }
}

function standingOf({ kind, index, data }: Entry): Standing[] {
  const configuration = kind === undefined ? undefined : decodeConfiguration(data);
  return configuration === undefined ? [] : [{ index, configuration }];
}

/** The last configuration of the log is in force, or that of the records if the log has none. */
function checkInForce(id: NodeId, { configuration }: Raft, standing: readonly Standing[]): void {
  const last = standing.at(-1);
  const isLast = last === undefined || equal(configuration, last.configuration);
  check(isLast, "configuration in force", `${id} has ${votersOf(configuration).join()}`);
}

function checkChange(id: NodeId, before: Configuration, after: Configuration): void {
  const old = votersOf(before);
  const now = votersOf(after);
  const differing = [...old.filter((one) => !now.includes(one)), ...now.filter((one) => !old.includes(one))];
  check(differing.length <= 1, "one voter at a time", `${id} changes ${differing.join()}`);
  const gone = before.members.map((one) => one.id).filter((one) => !after.members.some((member) => member.id === one));
  const isKept = equal(after.removed, [...before.removed, ...gone]);
  check(isKept, "removed for good", `${id} removes ${gone.join()}, and remembers ${after.removed.join()}`);
}
