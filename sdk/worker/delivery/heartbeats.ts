/**
 * Encodes and decodes the heartbeats of steps. They are in the details of the lease, next to fields that nodes must be
 * able to read.
 */
import type { Json, StateOut } from "../../../protocol/http/responses.ts";
import { isEncodedValue } from "../../../protocol/encoded-values.ts";
import { isOperation } from "../../../runs/format/format.ts";
import type { Call } from "../../session/types.ts";
import type { Codec, Codecs } from "../../values/codecs/codec.ts";
import { decodeValues, encodeValue } from "../../values/codecs/encoded-values.ts";

export async function withEncodedDetails(codec: Codec, call: Call & { readonly kind: "extend" }): Promise<Call> {
  if (typeof call.details !== "object" || call.details === null) return call;
  const details: Record<string, Json> = {};
  for (const [name, value] of Object.entries<Json>(call.details as Record<string, Json>))
    details[name] = isOperation(name) && !isEncodedValue(value) ? await encodeValue(codec, value) : value;
  return { ...call, details };
}

/** @throws SlctError `bad_answer` */
export async function withDecodedDetails(codecs: Codecs, state: StateOut): Promise<StateOut> {
  const { LastDetails } = state;
  if (codecs.length === 0 || LastDetails === undefined) return state;
  return { ...state, LastDetails: await decodeValues(codecs, LastDetails) };
}
