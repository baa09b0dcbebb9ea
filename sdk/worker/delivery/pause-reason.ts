/**
 * Hides what the reason of a pause says about the user's code and values. Its beginning stays readable, because nodes
 * and clients tell the kind of the pause from it.
 */
import { bugIn } from "../../../runs/format/pauses.ts";
import { withoutPlaces } from "../../../runs/format/values/trace.ts";
import type { Codecs } from "../../values/codecs/codec.ts";
import { encodeText } from "../../values/codecs/encoded-values.ts";

/** A reason has at most 1,024 characters, and base64 adds a third. */
const textBytesMax = 650;

/** It never rejects, because the run must be paused even if the codec is down. */
export async function storableReason([codec]: Codecs, reason: string): Promise<string> {
  if (codec === undefined) return reason;
  const bug = bugIn(reason);
  // The other reasons have only names and sizes.
  if (bug === undefined) return withoutPlaces(reason);
  const room = new Uint8Array(textBytesMax);
  // The codec gets JSON, in which a quote takes two bytes.
  const escapes = JSON.stringify(bug.text).length - bug.text.length;
  const { read } = new TextEncoder().encodeInto(bug.text, room.subarray(Math.min(escapes, textBytesMax / 2)));
  const text = await encodeText(codec, bug.text.slice(0, read)).catch(() => undefined);
  const fits = text !== undefined && bug.head.length + text.length <= 1024;
  return bug.head + (fits ? text : "an error that only the log of its worker has");
}
