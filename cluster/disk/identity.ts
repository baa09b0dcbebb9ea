/**
 * The identity of a data directory: its node and cluster, the first members, and the number of starts.
 *
 * A node refuses the directory of another node or cluster. The epoch distinguishes the requests of this run in the log
 * from those of earlier runs. The instance distinguishes this directory from another one with the same node id.
 */
import { randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { readIfThere, replaceFile } from "./directory.ts";
import type { Address, Index } from "../../raft/types.ts";

export const identityName = "identity.json";

export interface Identity {
  readonly clusterId: string;
  readonly nodeId: string;
  /** Random, chosen when the directory was created. */
  readonly instance: string;
  /** The number of starts, from 1. */
  readonly epoch: number;
  /** The voters that the cluster was founded with, fixed at the first start. Empty in a node that joined later. */
  readonly members: readonly Address[];
  /**
   * The directory was made from this backup, and its log ended at `index` then. Some restored directories lack this
   * field.
   */
  readonly restored?: { readonly backup: string; readonly index: Index };
  /** Hash of the cluster's seed, once this node has applied it. After a crash the records may lack it. */
  readonly seed?: string;
}

/** A file that is in the directory while a restore fills it. */
export const unfinishedName = "restore-unfinished";

/** @throws Error if a restore into `dir` was killed */
export function checkFinished(dir: string): void {
  if (readIfThere(join(dir, unfinishedName)) === undefined) return;
  throw new Error(`a restore into ${dir} has not finished. Repeat the restore`);
}

/** The identity of `dir`, whichever node it belongs to; undefined if it is new. @throws Error when it is damaged */
export function readIdentity(dir: string): Identity | undefined {
  return read(fileOf(dir));
}

/**
 * The identity of `dir`; undefined if it is new.
 * @throws Error when it belongs to another node or cluster, or its identity file is damaged
 */
export function findIdentity(dir: string, clusterId: string, nodeId: string): Identity | undefined {
  const found = readIdentity(dir);
  if (found !== undefined && (found.clusterId !== clusterId || found.nodeId !== nodeId)) {
    throw new Error(
      `${dir} belongs to node ${found.nodeId} of cluster ${found.clusterId}, not to node ${nodeId} of cluster ${clusterId}: ` +
        `start the node with its own --data-dir`,
    );
  }
  return found;
}

/**
 * Counts one more start of the node in `dir`, which is created with mode 0700 if it is new.
 * @param members the founding members; ignored, like `restored`, unless the directory is new
 * @throws Error as {@link findIdentity}
 */
export function openIdentity(
  dir: string,
  clusterId: string,
  nodeId: string,
  members: readonly Address[],
  restored?: Identity["restored"],
): Identity {
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const found = findIdentity(dir, clusterId, nodeId);
  const before = found ?? {
    clusterId,
    nodeId,
    instance: randomUUID(),
    epoch: 0,
    members,
    ...(restored && { restored }),
  };
  const identity = { ...before, epoch: before.epoch + 1 };
  replaceFile(fileOf(dir), JSON.stringify(identity));
  return identity;
}

/** Corrects the addresses of the founding members, durably. */
export function correctAddresses(dir: string, identity: Identity, addresses: readonly Address[]): Identity {
  const members = identity.members.map((member) => addresses.find(({ id }) => id === member.id) ?? member);
  if (JSON.stringify(members) === JSON.stringify(identity.members)) return identity;
  const corrected = { ...identity, members };
  replaceFile(fileOf(dir), JSON.stringify(corrected));
  return corrected;
}

/** Stores {@link Identity.seed}, durably. */
export function keepSeed(dir: string, identity: Identity, seed: string): void {
  replaceFile(fileOf(dir), JSON.stringify({ ...identity, seed }));
}

function fileOf(dir: string): string {
  return join(dir, identityName);
}

function read(file: string): Identity | undefined {
  const text = readIfThere(file);
  if (text === undefined) return undefined;
  try {
    const found = JSON.parse(text) as Partial<Identity>;
    const { clusterId, nodeId, instance, epoch, members } = found;
    const hasNames = [clusterId, nodeId, instance].every((name) => typeof name === "string");
    if (hasNames && Number.isSafeInteger(epoch) && members?.every(isMember)) return found as Identity;
  } catch {
    // Reported below. A damaged file must not pass for a missing one: the directory would look new.
  }
  throw new Error(
    `${file} is damaged: restore it, or remove the node from the cluster and let it join under a new id with an empty directory`,
  );
}

function isMember(member: Partial<Address>): boolean {
  return [member.id, member.peer, member.api].every((part) => typeof part === "string");
}
