/**
 * The file of `--tokens-file`: one token a line, with its name, its rights and the SHA-256 of its text.
 *
 * ```
 * # name  rights                            sha256
 * shop    write order/ paid- read catalog/  9f86d081884c7d65…
 * grafana metrics                           60303ae22b998861…
 * ```
 */
import { hash as digest } from "node:crypto";
import { memberIdPattern } from "../addresses.js";

/** What a token may do. An empty prefix stands for all names, of states and channels alike. */
export interface Rights {
  readonly read: readonly string[];
  /** They can be read, too. */
  readonly write: readonly string[];
  readonly metrics: boolean;
  /** Everything: the names above, the cluster, its members and backups. */
  readonly admin: boolean;
  /** The most requests a second on each node. */
  readonly rate?: number;
  /** The most requests that wait on each node. */
  readonly waits?: number;
  /** The most states that may exist with the names that it can write. */
  readonly states?: number;
}

export interface Token {
  readonly name: string;
  readonly rights: Rights;
  /** SHA-256 of its text, in hex. */
  readonly hash: string;
}

/** @throws Error with all problems, one per line */
export function parseTokens(text: string): Token[] {
  const problems: string[] = [];
  const tokens: Token[] = [];
  for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
    const words = line.replace(/^\ufeff/, "").match(/\S+/g) ?? [];
    if (words.length === 0 || words[0]?.startsWith("#") === true) continue;
    try {
      const token = parseLine(words);
      const same = tokens.find(({ name }) => name === token.name);
      // Two lines of one name replace a token without a pause.
      if (same && writeRights(same.rights) !== writeRights(token.rights))
        throw new Error(`${token.name} has other rights in an earlier line`);
      tokens.push(token);
    } catch (error) {
      problems.push(`line ${at + 1}: ${(error as Error).message}`);
    }
  }
  // An editor may have emptied the file before it writes it.
  if (tokens.length + problems.length === 0) problems.push("there is no token");
  if (problems.length > 0) throw new Error(problems.join("\n"));
  return tokens;
}

function parseLine(words: readonly string[]): Token {
  const [name = "", ...rest] = words;
  const hash = rest.pop() ?? "";
  if (!memberIdPattern.test(name)) throw new Error("a name has 1–64 letters, digits, dots, dashes or underscores");
  // The word is not repeated: somebody may have written the token itself.
  if (!/^[0-9a-f]{64}$/i.test(hash)) throw new Error(`${name} has no SHA-256 at its end: 64 hexadecimal digits`);
  return { name, rights: parseRights(rest), hash: hash.toLowerCase() };
}

export const limits = ["rate", "waits", "states"] as const;

/** @throws Error */
export function parseRights(words: readonly string[]): Rights {
  const names = { read: [] as string[], write: [] as string[] };
  const flags = { metrics: false, admin: false };
  const numbers: { [Limit in (typeof limits)[number]]?: number } = {};
  let list: string[] | undefined;
  for (const word of words) {
    const [, limit, count] = /^(\w+)=(\d{1,9})$/.exec(word) ?? [];
    const numbered = limits.find((one) => one === limit);
    if (word === "read" || word === "write") list = names[word];
    else if (word === "metrics" || word === "admin") flags[word] = true;
    else if (numbered !== undefined && Number(count) > 0) numbers[numbered] = Number(count);
    else if (list === undefined)
      throw new Error(`"${word}" is no right: read, write, metrics, admin, rate=, waits=, states=`);
    else list.push(word === "*" ? "" : readPrefix(word));
  }
  return { ...names, ...flags, ...numbers };
}

function readPrefix(word: string): string {
  try {
    return decodeURIComponent(word);
  } catch {
    throw new Error(`"${word}" is not well encoded: % is %25`);
  }
}

export function writeRights({ read, write, metrics, admin, ...counts }: Rights): string {
  const list = (right: string, prefixes: readonly string[]) =>
    prefixes.length === 0 ? [] : [right, ...prefixes.map(writePrefix)];
  const numbers = limits.flatMap((name) => (counts[name] === undefined ? [] : [`${name}=${counts[name]}`]));
  return [
    ...(admin ? ["admin"] : []),
    ...(metrics ? ["metrics"] : []),
    ...numbers,
    ...list("read", read),
    ...list("write", write),
  ].join(" ");
}

const words: ReadonlySet<string> = new Set(["*", "read", "write", "metrics", "admin"]);

/** What would be read as something else is percent-encoded, as in a path. */
function writePrefix(prefix: string): string {
  if (prefix === "") return "*";
  const encode = (character: string) =>
    [...new TextEncoder().encode(character)]
      .map((byte) => `%${byte.toString(16).padStart(2, "0").toUpperCase()}`)
      .join("");
  const isWord = words.has(prefix) || /^\w+=\d+$/.test(prefix);
  return isWord ? encode(prefix) : prefix.replace(/[\s%\ufeff]/gu, encode);
}

export function hashOf(token: string): string {
  return digest("sha256", token);
}
