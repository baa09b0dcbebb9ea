/**
 * References and bytes as people see them, in the command and in the console: a size, and no key or base64.
 */
import { isReference, type Reference } from "../../protocol/large-values.ts";

const units = ["KiB", "MiB", "GiB"];
/** Within a JSON string, quotes are escaped. So these patterns match only real objects. */
const referenceForm = /\{"\$slct":"slctv1~[\w.~-]*"(?:,"\w+":(?:\d+|true|"(?:[^"\\]|\\.){0,1000}"))*\}/g;
const bytesStart = '{"$slct":"bytes","base64":"';
const bytesEnd = '"}';
const bytesForm = /\{"\$slct":"bytes","base64":"([\w+/=]*)("\}|"?…?$)/g;

export function byteCountText(bytes: number): string {
  const power = Math.min(units.length, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  if (power === 0) return bytes === 1 ? "1 byte" : `${bytes} bytes`;
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${units[power - 1]}`;
}

/** `<6 MiB> {"rows":[…`, `<5 MiB, binary>` or `<6 MiB, codec aes>`. */
export function referenceText({ bytes, begins, binary, codec }: Reference): string {
  if (codec !== undefined) return `<${byteCountText(bytes)}, codec ${codec}>`;
  if (binary) return binaryText(bytes);
  return `<${byteCountText(bytes)}>${typeof begins === "string" ? ` ${begins}…` : ""}`;
}

/**
 * A JSON text without white space, with words in place of its references and bytes.
 * @param wholeLength the length of the whole text, if `json` is only its beginning
 */
export function readableJson(json: string, wholeLength?: number): string {
  if (!json.includes('"$slct"')) return json;
  const wordsOfBytes = (_: string, base64: string, end: string, at: number) => {
    if (end === bytesEnd) return binaryText(Math.floor((base64.replace(/=?=$/, "").length * 3) / 4));
    if (at > 0 || wholeLength === undefined) return "<binary>…";
    return binaryText(Math.floor(((wholeLength - bytesStart.length - bytesEnd.length) * 3) / 4));
  };
  return json.replace(bytesForm, wordsOfBytes).replace(referenceForm, (text) => {
    const [reference] = referencesIn(text);
    return reference === undefined ? text : referenceText(reference);
  });
}

/** The references in a JSON text without white space, each once. */
export function referencesIn(json: string): Reference[] {
  const found = (json.match(referenceForm) ?? []).map(parsed).filter(isReference);
  return [...new Map(found.map((one) => [one.$slct, one])).values()];
}

function binaryText(bytes: number): string {
  return `<${byteCountText(bytes)}, binary>`;
}

/** The beginning of a cut value is not always valid JSON. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
