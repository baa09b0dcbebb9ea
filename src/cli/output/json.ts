/**
 * JSON of users on its way through a command: `1.0` and long decimals stay as they were written.
 */
import { isSafeNumber, LosslessNumber, parse, stringify } from "lossless-json";
import { compactJson } from "../../../api/wire/json/reader.ts";
import { isBigInt, plainView } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { readableJson, referencesIn, referenceText } from "../../../runs/views/value-text.ts";
import { isUint8Array, toBase64 } from "../../../sdk/values/stored/bytes.ts";
import { hideSecrets } from "../../../sdk/values/errors.ts";
import { storeResult, unparsed } from "../../../sdk/values/stored/json.ts";
import { UsageError } from "../errors.ts";
import type { Suggest } from "./suggestions.ts";
import { cut, visible } from "./text.ts";

/** The lossless parser needs some 30 bytes of memory for each character of a string. */
const losslessLengthMax = 1024 * 1024;
const hintsMax = 10;
const hintColumns = 36;

/** Numbers that JavaScript writes as they were read. The others stay text in a {@link LosslessNumber}. */
const readNumber = (text: string) =>
  isSafeNumber(text) && String(Number(text)) === text ? Number(text) : new LosslessNumber(text);

export function readJson(text: string): Json {
  return parse(text, undefined, readNumber) as Json;
}

/** Parses a value for the code of a workflow, which has only the numbers of JavaScript. @throws UsageError */
export function inputOf(text: string): Json {
  if (text.length > losslessLengthMax) return largeInputOf(text);
  const value = valueOf(text);
  checkNumbers(text);
  return parse(writeJson(value), undefined, Number) as Json;
}

function checkNumbers(text: string): void {
  let isInString = false;
  for (const { 0: token, index } of text.matchAll(/\\.|"|-?\d[\d.eE+-]*/g)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString && !isSafeNumber(token, { approx: true }))
      throw new UsageError(
        `a workflow cannot read ${token} exactly${lineOf(text, index)}`,
        "Put the number in quotes.",
      );
  }
}

/** Empty for a text of one line. */
function lineOf(text: string, at: number): string {
  return text.trimEnd().includes("\n") ? ` in line ${text.slice(0, at).split("\n").length}` : "";
}

function largeInputOf(text: string): Json {
  let value: Json;
  try {
    value = JSON.parse(text) as Json;
  } catch {
    throw new UsageError(`the value is not JSON${mistakeIn(text)}`, "For other content, add --text or --bytes.");
  }
  checkNumbers(text);
  return value;
}

/** The errors of `JSON.parse` do not all have a position, so this asks the reader of the nodes. */
function mistakeIn(text: string): string {
  try {
    compactJson(Buffer.from(text), { jsonDepthMax: unparsed.depthMax, jsonValuesMax: Infinity });
    return "";
  } catch (error) {
    return hideSecrets((error as Error).message.replace(/^The JSON is not acceptable|\.$/g, ""));
  }
}

/** The plain view of a value that the client has restored. */
export function plainOf(value: unknown): Json {
  const stored = storeResult(value, unparsed).value;
  return plainView(stored, (form) => (isBigInt(form) ? new LosslessNumber(form.value) : undefined));
}

/** A value for people: its references and bytes are words. */
export function valueText(value: unknown): string {
  return readableJson(writeJson(value));
}

/** For each large value in `shown`, the command that fetches it. */
export function fetchHints(shown: unknown, suggest: Suggest): string[] {
  const references = referencesIn(writeJson(shown));
  const hints = references
    .slice(0, hintsMax)
    .map((one) => `To fetch ${cut(referenceText(one), hintColumns)}: ${suggest("value get", one.$slct)}`);
  const more = references.length - hints.length;
  return more > 0
    ? [...hints, `The keys of ${countText(more, "more large value")} are in the output of -o json.`]
    : hints;
}

/** One line. Control characters and marks of direction are escaped, because a terminal may obey them. */
export function writeJson(value: unknown, indent?: number): string {
  // Only the indentation has line ends. All else that `visible` escapes is inside of strings.
  return (stringify(value, withBytesAsJson, indent) ?? "null").split("\n").map(visible).join("\n");
}

function withBytesAsJson(_name: string, value: unknown): unknown {
  return isUint8Array(value) ? { $slct: "bytes", base64: toBase64(value) } : value;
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
    const { message } = error as Error;
    const reason = message.replace(/ at position (\d+)$/, (place, at: string) => lineOf(text, Number(at)) || place);
    const advice = `Text needs quotes, '"…"', or the option --text.`;
    throw new UsageError(`not JSON: ${shown}`, /^\s*[[{"]|\n\s*\S/.test(text) ? reason : advice);
  }
}
