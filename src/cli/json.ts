/**
 * JSON of users on its way through a command: `1.0` and long decimals stay as they were written.
 */
import { isSafeNumber, LosslessNumber, parse, stringify } from "lossless-json";
import type { Json } from "../../protocol/answers.js";
import { hideSecrets } from "../../sdk/values/errors.js";
import { UsageError } from "./errors.js";
import { visible } from "./text.js";

/** Numbers that JavaScript writes as they were read. The others stay text in a {@link LosslessNumber}. */
const readNumber = (text: string) =>
  isSafeNumber(text) && String(Number(text)) === text ? Number(text) : new LosslessNumber(text);

export function readJson(text: string): Json {
  return parse(text, undefined, readNumber) as Json;
}

/** A value for the code of a process, which has only the numbers of JavaScript. @throws UsageError */
export function inputOf(text: string): Json {
  return parse(writeJson(valueOf(text)), undefined, (number) => {
    if (isSafeNumber(number, { approx: true })) return Number(number);
    throw new UsageError(`a workflow cannot read ${number} exactly`, "Put the number in quotes.");
  }) as Json;
}

/** One line. Control characters and marks of direction are escaped, because a terminal may obey them. */
export function writeJson(value: unknown, indent?: number): string {
  // Only the indentation has line ends. All else that `visible` escapes is inside of strings.
  return (stringify(value, undefined, indent) ?? "null").split("\n").map(visible).join("\n");
}

/**
 * A value from the command line or a line of the input.
 * @param plain every text is a value, also one that looks like a number
 * @throws UsageError
 */
export function valueOf(text: string, plain = false): Json {
  if (plain) return text;
  try {
    return readJson(text);
  } catch (error) {
    const shown = hideSecrets(text)
      .replace(/\s+/g, " ")
      .replace(/^(.{60}).+/u, "$1…");
    const lineOf = (_: string, at: string) => `in line ${text.slice(0, Number(at)).split("\n").length}`;
    const { message } = error as Error;
    const reason = text.includes("\n") ? message.replace(/at position (\d+)$/, lineOf) : message;
    const advice = `Text needs quotes, '"…"', or the option --text.`;
    throw new UsageError(`not JSON: ${shown}`, /^\s*[[{"]/.test(text) ? reason : advice);
  }
}
