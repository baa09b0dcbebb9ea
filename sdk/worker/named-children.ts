/** Warns of a child that has not started with its input, because a run with its ID exists and has another one. */
import type { Commit, Run } from "../interpreter/for-worker.js";
import { accessOf, type Access } from "../client/access.js";
import { comparing, encodedRuns } from "../client/encoded-runs.js";
import { noEffectText } from "../client/starts.js";
import type { Spawn } from "../values/start.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "./runtime.js";

/** The most children of one commit that are read at a time. */
const readsMax = 16;

/** Call this when the service has stored `commit`. The run does not wait for the reads. */
export function warnOfOtherInputs({ origin }: Run, { effects }: Commit, lease: LeaseHandle, runtime: Runtime): void {
  const named = effects.flatMap((effect) => (effect.kind === "spawn" && effect.isNamed ? effect.spawn : []));
  const access = accessOf(lease.client);
  if (named.length === 0 || access === undefined) return;
  // A response with the next delivery does not say which children are new, so each of them may have existed.
  const created = new Set(lease.response.Spawned?.flatMap((one) => ("Code" in one ? [] : one.ID)));
  // The SDK's own runs have inputs that no user has chosen.
  const doubtful = named.filter(({ id }) => !created.has(id) && !id.startsWith("slct."));
  if (doubtful.length === 0) return;
  const check = {
    access: { ...access, codecs: runtime.codecs },
    readBytesMax: runtime.codingFor(lease).readBytesMax,
    haveExisted: lease.response.Spawned !== undefined,
    warn: (text: string) => runtime.warn(`run ${origin.id}: ${text}`),
  };
  // Nothing awaits this, so a `warn` that throws would end the worker.
  compareAll(doubtful, check).catch(() => undefined);
}

interface Check {
  readonly access: Access;
  readonly readBytesMax: number | undefined;
  readonly haveExisted: boolean;
  readonly warn: (text: string) => void;
}

async function compareAll(spawns: readonly Spawn[], { access, readBytesMax, haveExisted, warn }: Check): Promise<void> {
  const compare = async (spawn: Spawn) => {
    const verdict = await encodedRuns(access, comparing).conflictOf(spawn, readBytesMax);
    if (verdict === "input" || (verdict === undefined && haveExisted)) warn(noEffectText(spawn.id, verdict));
    return verdict;
  };
  for (let at = 0; at < spawns.length; at += readsMax) {
    const verdicts = await Promise.all(spawns.slice(at, at + readsMax).map(compare));
    // During an outage, further reads would only keep a stopped worker alive.
    if (verdicts.every((verdict) => verdict === undefined)) return;
  }
}
