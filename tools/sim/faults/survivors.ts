/**
 * Chooses the nodes that run after the faults: enough for a quorum of each configuration that may become the committed
 * one, and in half of the runs no more than that.
 */
import { decodeConfiguration, votersOf } from "../../../raft/configuration.ts";
import type { Configuration, NodeId } from "../../../raft/types.ts";
import type { SimNode } from "../cluster/node.ts";
import type { Random } from "../../random.ts";
import type { Reference } from "../checks/reference.ts";

export interface Survivors {
  readonly nodes: readonly SimNode[];
  readonly reference: Reference;
}

/** @returns an empty list if too few disks are undamaged */
export function drawCore({ nodes, reference }: Survivors, random: Random): readonly SimNode[] {
  const possible = configurations(nodes, reference).flatMap(withPromotions);
  const members = new Set(possible.flatMap((one) => one.members.map(({ id }) => id)));
  const sound = nodes.filter(({ id, disk }) => members.has(id) && !disk.isRotten && !disk.isRemoved && !disk.isWiped);
  const order = sound.map((node) => ({ node, at: random.next() })).sort((a, b) => a.at - b.at);
  const isSmall = random.chance(0.5);
  let core = order.map(({ node }) => node);
  // Nodes without records may be among them, but do not count: they get their records from the others.
  const suffices = (some: readonly SimNode[]): boolean => {
    const whole = some.filter(({ disk }) => !disk.lacksRecords);
    return possible.every((one) => isQuorum(whole, one));
  };
  if (!suffices(core)) return [];
  if (!isSmall) return core;
  for (const { node } of order) {
    const fewer = core.filter((one) => one !== node);
    if (suffices(fewer)) core = fewer;
  }
  return core;
}

/** The committed configuration, and later ones that may still be committed. */
function configurations(nodes: readonly SimNode[], reference: Reference): readonly Configuration[] {
  const found = [reference.configuration];
  for (const { disk, raft } of nodes) {
    const first = Math.max(reference.index + 1, disk.log.firstIndex());
    for (const { kind, data } of disk.log.entries(first, Infinity, Infinity)) {
      const one = kind === undefined ? undefined : decodeConfiguration(data);
      if (one !== undefined) found.push(one);
    }
    // The latest configuration of a leader may not be on its disk yet.
    if (raft?.role === "leader" && raft.status().lastIndex > reference.index) found.push(raft.configuration);
  }
  return found;
}

/** Adds the configurations with promoted learners: a leader may promote a learner that has just stopped. */
function withPromotions(configuration: Configuration): readonly Configuration[] {
  const learner = configuration.members.find(({ voter }) => !voter);
  if (learner === undefined) return [configuration];
  const others = configuration.members.filter((one) => one !== learner);
  // A learner does not count for a quorum, so the other variant is without it.
  return [others, [...others, { ...learner, voter: true }]].flatMap((members) =>
    withPromotions({ ...configuration, members }),
  );
}

function isQuorum(nodes: readonly SimNode[], configuration: Configuration): boolean {
  const voters: readonly NodeId[] = votersOf(configuration);
  return 2 * nodes.filter(({ id }) => voters.includes(id)).length > voters.length;
}
