/**
 * The file of `--tokens-file`: one token a line, with its name, its rights and the SHA-256 of its text.
 *
 * ```
 * # name  rights                            sha256
 * shop    write order/ paid- read catalog/  9f86d081884c7d65…
 * web     start order/                      2c26b46b68ffc68f…
 * desk    signal order/ read order/         fcde2b2edba56bf4…
 * grafana metrics                           60303ae22b998861…
 * ```
 * sign-in.ts reads the lines about people.
 */
import { hash as digest } from "node:crypto";
import { memberIdPattern } from "../wire/addresses.ts";

/** What a token may do. An empty prefix stands for all names, of states and channels alike. */
export interface Rights {
  readonly read: readonly string[];
  /** The token can also read these names. */
  readonly write: readonly string[];
  /** The token can start runs with these prefixes, but neither read nor change them. Absent if there are none. */
  readonly start?: readonly string[];
  /** The token can send signals and requests to runs with these prefixes. Absent if there are none. */
  readonly signal?: readonly string[];
  readonly metrics: boolean;
  /** The right to everything: all names, the cluster, its members and backups. */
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
  /** It is the ID token of a person (people.ts), and has no line in the file. */
  readonly isPerson?: true;
}

/**
 * Receives each slip in the file that a node tolerates. The token then has no more rights than its writer can have
 * meant.
 */
export type OnSlip = (text: string) => void;

