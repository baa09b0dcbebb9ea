/**
 * JSON of users on its way through a command: `1.0` and long decimals stay as they were written.
 */
import { findRounded } from "../../../api/wire/json/numbers.ts";
import { compactJson } from "../../../api/wire/json/reader.ts";
import type { SlctError } from "../../../protocol/errors.ts";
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

const hintsMax = 10;
const hintColumns = 36;

const { rawJSON } = JSON as unknown as { rawJSON: (text: string) => Json };

/** A number that JavaScript would write in another way stays raw text. */
export function readJson(text: string): Json {
  return JSON.parse(text, (_name, value: Json, context?: { readonly source: string }) =>
    typeof value === "number" && context && context.source !== String(value) ? rawJSON(context.source) : value,
  ) as Json;
}

/** Parses a value for the code of a workflow, which has only the numbers of JavaScript. @throws UsageError */
export function inputOf(written: string): Json {
  const text = checkedJson(written);
  checkNumbers(text);
  return JSON.parse(text) as Json;
}

/**
 * The reader of the nodes names the line of each mistake, and refuses a key that `JSON.parse` would overwrite.
 * @returns the text without the byte order mark that `"$(cat file)"` passes on
 */
function checkedJson(written: string): string {
  const text = written.replace(/^\uFEFF+/, "");
  try {
    compactJson(Buffer.from(text), { jsonDepthMax: unparsed.depthMax, jsonValuesMax: Infinity });
    return text;
  } catch (error) {
    const { code, message } = error as SlctError;
    if (code === "unsafe_number") checkNumbers(text);
    const shown = hideSecrets(text)
      .replace(/\s+/g, " ")
      .replace(/^(.{60}).+/u, "$1…");
    const advice = `Text needs quotes, '"…"', or the option --text.`;
    throw new UsageError(`not JSON: ${shown}`, /^\s*[[{"]|\n\s*\S/.test(text) ? hideSecrets(message) : advice);
  }
}

function checkNumbers(text: string): void {
  const rounded = findRounded(text);
  if (rounded === undefined) return;
  throw new UsageError(`cannot read ${rounded.shown} exactly${lineOf(text, rounded.at)}`, "Put the number in quotes.");
}

/** Empty for a text of one line. */
function lineOf(text: string, at: number): string {
  return text.trimEnd().includes("\n") ? ` in line ${text.slice(0, at).split("\n").length}` : "";
}

/** The plain view of a value that the client has restored. */
export function plainOf(value: unknown): Json {
  const stored = storeResult(value, unparsed).value;
  return plainView(stored, (form) => (isBigInt(form) ? rawJSON(form.value) : undefined));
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
  return (JSON.stringify(value, withBytesAsJson, indent) ?? "null").split("\n").map(visible).join("\n");
}

/** A `Buffer` is read from its holder, because `value` is what its `toJSON` has returned. */
function withBytesAsJson(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
  const given = this[name];
  return isUint8Array(given) ? { $slct: "bytes", base64: toBase64(given) } : value;
}

/**
 * A value from the command line or a line of the input.
 * @param plain every text is a value, also one that looks like a number
 * @throws UsageError
 */
export function valueOf(text: string, plain = false): Json {
  if (plain) return text;
  return readJson(checkedJson(text));
}
