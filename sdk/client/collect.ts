/**
 * Deletes the closed channels that ended runs leave behind.
 *
 * A result, a cancellation and a settled promise are each a closed channel. They belong to the run, and the service
 * deletes them some time after it. The channels of runs that ended before channels had owners stay until they are
 * collected.
 */
import { ignoring } from "../values/errors.js";
import type { Access } from "./access.js";
import { resultChannel } from "../../protocol/frozen/names.js";
import { ownerOf, prefixOf } from "../../protocol/names.js";
import { pageMax } from "../../protocol/paths.js";
import type * as web from "../values/web.js";

/** Options of `client.collect`. */
export interface CollectOptions {
  /** Aborts the call. */
  readonly signal?: web.AbortSignal;
  /** Called after every 1,000 channels, with the number of channels checked so far. */
  readonly onProgress?: (looked: number) => void;
}

export function collectCalls({ calls }: Access) {
  return {
    /**
     * Deletes the unused channels that deleted runs of the workflow `name` have left behind. It sends about two
     * requests for each run, one at a time.
     * @returns the number of deleted channels
     */
    async collect(name: string, { signal, onProgress }: CollectOptions = {}): Promise<number> {
      const options = signal === undefined ? {} : { signal };
      let owner = "";
      let isGone = false;
      let looked = 0;
      let deleted = 0;
      const channels = calls.channels({ prefix: prefixOf(name), limit: pageMax, ...options });
      for await (const { Chan, Senders, Receivers, Values, Owners } of channels) {
        looked += 1;
        if (looked % pageMax === 0) onProgress?.(looked);
        const id = ownerOf(Chan);
        if (id === undefined || Senders + Receivers + Values > 0) continue;
        // Channels are listed in the order of their names, so those of one run mostly follow each other.
        if (id !== owner) {
          owner = id;
          isGone = !(await calls.hasState(id, options));
        }
        if (!isGone) continue;
        // A parent may still ask for this result. A list also shows channels whose owners are gone, but a read does not.
        const mayBeOwned = Owners !== undefined && Chan === resultChannel(id);
        if (mayBeOwned && (await calls.getChannel(Chan, options).catch(ignoring("not_found")))) continue;
        // Somebody may have begun to wait at the channel, or have deleted it.
        await calls.deleteChannel(Chan, options).then(() => (deleted += 1), ignoring("busy", "not_found"));
      }
      return deleted;
    },
  };
}
