/**
 * `--log-format text`: turns a JSON line of the log into a line for people.
 */
import { levels } from "pino";

type Line = { readonly time: number; readonly level: number; readonly msg?: string };

/** Values keep the escapes of JSON, so a name from a user cannot forge a line or control a terminal. */
export function textLine(json: string): string {
  const { time, level, msg = "", ...fields } = JSON.parse(json) as Line;
  const pairs = Object.entries(fields).map(
    ([name, value]) => `${name}=${JSON.stringify(value).replace(/^"([\w./:-]+)"$/, "$1")}`,
  );
  const line = [new Date(time).toISOString(), levels.labels[level]?.toUpperCase().padEnd(5), msg, ...pairs].join(" ");
  const escape = (char: string) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `${line.replace(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, escape)}\n`;
}
