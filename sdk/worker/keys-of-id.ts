/**
 * Gives a run the idempotency keys that follow from its ID, if its workflow asks for them.
 *
 * The second half of a seed is the source of all keys of a run and of its children (runs/format/random.ts). It is
 * stored before the first step begins, so repairs and all other workers use the same keys.
 */
import type { StateOut } from "../../protocol/responses.js";
import { readData } from "../../runs/format/format.js";
import { scheduleName } from "../../protocol/names.js";
import { keySeed } from "../../runs/format/random.js";
import type { StoredData } from "../../runs/format/run.js";
import { sha256 } from "../values/bytes.js";
import { write } from "../values/coding.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "./runtime.js";

const seedDigits = 32;
const restartText =
  'gets random idempotency keys, because its start has ifEnded: "restart" and may reuse its ID. For keys that survive a restore, give each run an ID of its own';

/** @returns the data with which the code runs */
export async function withKeysOfId(
  { ID }: StateOut,
  data: StoredData,
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<StoredData> {
  if (!hasUnusedKeys(data) || !runtime.registry.find(readData(data)).workflow.hasKeysOfId) return data;
  // Such a run may replace one with its ID, and the bank would drop a charge that has the keys of that run.
  if (data.mayRepeat && data.parent === undefined) {
    runtime.warn(`run ${ID} ${restartText}`, `${lease.subject.workflow} ${restartText}`);
    return data;
  }
  const namespace = lease.client.namespace;
  const globalId = namespace ? `${namespace}:${ID}` : ID;
  const keys = (await sha256(new TextEncoder().encode(globalId))).slice(0, seedDigits);
  if (keySeed(data.seed) === keys) return data;
  const keyed = { ...data, seed: data.seed.slice(0, seedDigits) + keys };
  await lease.store({ Data: await write(runtime.codingFor(lease), keyed) }, true);
  return keyed;
}

/**
 * Whether the keys of a run may still be replaced. A repair decides about the keys of its run, and a parent about those
 * of its children, because both must be able to give new ones. The runs of a schedule are an exception, because each
 * has an ID of its own.
 */
function hasUnusedKeys({ journal, ended, retries, retried, parent }: StoredData): boolean {
  const isUnbegun = journal?.length === 0 && (ended ?? retries ?? retried) === undefined;
  return isUnbegun && (parent === undefined || parent.startsWith(scheduleName));
}
