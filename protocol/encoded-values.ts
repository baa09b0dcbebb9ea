/**
 * Single values that a codec has written, as JSON has them. The manual is docs/reference/routes.md.
 *
 * An envelope (runs/format/run.ts) hides a whole record. These forms hide only the user's part, so nodes and hosts can still work with the run
 * or the message around it.
 */
import type { Json } from "./http/responses.ts";

/**
 * The mark of an encoded value has the form of the key of a large value, but no store has this key.
 */
export const encodedMark = `slctv1~encoded~~0~${"0".repeat(24)}~${"0".repeat(64)}`;

/** Stands for an input, a result, a signal or another stored value. */
export type EncodedValue = {
  readonly $slct: string;
  /** The size of what the codec has made of the JSON text. */
  readonly bytes: number;
  readonly codec: string;
  readonly base64: string;
  /** The JSON is a whole signal, and the value is its field `value`. A host makes this form from an envelope. */
  readonly isSignal?: true;
  /** The large values of that envelope, so that a sweep keeps them. */
  readonly values?: readonly string[];
};

/**
 * The value of a plain channel. It is wrapped, because references are looked for only in the field `value`.
 */
export type EncodedChannelValue = { readonly $slct: "encoded"; readonly value: EncodedValue };

/** The message of an error whose `details` are the whole error as an encoded value. Its `code` stays readable for retries. */
export const encodedErrorMessage = "the error is encoded";

const textForm = /^slct-encoded:([A-Za-z0-9+/=]+):(.+)$/;

type JsonObject = { readonly [name: string]: Json | undefined };

export function isEncodedValue(value: unknown): value is EncodedValue {
  const { $slct, codec, base64 } = (value ?? {}) as JsonObject;
  return $slct === encodedMark && typeof codec === "string" && typeof base64 === "string";
}

export function isEncodedChannelValue(sent: unknown): sent is EncodedChannelValue {
  const { $slct, value } = (sent ?? {}) as JsonObject;
  return $slct === "encoded" && isEncodedValue(value);
}

export function encodedValueOf(codec: string, base64: string): EncodedValue {
  const bytes = Math.floor((base64.replace(/=?=$/, "").length * 3) / 4);
  return { $slct: encodedMark, bytes, codec, base64 };
}

/** The form for a place that takes only a string, such as the value of a header. */
export function asEncodedText({ codec, base64 }: EncodedValue): string {
  return `slct-encoded:${base64}:${codec}`;
}

/** Parses the result of {@link asEncodedText}. Returns undefined for any other string. */
export function readEncodedText(text: string): EncodedValue | undefined {
  const [, base64, codec] = textForm.exec(text) ?? [];
  return base64 === undefined || codec === undefined ? undefined : encodedValueOf(codec, base64);
}
