/**
 * The cluster version decides which records, commands and frames the members write, so that nodes of two releases can be
 * in one cluster (docs/upgrades.md). It is a setting in the log: it rises when every member knows the next version, and
 * never falls.
 *
 * 1: release 0.1.0.
 *
 * 2: a closed channel wakes many waiters in several entries (channels.ts). A poll has a limit in bytes, and nodes claim the states that
 * they call (poll.ts). Of several waiting cases on one channel a random one wins (select.ts). Callbacks are tried for a time instead of a
 * number of attempts (holder.ts), and the callback of a paused state can be corrected (put.ts, state.ts). A channel can get a buffer while
 * somebody waits there (channels.ts), a state has its own limit of attempts (holder.ts), channels go with the states that own them
 * (owner.ts), and a closed one has the time of closing (channels.ts). A state can have a journal (journal.ts), a callback the
 * name of the token that has set it, and a state can end as `failed` (put.ts). A paused state can be taken by hand (holder.ts).
 * States have a history, and leases, values and buffers name who used them (history.ts). States have labels and a priority (extras.ts).
 * Commands can share an entry (group.ts). Members tell each other of the pulses of workers (cluster/requests/pulses.ts).
 */
import type { Meta } from "./types.js";

/** That this program knows. */
export const newestVersion = 2;

export function versionOf(meta: Partial<Pick<Meta, "settings">> | undefined): number {
  return meta?.settings?.version ?? 1;
}
