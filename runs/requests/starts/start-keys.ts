/**
 * Asks the service for the idempotency keys of a new run, so that they survive a restore. The service derives their
 * seed from the run's ID and input, and writes it over the second half of the run's own seed.
 */
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { isHidden, withoutKey } from "../../../protocol/large-values.ts";
import type { PutBody } from "../../../protocol/http/requests.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { canonical, digestOfHidden, valueOfInput } from "../../format/values/input-hash.ts";
import { keySeed, secret } from "../../format/random.ts";
import type { RunningData } from "../../format/run.ts";
import type { StateApi } from "../service.ts";

/** Adds a random second half to a seed, which stays if the service does not replace it. */
export function withPlaceholder(seed: string): string {
  return keySeed(seed) === seed ? seed + secret(seed, "keys", "") : seed;
}

/**
 * An encoded input counts only by its keyed hash, if it has one. Its ciphertext differs each time, and a plain hash would
 * betray its content.
 */
export function keysOfStart({ codec }: StateApi, data: RunningData): Pick<PutBody, "Keys"> {
  const Placeholder = keySeed(data.seed);
  if (!/^[\da-f]{32}$/.test(Placeholder)) return {};
  const input = codec ? null : valueOfInput(data);
  return { Keys: { Placeholder, Input: longFingerprint(canonical(data.task ? steady(input) : steadyMessage(input))) } };
}

/** The input of a message to an object has the user's value in its field `input`. */
function steadyMessage(value: Json): Json {
  const { input } = (value ?? {}) as { readonly input?: Json };
  return input === undefined ? steady(value) : { ...(value as object), input: steady(input) };
}

function steady(value: Json): Json {
  return isHidden(value) ? (digestOfHidden(value) ?? null) : withoutKey(value);
}
