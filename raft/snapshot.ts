/**
 * Snapshots, as far as the core is concerned: which follower needs one, and what to do with one that has arrived.
 *
 * The hosts transfer the bytes. A snapshot holds only committed entries, so a complete one is accepted whoever leads by
 * then. Source: dissertation chapter 5.
 */

import { invariant } from "../protocol/frozen/invariant.ts";
import { isSound, votersOf } from "./configuration.ts";
import type { Core } from "./core.ts";
import { becomeProbe } from "./progress.ts";
import { acknowledge } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import type { InstallSnapshot, NodeId } from "./types.ts";

/** See `Raft.snapshotFailed`. */
export function snapshotFailed(core: Core, id: NodeId): void {
  const progress = core.progress.get(id);
  // The follower's log may reach the cut by now. It is asked with its next answer to a heartbeat.
  if (progress?.mode === "snapshot") becomeProbe(progress, core.log.firstIndex());
}

/** @throws InvariantError when the snapshot contradicts what is committed here */
export function onInstallSnapshot(core: Core, message: InstallSnapshot): void {
  const { from, term, lastIndex, lastTerm, configuration } = message;
  if (!isAddressed(core, message)) {
    core.protocolErrors += 1;
    return;
  }
  const { log } = core;
  const known = log.term(lastIndex);
  invariant(lastTerm <= term, `a snapshot of term ${lastTerm} from a leader of term ${term}`);
  invariant(
    lastIndex > log.commitIndex || known === undefined || known === lastTerm,
    `a snapshot of index ${lastIndex} and term ${lastTerm} contradicts the committed entry of term ${known}`,
  );
  if (term > core.term) becomeFollower(core, term, from);
  // A leader has all committed entries.
  if (core.role === "leader") return;
  if (core.options.needsSnapshot === true) {
    // The log must continue where the snapshot ends.
    if (lastIndex < log.firstIndex() - 1) return;
  } else if (lastIndex <= log.commitIndex || known === lastTerm) {
    log.commitTo(lastIndex);
    if (core.leader !== null) acknowledge(core, { to: core.leader, prevLogIndex: lastIndex, matchIndex: lastIndex });
    return;
  }
  becomeFollower(core, core.term, null);
  core.installing = true;
  core.outbox.install = { index: lastIndex, term: lastTerm, configuration };
}

/**
 * Whether the snapshot is meant for this node, and valid. One that lists this node as removed is not. One that does not
 * list it at all was taken before its addition, which follows in the log.
 */
function isAddressed({ id }: Core, { to, lastIndex, lastTerm, term, configuration }: InstallSnapshot): boolean {
  if (to !== id || configuration.removed.includes(id)) return false;
  if (![lastIndex, lastTerm, term].every((one) => Number.isSafeInteger(one) && one > 0)) return false;
  return isSound(configuration) && votersOf(configuration).length > 0;
}
