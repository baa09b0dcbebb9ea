/** Short forms of strings and errors, for lists and for data that is stored again and again. */
import type { WrittenError } from "../run.ts";

/** {@link shortError} keeps this many characters of a message. */
const shortLengthMax = 200;

export function shortError({ message, code, class: name }: WrittenError): WrittenError {
  return {
    message: shortened(message, shortLengthMax),
    ...(code !== undefined && { code: shortened(code, shortLengthMax) }),
    ...(typeof name === "string" && { class: shortened(name, shortLengthMax) }),
  };
}

/** Cuts a string to `lengthMax`, and never leaves half of a surrogate pair at its end. */
export function shortened(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1).replace(/[\ud800-\udbff]$/, "")}…`;
}
