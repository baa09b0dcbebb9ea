/** Warns of a child that has not started with its input, because a run with its ID exists and has another one. */
import type { Commit, Run } from "../interpreter/for-worker.js";
import { hasOtherInput } from "../client/other-input.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "./runtime.js";

/** The most children of one commit that are read. */
const readsMax = 16;

/** Call this when the service has stored `commit`. The run does not wait for the reads. */
export function warnOfOtherInputs({ origin }: Run, { effects }: Commit, lease: LeaseHandle, runtime: Runtime): void {
  const { client, spawned } = lease;
  if (client === undefined || origin.id.startsWith("slct.")) return;
  const named = effects.flatMap((effect) => (effect.kind === "spawn" && effect.isNamed ? effect.spawn : []));
  if (named.length === 0) return;
  // A response with the next delivery does not say which children are new, so each of them may have existed.
  const created = new Set(spawned?.flatMap((one) => ("Code" in one ? [] : one.ID)));
  for (const spawn of named.filter(({ id }) => !created.has(id)).slice(0, readsMax)) {
    const text = `run ${origin.id}: ${spawn.id} exists with another input, so this start has no effect. Give each input an ID of its own`;
    const key = `${origin.workflow.name} ${spawn.data.process} has another input`;
    // Nothing awaits this, so a `warn` that throws would end the worker.
    hasOtherInput(spawn, client, runtime.codecs)
      .then((isOther) => isOther && runtime.warn(text, key))
      .catch(() => undefined);
  }
}