const hashPattern = /^[0-9a-f]{64}$/i;
/** The SHA-256 at the end of a line, also with the name of the next line joined to it. */
const lineEndPattern = /^[0-9a-f]{64}([\w.-]*)$/i;
/** A word that begins a remark in this or another kind of file. */
const remarkPattern = /^(#|;|\(|\/\/|\/\*|--$)|#$/;

/** @throws Error with all problems, one per line */
export function parseTokens(text: string, onSlip: OnSlip = () => undefined): Token[] {
  const problems: string[] = [];
  const tokens: Token[] = [];
  const rightsByName = new Map<string, string>();
  const nameByHash = new Map<string, string>();
  const lines = wordsByLine(text);
  for (const [at, words] of lines.entries()) {
    const [first = "#"] = words;
    if (first.startsWith("#") || isSignInWord(first)) continue;
    const report = (slip: string) => onSlip(`line ${at + 1}: ${slip}`);
    try {
      const token = parseLine(words, report);
      const { name, hash } = token;
      const rights = writeRights(token.rights);
      // Two lines may have the same name, so that an operator can replace a token without a pause.
      if ((rightsByName.get(name) ?? rights) !== rights) throw new Error(`${name} has other rights in an earlier line`);
      const other = nameByHash.get(hash) ?? name;
      if (other !== name) report(`${name} has the same token as ${other}, and takes its place`);
      rightsByName.set(name, rights);
      nameByHash.set(hash, name);
      tokens.push(token);
    } catch (error) {
      problems.push(`line ${at + 1}: ${(error as Error).message}`);
    }
  }
  // An editor may have emptied the file before it writes it.
  if (tokens.length + problems.length === 0 && !lines.some(([first = ""]) => isSignInWord(first)))
    problems.push("there is no token");
  if (problems.length > 0) throw new Error(problems.join("\n"));
  return tokens;
}

export function wordsByLine(text: string): string[][] {
  return text.split(/\r\n?|\n/).map((line) => line.replace(/^\ufeff/, "").match(/\S+/g) ?? []);
}

/** Whether a line that begins with this word is about people. The name of a token has no colon. */
export function isSignInWord(word: string): boolean {
  return /^(oidc|group):/.test(word);
}

function parseLine([name = "", ...words]: readonly string[], onSlip: OnSlip): Token {
  if (!memberIdPattern.test(name)) throw new Error("a name has 1–64 letters, digits, dots, dashes or underscores");
  const remarked = words.findIndex((word, at) => hashPattern.test(word) && words[at + 1]?.startsWith("#") === true);
  const hashAt = remarked === -1 ? words.length - 1 : remarked;
  const hash = words[hashAt] ?? "";
  // The message does not quote the word, because somebody may have written the token itself there.
  if (!hashPattern.test(hash)) throw new Error(`${name} has no SHA-256 at its end: 64 hexadecimal digits`);
  if (hasLineEnd(words.slice(0, hashAt)))
    throw new Error(`${name} has a SHA-256 and a second token among its rights: put each token on a line of its own`);
  if (remarked !== -1 && hashPattern.test(words.at(-1) ?? "")) onSlip("the SHA-256 in the remark is no token");
  return { name, rights: parseRights(words.slice(0, hashAt), onSlip), hash: hash.toLowerCase() };
}

/** Whether a SHA-256, a name and a right follow each other, as they do where two lines are joined. */
function hasLineEnd(words: readonly string[]): boolean {
  return words.some((word, at) => {
    const joined = lineEndPattern.exec(word)?.[1];
    if (joined === undefined) return false;
    const [name = "", right = ""] = joined === "" ? words.slice(at + 1) : [joined, words[at + 1]];
    const isRight =
      right === "start" ||
      right === "signal" ||
      misspelt(right) !== undefined ||
      limits.some((limit) => right.startsWith(`${limit}=`));
    return memberIdPattern.test(name) && isRight;
  });
}

export const limits = ["rate", "waits", "states"] as const;

/**
 * `start` is a right only before `read` and `write`. Behind them it is a prefix, so that existing files keep their
 * meaning. `signal` is a prefix only as the last word.
 * @throws Error
 */
export function parseRights(words: readonly string[], onSlip: OnSlip = () => undefined): Rights {
  const names = { read: [] as string[], write: [] as string[] };
  const start: string[] = [];
  const signal: string[] = [];
  const flags = { metrics: false, admin: false };
  const numbers: { [Limit in (typeof limits)[number]]?: number } = {};
  let list: string[] | undefined;
  let isRemark = false;
  for (const [at, word] of words.entries()) {
    const [, limit, count] = /^(\w+)=(\d{1,9})$/.exec(word) ?? [];
    const numbered = limits.find((one) => one === limit);
    // A limit only takes rights away, so it also counts in a remark.
    if (numbered !== undefined && Number(count) > 0) numbers[numbered] = Number(count);
    else if (isRemark) continue;
    else if (word === "read" || word === "write") list = names[word];
    else if (word === "start" && (list === undefined || list === signal)) list = start;
    else if (word === "signal" && (list === undefined || at < words.length - 1)) list = signal;
    else if (word === "metrics" || word === "admin") flags[word] = true;
    else if (list === undefined)
      throw new Error(`"${word}" is no right: read, write, metrics, admin, rate=, waits=, states=, start, signal`);
    else {
      const slip = slipIn(word);
      if (slip !== undefined) onSlip(`"${word}" ${slip}${adviceFor(word)}`);
      if (isLateStart(words, at, list)) onSlip(lateStartSlip);
      isRemark = remarkPattern.test(word);
      if (misspelt(word) === "read") list = names.read;
      if (!isRemark) list.push(word === "*" ? "" : readPrefix(word));
    }
  }
  return { ...names, ...(start.length > 0 && { start }), ...(signal.length > 0 && { signal }), ...flags, ...numbers };
}

const lateStartSlip = `"start" is a right only before read and write. If it is a prefix, write %73tart`;

/** In `write a/ start b/`, the writer hardly means to allow all changes of `b/`. */
function isLateStart(words: readonly string[], at: number, earlier: readonly string[]): boolean {
  return words[at] === "start" && earlier.length > 0 && /[/:*]$/.test(words[at + 1] ?? "");
}

/**
 * Gives no advice for a word that looks like a token, because the log would no longer hide the token in its encoded
 * form.
 */
function adviceFor(word: string): string {
  return word.startsWith("slct_") ? "" : `. If it is a prefix, write ${writePrefix(word)}`;
}

/** Why the word is hardly meant as a prefix; undefined if it may be. */
function slipIn(word: string): string | undefined {
  if (remarkPattern.test(word)) return "begins a remark, which gives no right and belongs after the SHA-256";
  if (/^(rate|wait|state)s?([=:][\w.,+-]*(\/s)?)$|^\w+=\d+$|^=/i.test(word) && !word.endsWith(":"))
    return "is no limit: these are rate=, waits= and states=, with a whole number above 0";
  if (misspelt(word) !== undefined) return `is not the right ${misspelt(word)}`;
  if (/^-*(read|write|signal|metrics|admin)=./i.test(word))
    return "is no right: a space separates a right from its prefixes";
  if (lineEndPattern.test(word)) return "looks like a SHA-256: a line has one, at its end";
  if (/^slct_[\w-]{43}$/.test(word)) return "looks like a token: the file has only its SHA-256";
  if (/,|;$/.test(word)) return "is one prefix: only spaces separate prefixes";
  if (/["'`\p{Pi}\p{Pf}]/u.test(word)) return "has quotes, which count as part of the prefix";
  if (/.\*|\*./.test(word)) return "has a *, which stands for all names only if it is alone";
  return /[\p{Cf}\p{Cc}\ufffd]/u.test(word) ? "has an invisible or damaged character" : undefined;
}

const rightNames = ["read", "write", "signal", "metrics", "admin"] as const;

/** The right that the word is, apart from capitals, the dashes of a flag, a final =, "only" or two letters that changed places. */
function misspelt(word: string): string | undefined {
  const plain = word.toLowerCase().replace(/^--?|(-?only|=)$/g, "");
  const swapped = (right: string, at: number) => right.slice(0, at) + right[at + 1] + right[at] + right.slice(at + 2);
  return rightNames.find(
    (right) => right === plain || [...right.slice(1)].some((_, at) => swapped(right, at) === plain),
  );
}

function readPrefix(word: string): string {
  try {
    return decodeURIComponent(word);
  } catch {
    throw new Error(`"${word}" is not well encoded: % is %25`);
  }
}

export function writeRights({ start = [], signal = [], read, write, metrics, admin, ...counts }: Rights): string {
  const list = (right: string, prefixes: readonly string[]) =>
    prefixes.length === 0 ? [] : [right, ...prefixes.map(writePrefix).map(withoutLateStart)];
  const numbers = limits.flatMap((name) => (counts[name] === undefined ? [] : [`${name}=${counts[name]}`]));
  return [
    ...(admin ? ["admin"] : []),
    ...(metrics ? ["metrics"] : []),
    ...numbers,
    ...list("signal", signal),
    ...list("start", start),
    ...list("read", read),
    ...list("write", write),
  ].join(" ");
}

function withoutLateStart(word: string, at: number, words: readonly string[]): string {
  return isLateStart(words, at, words.slice(0, at)) ? "%73tart" : word;
}

/** Percent-encodes, as in a path, the characters of a prefix that the parser would read as something else. */
function writePrefix(prefix: string): string {
  if (prefix === "") return "*";
  const encode = (character: string) =>
    [...new TextEncoder().encode(character)]
      .map((byte) => `%${byte.toString(16).padStart(2, "0").toUpperCase()}`)
      .join("");
  const written = prefix.replace(/[\s%#;,*"'`=\p{Pi}\p{Pf}\p{Cf}\p{Cc}\ufffd]/gu, encode);
  if (prefix !== "*" && slipIn(prefix) === undefined) return prefix.replace(/[\s%]/gu, encode);
  return slipIn(written) === undefined ? written : written.replace(/^./u, encode);
}

export function hashOf(token: string): string {
  return digest("sha256", token);
}

/** Equal for the same rights in any order. */
export function writeSorted(rights: Rights): string {
  const lists = Object.entries(rights).filter((entry): entry is [string, string[]] => Array.isArray(entry[1]));
  const sorted = { ...rights, ...Object.fromEntries(lists.map(([right, list]) => [right, list.toSorted()])) };
  return writeRights(sorted);
}

/**
 * Equal for two lists if they give the same rights to the same tokens, in any order.
 * @param otherLines what the file says about people
 */
export function fingerprintOf(tokens: readonly Token[], otherLines: readonly string[] = []): string {
  const lines = tokens.map(({ name, rights, hash }) => `${name} ${writeSorted(rights)} ${hash}`);
  return hashOf([...new Set([...lines, ...otherLines])].sort().join("\n")).slice(0, 16);
}
