/**
 * The idempotency keys of the work that a message causes. The position of a message differs if a restore has lost
 * messages. So the keys of an object follow from its message alone, and those of a loop also from its signals.
 */
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { idempotencyKey } from "../../../runs/format/attempts.ts";
import type { Work } from "../../../runs/format/repairs/key-owners.ts";
import { afterMessages, keySeed, signalId } from "../../../runs/format/random.ts";
import type { RunningData } from "../../../runs/format/run.ts";
import { followsMessages, messagesBefore } from "../../interpreter/for-code.ts";
import type { Instance } from "../replay/instance.ts";

/** The values from which the idempotency keys of an operation follow. */
export interface KeySource {
  readonly data: Pick<RunningData, "seed" | "retried" | "keyOwners">;
  readonly op: string;
}

interface Message {
  readonly id: string;
  readonly keys: string | undefined;
  /** The object has `idempotencyKeys: "id"`, which decides for an iteration that is stored without `messages`. */
  readonly hasKeysOfId: boolean;
}

/** Derives the keys from this message, for the rest of this iteration of the object's loop. */
export function takeKeysOfMessage(instance: Instance, { id, keys = id, hasKeysOfId }: Message): void {
  const follows = followsMessages(instance.run);
  if (!follows && !hasKeysOfId) return;
  instance.messageSeed = longFingerprint(JSON.stringify([instance.settings.namespace, follows ? keys : id]));
}

export function keySourceOf({ run, messageSeed }: Pick<Instance, "run" | "messageSeed">, op: string): KeySource {
  const messages = messagesBefore(run, op);
  if (messageSeed === undefined) return { data: afterMessages(run.data, messages), op };
  const data = { ...run.data, seed: messageSeed, keyOwners: undefined };
  return { data: afterMessages(data, messages), op: op.replace(/^\d+@\d+/, "") };
}

export function keyOfStep(instance: Instance, work: Work): string {
  const { data, op } = keySourceOf(instance, work.op);
  return idempotencyKey(data, { ...work, op });
}

/** The ID of the signal or the request that `op` sends. A run that is repeated after a restore sends the same one. */
export function signalIdAt(instance: Instance, op: string): string {
  const source = keySourceOf(instance, op);
  return signalId(`${keySeed(source.data.seed)} ${source.op}`);
}
