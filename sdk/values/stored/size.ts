/**
 * The size of a value, and its limit.
 */
import { isForm } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { inlineBytesMax, isBytes, storeAdvice, valueBytesMax } from "../../../protocol/large-values.ts";
import { utf8Length } from "./bytes.ts";
import { isSlctError, SlctError } from "../errors.ts";
import { measure } from "./walk.ts";

const mebibyte = 1024 * 1024;

/** The service takes 50,000 JSON values for each 256 KiB of a request. A value with more than these goes to the store. */
export const inlineValuesMax = 40_000;

/** The size of a value for its limit: that of its JSON, but bytes and a single string count as they are. */
export function sizeOf(value: Json, text?: string): number {
  if (typeof value === "string") return utf8Length(value);
  const base64 = isForm(value) && value.$slct === "buffer" ? value.value : isBytes(value) && value.base64;
  if (typeof base64 === "string") return Math.floor((base64.replace(/=?=$/, "").length * 3) / 4);
  return utf8Length(text ?? JSON.stringify(value)) - measure(value).base64Bytes;
}

/** @throws SlctError `too_large`, with the status of a node's refusal */
export function checkSize(size: number): void {
  if (size <= valueBytesMax) return;
  const message = `a value has at most ${sizeText(valueBytesMax)}: split it, or store it elsewhere and keep only its name`;
  throw new SlctError("too_large", message, { status: 413, details: { reason: "value_store" } });
}

/** Whether the value is too large even for the store. The message then says what to do. */
export function isOfStore({ details }: SlctError): boolean {
  return details["reason"] === "value_store";
}

/** Runs a call of a client that sends `value`. A refusal for its size then names the value, its size, and what to do. */
export async function sending<T>(what: string, value: Json | undefined, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (!isSlctError(error) || error.status !== 413 || value === undefined) throw error;
    const size = sizeOf(value);
    if (size <= inlineBytesMax) throw error;
    const why = isOfStore(error) ? error.message : `${error.message.replace(/\.?$/, ".")} To send it, ${storeAdvice}`;
    const { code, status, details } = error;
    throw new SlctError(code, `${what} has ${sizeText(size)}; ${why}`, { status, details, cause: error });
  }
}

export function sizeText(bytes: number): string {
  if (bytes < mebibyte) return `${Math.ceil(bytes / 1024)} KiB`;
  const rounded = Number((bytes / mebibyte).toFixed(1));
  // A value just above the limit must not seem to fit.
  return bytes > valueBytesMax && rounded * mebibyte === valueBytesMax ? `${bytes} bytes` : `${rounded} MiB`;
}
