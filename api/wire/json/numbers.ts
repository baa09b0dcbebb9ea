/** Finds the numbers of JSON text that the code of a run, which has only doubles, would not get as they were written. */

/** Only a number with 16 digits or an exponent can be rounded, so other JSON needs no check. */
const mayRound = /[\d.]{16}|\d[eE]/;
/** A pattern for a whole string would overflow the stack on one with millions of escapes. */
const escapeQuoteOrNumber = /\\.|"|(\d[\d.]*)(?:[eE][+-]?\d+)?/g;
/** Every double can be written with this many digits. */
const digitsMax = 17;
const shownMax = 64;

/** The first such number, cut for a message, and its position in the text. */
export function findRounded(text: string): { readonly shown: string; readonly at: number } | undefined {
  if (!mayRound.test(text)) return undefined;
  let isInString = false;
  for (const { 0: token, 1: mantissa, index } of text.matchAll(escapeQuoteOrNumber)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString && mantissa !== undefined && !isExact(Number(token), digitsOf(mantissa)))
      return { shown: token.slice(0, shownMax), at: index };
  }
  return undefined;
}

function isExact(value: number, written: string): boolean {
  if (written === "") return true;
  // JSON.stringify writes a number below 1e21 as a whole number, and no body may have an unsafe whole number.
  if (written.length > digitsMax || (value > Number.MAX_SAFE_INTEGER && value < 1e21)) return false;
  return [value.toExponential(), value.toExponential(written.length - 1)].some((one) => digitsOf(one) === written);
}

/** The significant digits of a number. */
function digitsOf(number: string): string {
  return /[1-9](\d*[1-9])?/.exec(number.replace(/e.*|\./g, ""))?.[0] ?? "";
}
