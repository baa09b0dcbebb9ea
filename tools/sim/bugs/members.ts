/**
 * Bugs in changes of members and in snapshots.
 */
import type { Bug } from "./bug.ts";

export const memberBugs: readonly Bug[] = [
  {
    name: "change-before-own-commit",
    file: "raft/membership.ts",
    find: 'if (core.log.commitIndex < core.termStart) return "not_ready";',
    replace: 'if (core.log.commitIndex < 0) return "not_ready";',
    why: "a new leader changes the members before anything of its own term is committed (Ongaro 2015)",
  },
  {
    name: "two-changes-at-once",
    file: "raft/membership.ts",
    find: 'return core.log.configurations.latest.index > core.log.commitIndex ? "pending" : undefined;',
    replace: 'return core.log.configurations.latest.index > core.log.lastIndex ? "pending" : undefined;',
    why: "a change begins while another is not committed",
  },
  {
    name: "removed-not-remembered",
    file: "raft/membership.ts",
    find: "removed: [...removed, change.id] };",
    replace: "removed };",
    why: "the id of a removed member can be used again",
  },
  {
    name: "log-cut-beyond-records",
    file: "cluster/snapshots/snapshots.ts",
    find: "{ flushedIndex: store.flushedIndex, isTight:",
    replace: "{ flushedIndex: store.appliedIndex, isTight:",
    why: "the log is compacted beyond the records on disk (Redis-Raft #43)",
  },
  {
    name: "last-block-left-out",
    file: "cluster/snapshots/archive.ts",
    find: 'if (records.length > 0) yield block("records", encodeRecords(records));',
    replace: 'if (records.length < 0) yield block("records", encodeRecords(records));',
    why: "snapshots lack their last records, so no member can install one",
  },
  {
    name: "emptied-disk-accepted",
    file: "cluster/disk/instances.ts",
    find: "if (known !== undefined) return known === instance;",
    replace: "if (known !== undefined) return true;",
    why: "other members accept a node whose data directory was emptied",
  },
  {
    name: "lost-records-not-requested",
    file: "cluster/snapshots/snapshots.ts",
    find: "wantedFrom: needsSnapshot ?",
    replace: "wantedFrom: needsSnapshot && log.lastIndex() < 0 ?",
    why: "a node that lost its records does not request a snapshot",
  },
];
