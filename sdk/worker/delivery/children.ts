/** Reads the children whose IDs the code has chosen, because such a child may have existed before the call. */
import { isRunData } from "../../../runs/format/format.ts";
import { runOf } from "../../../runs/format/run.ts";
import { conflictText } from "../../../runs/format/values/input-hash.ts";
import { accessOf } from "../../client/runs/access.ts";
import { encodedRuns } from "../../client/runs/encoded.ts";
import { namedStarts, namedToCancel, step, type Commit, type Refusal, type Run } from "../../interpreter/for-worker.ts";
import { decode } from "../../values/codecs/codec.ts";
import { ignoring } from "../../values/errors.ts";
import type { Runtime } from "../runtime.ts";
import type { LeaseHandle } from "./lease-handle.ts";

/** The most children that are read at the same time. */
const parallelMax = 16;

/**
 * A child that another run has started belongs to that run, and does not end with a scope or a map of this one.
 * Call this before a commit, so that the commit cancels only the children of this run.
 */
export async function spareForeignChildren(run: Run, lease: LeaseHandle, runtime: Runtime): Promise<void> {
  const ids = namedToCancel(run);
  const foreign = await foreignChildren(run, ids, lease, runtime);
  for (const id of ids) step(run, { kind: "childSeen", id, isForeign: foreign.has(id) });
}

/** Those of these children that another run has started. */
export async function foreignChildren(
  { origin, children: known }: Run,
  children: readonly string[],
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<ReadonlySet<string>> {
  const ids = children.filter((id) => known?.keyed.has(id));
  const foreign = new Set<string>();
  for (let at = 0; at < ids.length; at += parallelMax) {
    const checks = ids.slice(at, at + parallelMax).map(async (id) => {
      const parent = (await parentOf(id, lease, runtime)) ?? origin.id;
      if (parent !== origin.id) foreign.add(id);
    });
    await Promise.all(checks);
  }
  return foreign;
}

/** The ID of the run that has started `id`. Undefined if there is none, or if this worker cannot read it. */
async function parentOf(id: string, { client, signal }: LeaseHandle, { codecs }: Runtime): Promise<string | undefined> {
  const state = await client.getState(id, { journal: false, signal }).catch(ignoring("not_found", "forbidden"));
  const data: unknown = state && (await decode(codecs, state.Data).catch(() => undefined));
  return isRunData(data) ? runOf(data)?.parent : undefined;
}

/**
 * A child with an ID from the code may exist already. If it was started with another input, the code gets the error `exists`,
 * because it would otherwise take the result for that input as its own.
 *
 * Call this when the service has refused `commit`, because one of the states that it starts exists.
 */
export async function compareInputs({ effects }: Commit, lease: LeaseHandle, runtime: Runtime): Promise<Refusal> {
  const access = accessOf(lease.client);
  const runs = access && encodedRuns({ ...access, codecs: runtime.codecs }, { signal: lease.signal });
  const { readBytesMax } = runtime.codingFor(lease);
  const starts = namedStarts(effects);
  for (let at = 0; runs && at < starts.length; at += parallelMax) {
    const compared = starts.slice(at, at + parallelMax).map(async (effect) => {
      const message = conflictText(effect.spawn.id, await runs.conflictOf(effect.spawn, { readBytesMax }));
      return message === undefined ? [] : [{ effect, error: { message, code: "exists" } }];
    });
    const conflicts = (await Promise.all(compared)).flat();
    if (conflicts.length > 0) return { kind: "started", conflicts };
  }
  return { kind: "started", conflicts: [] };
}
