/**
 * A child with an ID from the code may exist already. If it was started with another input, the code gets the error `exists`,
 * because it would otherwise take the result for that input as its own.
 */
import { conflictText } from "../../../runs/format/values/input-hash.js";
import { accessOf } from "../../client/runs/access.js";
import { encodedRuns } from "../../client/runs/encoded.js";
import { namedStarts, type Commit, type Refusal } from "../../interpreter/for-worker.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "../runtime.js";

/** The most children of one commit that are read at a time. */
const readsMax = 16;

/** Call this when the service has refused `commit`, because one of the states that it starts exists. */
export async function compareInputs({ effects }: Commit, lease: LeaseHandle, runtime: Runtime): Promise<Refusal> {
  const access = accessOf(lease.client);
  const runs = access && encodedRuns({ ...access, codecs: runtime.codecs }, { signal: lease.signal });
  const { readBytesMax } = runtime.codingFor(lease);
  const starts = namedStarts(effects);
  for (let at = 0; runs && at < starts.length; at += readsMax) {
    const compared = starts.slice(at, at + readsMax).map(async (effect) => {
      const message = conflictText(effect.spawn.id, await runs.conflictOf(effect.spawn, { readBytesMax }));
      return message === undefined ? [] : [{ effect, error: { message, code: "exists" } }];
    });
    const conflicts = (await Promise.all(compared)).flat();
    if (conflicts.length > 0) return { kind: "started", conflicts };
  }
  return { kind: "started", conflicts: [] };
}
