/**
 * The store for large values as the API sees it: the one that the settings name at the time of each call.
 */
import { SlctError } from "../../protocol/errors.ts";
import type { ValueStore } from "../node.ts";
import type { Owner } from "../values/names.ts";
import type { Sweeper } from "../values/sweeper.ts";
import { openValueStore } from "../values/value-store.ts";
import type { ClusterSettings } from "./settings.ts";

/** What a call needs of the replica that runs now. */
export interface ValuesParts {
  readonly settings: ClusterSettings;
  readonly sweeper: () => Promise<Sweeper | undefined>;
  readonly owner: () => Owner;
  readonly nowMs: () => number;
  /** Resolves when this node has applied all that was committed before the call. */
  readonly fresh: () => Promise<void>;
}

/** @param partsNow throws SlctError `no_leader` while no replica serves */
export function valuesOfSettings(partsNow: () => ValuesParts): Required<ValueStore> {
  const targetNow = () => {
    const { stores } = partsNow().settings;
    if (stores === undefined) throw notReady();
    return stores.values;
  };
  return {
    isOff: () => targetNow() === undefined,
    async put(namespace, upload, signal) {
      const parts = partsNow();
      const { agreement } = parts.settings;
      await agreement.checkValues();
      const target = targetNow();
      if (target === undefined) throw notReady();
      const key = await openValueStore({ ...target, ...parts }).put(namespace, upload, signal);
      // The leader copies from a store that was replaced only once, so a later value would be stranded there.
      await parts.fresh();
      if (targetNow()?.stores[0] === target.stores[0]) return key;
      throw new SlctError("no_store", "The store was changed during the upload. Send the value again.", {
        reason: "changed",
      });
    },
    async get(key, signal) {
      const parts = partsNow();
      const find = async (target = targetNow()) => target && openValueStore({ ...target, ...parts }).get(key, signal);
      const first = targetNow();
      const found = await find(first);
      if (found !== undefined) return found;
      // Another node may have a newer store, or another disk at its URL.
      await parts.fresh();
      await parts.settings.agreement.checkValues();
      return targetNow() === first ? undefined : find();
    },
    async sweep(isDryRun) {
      const sweeper = await partsNow().sweeper();
      if (sweeper === undefined) throw notReady();
      return sweeper.sweep(isDryRun);
    },
  };
}

function notReady(): SlctError {
  return new SlctError("no_leader", "This node is not ready. Try another node.");
}
