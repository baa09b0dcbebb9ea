/**
 * Short forms of texts and errors, for where the whole would be stored again and again, or shown in a list.
 */
import type { WrittenError } from "./run.js";

/** Characters of a message in {@link shortError}. */
const shortLengthMax = 200;

export function shortError({ message, code, class: name }: WrittenError): WrittenError {
  return {
    message: shortened(message, shortLengthMax),
    ...(code !== undefined && { code: shortened(code, shortLengthMax) }),
    ...(typeof name === "string" && { class: shortened(name, shortLengthMax) }),
  };
}

/** The beginning of a text, without half of a character at its end. */
export function shortened(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1).replace(/[\ud800-\udbff]$/, "")}…`;
}
