/**
 * The headers of requests, and the warnings in those of answers.
 */
import { SlctError } from "../values/errors.js";
import type { Head } from "./exchange.js";

/** @param token default: the variable `SLCT_TOKEN`, where there are variables */
export function tokenHeader(token = variable("SLCT_TOKEN")): Readonly<Record<string, string>> {
  return token ? { authorization: `Bearer ${token}` } : {};
}

/**
 * Removes white space around values, such as the line end of a token.
 * @throws SlctError `bad_request`. It has no cause, because the error of `Headers` repeats the value
 */
export function checkedHeaders(headers: Readonly<Record<string, string>>): Record<string, string> {
  const checked = new Headers();
  for (const [name, value] of Object.entries(headers)) {
    try {
      checked.set(name, value);
    } catch {
      const what = name === "authorization" ? "the token" : `the header ${/^[\w-]*/.exec(name)?.[0]}`;
      throw new SlctError(
        "bad_request",
        `The request cannot be sent: ${what} has a line break or an invalid character`,
      );
    }
  }
  return Object.fromEntries(checked);
}

/** Such as `ignored Customer`. The service percent-encodes names, so they have no space. */
export function warningsOf({ headers }: Head): readonly string[] {
  return headers.get("slct-warning")?.split(", ") ?? [];
}

function variable(name: string): string | undefined {
  return (globalThis as { process?: { env?: Record<string, string | undefined> } }).process?.env?.[name];
}
