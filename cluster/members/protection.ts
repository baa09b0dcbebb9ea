/**
 * The options that protect data. The leader stores them in the records, so they reach members that join, backups and
 * restored clusters. An absent option therefore never shortens a time, and a node can name a store that it lacks.
 */
import { keys } from "../../select/keys.js";
import type { Meta, Settings } from "../../select/types.js";
import type { Protection } from "../config.js";
import type { Store } from "../storage.js";

/** The engine knows nothing of these, so a leader passes on those that it was not given. */
const passedOn = ["backupKeepMs", "valuesKeepMs", "backupTo", "backupKeyFile", "valuesTo", "restoredFrom"] as const;

export function storedSettings(store: Pick<Store, "get">): Partial<Settings> {
  return (store.get(keys.meta) as Meta | undefined)?.settings ?? {};
}

/**
 * The settings that a leader wants. @param own the node's settings, with defaults for the options that were not given
 */
export function withProtection(own: Settings, given: Protection | undefined, stored: Partial<Settings>): Settings {
  if (given === undefined) return own;
  const kept = passedOn.filter((name) => stored[name] !== undefined).map((name) => [name, stored[name]] as const);
  return {
    ...own,
    ...Object.fromEntries(kept),
    retentionMs: Math.max(own.retentionMs, stored.retentionMs ?? 0),
    requestMemoryMs: Math.max(own.requestMemoryMs, stored.requestMemoryMs ?? 0),
    ...given,
  };
}

/** The target of a backup or of large values, whose `keepMs` follows the records unless its option was given. */
export function withStoredKeep<T extends { readonly keepMs: number }>(
  target: T,
  name: "backupKeepMs" | "valuesKeepMs",
  { given, store }: { readonly given: Protection | undefined; readonly store: Pick<Store, "get"> },
): T {
  return {
    ...target,
    get keepMs() {
      return given?.[name] ?? Math.max(target.keepMs, storedSettings(store)[name] ?? 0);
    },
  };
}

/** The stores that the cluster had, and whose options this node lacks, as texts for its operator. */
export function absentStores(given: Protection, stored: Partial<Settings>): string[] {
  const stores = [
    { name: "backupTo", flag: "--backup-to", effect: "makes no backup" },
    { name: "valuesTo", flag: "--values-to", effect: "cannot read large values" },
  ] as const;
  return stores
    .filter(({ name }) => given[name] === undefined && Boolean(stored[name]))
    .map(
      ({ name, flag, effect }) =>
        `this node ${effect}: it lacks the option ${flag} (${name}), which the cluster had as ${stored[name]}. ` +
        `Give it that option, or an empty one if this is meant`,
    );
}

/**
 * A warning if this node has another store for large values than the records name. The URLs alone do not tell whether the
 * values were copied, so the node is not refused.
 */
export function changedStores({ valuesTo }: Protection, stored: Partial<Settings>): string[] {
  if (!valuesTo || !stored.valuesTo || valuesTo === stored.valuesTo) return [];
  return [
    `this node looks for large values in ${valuesTo}, but the cluster has stored them in ${stored.valuesTo}. ` +
      `Runs that need a value of the other store cannot continue. ` +
      `Give all nodes the same --values-to (valuesTo), and copy all objects to it if you have changed it`,
  ];
}
