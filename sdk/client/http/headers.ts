/** Checks the headers of a request before it is sent, because `fetch` would report a wrong one like a broken connection. */
import { SlctError } from "../../values/errors.ts";

const plainName = /^[a-z\d_-]+$/;
const plainValue = /^[!-~]+(?: [!-~]+)*$/;

/**
 * Gives the headers that have a value, with their names in lower case.
 * @throws SlctError `bad_request`
 */
export function checkedHeaders(given: Readonly<Record<string, string | undefined>> = {}): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const name in given) {
    const value = given[name];
    if (value === undefined) continue;
    // `Headers` is slow, and would leave such plain headers as they are.
    const isPlain = typeof value === "string" && plainName.test(name) && plainValue.test(value);
    if (isPlain) headers[name] = value;
    else headers[name.toLowerCase()] = checkedHeader([name.toLowerCase(), value]);
  }
  return headers;
}

/**
 * Removes white space around a value, such as the line end of a token.
 * @throws SlctError `bad_request`. It has no cause, because the error of `Headers` repeats the value
 */
function checkedHeader([name, value]: readonly [string, string]): string {
  try {
    return new Headers([[name, value]]).get(name) ?? "";
  } catch {
    const what = name === "authorization" ? "the token" : `the header ${/^[\w-]*/.exec(name)?.[0]}`;
    throw new SlctError("bad_request", `The request cannot be sent: ${what} has a line break or an invalid character`);
  }
}
