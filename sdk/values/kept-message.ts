/**
 * Keeps the value of a message to an object for the timeline and the archive.
 *
 * The run of a message hands its value to a channel, which forgets it, and programs rely on an input that has only the key and the
 * handler. So the journal entry that starts the object gets a copy.
 */
import { caseOps } from "../../protocol/case-ops.js";
import type { Json } from "../../protocol/responses.js";
import { readAs } from "../../runs/format/format.js";
import { isHidden, inlineBytesMax } from "../../protocol/large-values.js";
import { isMessage } from "../../protocol/names.js";
import type { SpawnBody } from "../../protocol/requests.js";
import type { StoredData } from "../../runs/format/run.js";
import { isOfScheduler } from "./encoded-values.js";
import { survey } from "./size.js";

/** A copy with more JSON values could make a request too large that fits without it. */
const valuesMax = 10_000;
/**
 * The limit for an encoded value is higher, because a codec adds a third to the longest value that stays out of the
 * store.
 */
const encodedLengthMax = 1.5 * inlineBytesMax;

/** The new state with a copy of what its first select sends. Call it again after that value was encoded or uploaded. */
export function withKeptMessage(state: SpawnBody): SpawnBody {
  const first = state.Selects?.[0]?.Cases?.[0];
  if (first?.Op !== caseOps.send || !isMessage(state.ID) || isOfScheduler(state.ID)) return state;
  // A message without a value keeps null, so that a second start can tell it from one whose value is too large.
  const { input = null } = first.Data as { readonly input?: Json };
  const data = state.Data as StoredData;
  const sent = fits(input) ? input : undefined;
  const journal = data.journal?.map((entry) => (readAs(entry, "effect") ? { ...entry, sent } : entry));
  return { ...state, Data: { ...data, journal } };
}

function fits(value: Json): boolean {
  const { bytesMax, values } = survey(value);
  const lengthMax = isHidden(value) ? encodedLengthMax : inlineBytesMax;
  return values <= valuesMax && (bytesMax <= lengthMax || JSON.stringify(value).length <= lengthMax);
}
