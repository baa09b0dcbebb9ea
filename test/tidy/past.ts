/**
 * Finds mentions of the past, which lives in `migrations/`, its tests, the changelog and the page on upgrades.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./sources.ts";

const homes = /^(migrations\/|test\/migrations\/|CHANGELOG\.md$|docs\/upgrades\.md$)/;
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { version: string };

/** Each release has a folder of fixtures. */
export const releases = readdirSync(join(root, "test/migrations/fixtures"));

const phrase = /\b(earlier|older)[ -](release|worker|client|node|host|SDK)s?\b|\bold releases?\b/i;
const numbers = releases.map((release) => {
  // The package's own number is a mention only as a word of a sentence, and not in a string or a file name.
  const start = release === version ? "(?<=[a-z,] )(?<!slct )" : "(?<![\\d.^~@=])";
  return new RegExp(`${start}${release.replaceAll(".", "\\.")}(?!\\.?\\d)`);
});

/** @returns the path itself if it is a mention, and the lines that have one */
export function mentionsOfPast(path: string, text: string): string[] {
  // A lock file has the numbers of other people's packages.
  if (homes.test(path) || path.endsWith("package-lock.json")) return [];
  const isMention = (line: string) => [phrase, ...numbers].some((pattern) => pattern.test(line));
  const lines = text.split("\n").flatMap((line, at) => (isMention(line) ? `${path}:${at + 1}: ${line.trim()}` : []));
  return /(^|\/)earlier\//.test(path) || isMention(path) ? [path, ...lines] : lines;
}
