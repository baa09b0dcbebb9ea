/**
 * Damage to disks, only while a quorum of disks remains undamaged. Without such a quorum no system could recover.
 */
import type { SimConfig } from "../config.ts";
import type { Disk } from "../cluster/disk.ts";
import type { SimNode } from "../cluster/node.ts";

/**
 * Damages a record of the log.
 *
 * @returns false if the damage is not allowed now, like the functions below
 */
export function rot({ disk }: SimNode, nodes: readonly SimNode[]): boolean {
  const first = disk.log.firstIndex();
  const last = disk.log.lastIndex();
  if (last < first || !canSpare(disk, nodes)) return false;
  disk.rottenIndex = first + Math.floor((last - first) / 2);
  return true;
}

/** Ends the process as if it had found its records damaged. The next one starts without records. */
export function spoil(node: SimNode, nodes: readonly SimNode[]): boolean {
  const { disk } = node;
  if (disk.mark.index === 0 || !canSpare(disk, nodes)) return false;
  node.crash({ write: "lost", polite: true });
  disk.loseRecords();
  return true;
}

/**
 * Empties the data directory.
 *
 * A majority of the first members must keep their disks, or the emptied ones could found a second cluster. All other
 * nodes must have met this node before, or they could not recognise that its directory is a new one.
 */
export function wipe(
  node: SimNode,
  { nodes, config }: { readonly nodes: readonly SimNode[]; readonly config: SimConfig },
): boolean {
  const { id, disk, instance } = node;
  const first = nodes.slice(0, config.nodes);
  const tooMany = first.filter((one) => one.disk.isWiped).length >= Math.floor((first.length - 1) / 2);
  const others = nodes.filter((one) => one !== node && one.disk.epoch > 0 && !one.disk.isRemoved);
  const isKnown = others.every((one) => one.disk.instances.get(id) === instance);
  if (disk.log.lastIndex() === 0 || tooMany || !isKnown || !canSpare(disk, nodes)) return false;
  node.crash({ write: "lost", polite: false });
  disk.wipe();
  return true;
}

function canSpare(disk: Disk, nodes: readonly SimNode[]): boolean {
  const isBad = (one: Disk): boolean => one.isRotten || one.isWiped || one.lacksRecords;
  const bad = nodes.filter((one) => isBad(one.disk)).length;
  return !isBad(disk) && !disk.isRemoved && bad < Math.floor((nodes.length - 1) / 2);
}
