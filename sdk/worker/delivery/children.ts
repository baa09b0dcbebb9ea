/**
 * A child with a key from the code may have existed before the call. If another run has started it, it belongs to that
 * run, and does not end with a scope or a map of this one.
 */
import { namedToCancel, step, type Run } from "../../interpreter/for-worker.js";
import { isRunData } from "../../../runs/format/format.js";
import { runOf } from "../../../runs/format/run.js";
import { decode } from "../../values/codecs/codec.js";
import { ignoring } from "../../values/errors.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "../runtime.js";

/** The most children that are read at the same time. */
const parallelMax = 16;

/** Call this before a commit, so that the commit cancels only the children of this run. */
export async function spareForeignChildren(run: Run, lease: LeaseHandle, runtime: Runtime): Promise<void> {
  const ids = namedToCancel(run);
  const foreign = await foreignChildren(run, ids, lease, runtime);
  for (const id of ids) step(run, { kind: "childSeen", id, isForeign: foreign.has(id) });
}

/** Those of these children that another run has started. */
export async function foreignChildren(
  { origin, code }: Run,
  children: readonly string[],
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<ReadonlySet<string>> {
  const ids = children.filter((id) => code.keyedChildren.has(id));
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
