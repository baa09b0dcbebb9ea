/**
 * The idempotency keys of an object with `idempotencyKeys: "id"`. They follow from the ID of the message that it
 * handles, and not from the position of that message, which differs if a restore has lost messages.
 */
import { longFingerprint } from "../../protocol/frozen/fingerprint.js";
import type { RunningData } from "../../runs/format/run.js";
import type { Instance } from "./instance.js";

/** The values from which the idempotency keys of an operation follow. */
export interface KeySource {
  readonly data: Pick<RunningData, "seed" | "retried" | "keyOwners">;
  readonly op: string;
}

/** Derives the keys from this message, for the rest of this iteration of the object's loop. */
export function takeKeysOfMessage(instance: Instance, messageId: string): void {
  instance.messageSeed = longFingerprint(JSON.stringify([instance.settings.namespace, messageId]));
}

export function keySourceOf(
  { run: { data }, messageSeed }: Pick<Instance, "run" | "messageSeed">,
  op: string,
): KeySource {
  if (messageSeed === undefined) return { data, op };
  return { data: { ...data, seed: messageSeed, keyOwners: undefined }, op: op.replace(/^\d+@\d+/, "") };
}
