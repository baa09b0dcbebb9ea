/**
 * Writes the commands that slct suggests, so that a shell runs them as they stand, and against the same cluster.
 */
import type { OptionValues } from "@commander-js/extra-typings";
import { parseKey } from "../../../protocol/large-values.ts";
import { flagOf } from "../../node/config/options.ts";
import { visible } from "./text.ts";

/** @param command its words and options. @param names its arguments, which may be any text */
export type Suggest = (command: string, ...names: readonly string[]) => string;

/** The flags that say where a command goes, and what it can read there. */
const repeated = ["endpoints", "context", "namespace", "tokenFile", "codec"];

/** @param flags those of the command that runs */
export function suggester(flags: OptionValues = {}): Suggest {
  const given = repeated.flatMap((name) => (typeof flags[name] === "string" ? option(flagOf(name), flags[name]) : []));
  return (command, ...names) => {
    const words = names.map(quoted);
    const hasDash = names.some((name) => name.startsWith("-"));
    return ["slct", command, ...(hasDash ? [...given, "--", ...words] : [...words, ...given])].join(" ");
  };
}

export function option(flag: string, value: string): string {
  return `--${flag} ${quoted(value)}`;
}

export function quoted(word: string): string {
  if (/^[\w/.,:@-]+$/.test(word) || parseKey(word) !== undefined) return word;
  if (visible(word) === word) return `'${word.replaceAll("'", "'\\''")}'`;
  return `$'${visible(word.replace(/['\\]/g, "\\$&"))}'`;
}
