/**
 * The lines of the tokens file about people: their issuer, and the rights of their groups.
 *
 * ```
 * oidc:issuer    https://login.shop.example
 * oidc:client    slct
 * group:finance  signal expense/ read expense/
 * ```
 * They are in this file, so that they change without a restart, and the members compare them as they compare tokens.
 */
import { isProtected } from "../../login/issuer.ts";
import { isSignInWord, limits, parseRights, wordsByLine, writeSorted, type OnSlip, type Rights } from "./tokens.ts";

export interface SignInSettings {
  readonly issuer: string;
  readonly client: string;
  /** The claim that names a person. There is no fallback, which would give one person two names. */
  readonly name: "email" | "sub";
  /** The claim that lists the groups of a person. */
  readonly groups: string;
  readonly scope?: string;
}

export interface SignIn {
  readonly settings: SignInSettings;
  readonly groups: ReadonlyMap<string, Rights>;
}

const isOneWord = (value: string) => /^\S+$/.test(value);

/** The check of each setting, and what it expects. No message repeats a value, which may be a secret in the wrong place. */
const checks: Readonly<Record<keyof SignInSettings, readonly [(value: string) => boolean, string]>> = {
  issuer: [
    (value) => /^[^\s?#@]+$/.test(value) && isProtected(value),
    "a URL with https://, or with http:// on loopback, and without a password or a query",
  ],
  client: [isOneWord, "the ID of the client, and no secret"],
  name: [(value) => value === "email" || value === "sub", "email or sub"],
  groups: [isOneWord, "the name of one claim"],
  scope: [(value) => value.split(" ").includes("openid"), "a list of scopes that includes openid"],
};

/**
 * @returns undefined if the file names no issuer
 * @throws Error with all problems, one per line
 */
export function parseSignIn(text: string, onSlip: OnSlip = () => undefined): SignIn | undefined {
  const problems: string[] = [];
  const given: Record<string, string> = {};
  const groups = new Map<string, Rights>();
  for (const [at, line] of wordsByLine(text).entries()) {
    const remarkAt = line.findIndex((word) => word.startsWith("#"));
    const [first = "", ...words] = remarkAt === -1 ? line : line.slice(0, remarkAt);
    if (!isSignInWord(first)) continue;
    const name = first.slice(first.indexOf(":") + 1);
    try {
      if (first.startsWith("oidc:")) addSetting(given, name, words);
      else addGroup(groups, name, words, (slip) => onSlip(`line ${at + 1}: ${slip}`));
    } catch (error) {
      problems.push(`line ${at + 1}: ${(error as Error).message}`);
    }
  }
  if (problems.length > 0) throw new Error(problems.join("\n"));
  const { issuer, client } = given;
  if (issuer !== undefined && client !== undefined)
    return { settings: { issuer, client, name: "email", groups: "groups", ...given }, groups };
  // The file is used, so that the removal of either line ends all sign-ins.
  if (groups.size + Object.keys(given).length > 0)
    onSlip(`nobody can sign in, because there is no line oidc:${issuer === undefined ? "issuer" : "client"}`);
  return undefined;
}

function addSetting(given: Record<string, string>, name: string, words: readonly string[]): void {
  if (!Object.hasOwn(checks, name))
    throw new Error(`oidc:${name} is no setting: oidc:${Object.keys(checks).join(", oidc:")}`);
  if (name in given) throw new Error(`oidc:${name} is in an earlier line too`);
  const [isValid, expected] = checks[name as keyof SignInSettings];
  if (!isValid(words.join(" "))) throw new Error(`oidc:${name} takes ${expected}`);
  given[name] = words.join(" ");
}

function addGroup(groups: Map<string, Rights>, written: string, words: readonly string[], onSlip: OnSlip): void {
  if (written === "") throw new Error("the name of a group follows group: without a space");
  const name = decodedName(written);
  if (groups.has(name)) throw new Error(`group:${written} is in an earlier line too`);
  // The rights of the second line would otherwise go to the first group.
  if (words.some((word) => isSignInWord(word.replace(/^.*[/*](?=group:|oidc:)/, "")) && !word.endsWith(":")))
    throw new Error(`group:${written} has another line among its rights. In a prefix, write %3A for that colon`);
  if (words.some((word) => /^[0-9a-f]{64}$/i.test(word)))
    throw new Error(`group:${written} has a SHA-256: a group has none, and a token needs a line of its own`);
  groups.set(name, parseRights(words, onSlip));
}

function decodedName(written: string): string {
  try {
    return decodeURIComponent(written);
  } catch {
    throw new Error(`group:${written} is not well encoded: % is %25`);
  }
}

/**
 * Joins the rights of groups. A further group never takes anything away, so a limit holds only if all groups have it, and
 * the highest one counts.
 */
export function unionOf(all: readonly Rights[]): Rights {
  const joined = (prefixesOf: (rights: Rights) => readonly string[] | undefined) => [
    ...new Set(all.flatMap((rights) => prefixesOf(rights) ?? [])),
  ];
  const start = joined((rights) => rights.start);
  const signal = joined((rights) => rights.signal);
  const highest = limits.map((limit) => [limit, Math.max(...all.map((rights) => rights[limit] ?? Infinity))] as const);
  return {
    read: joined((rights) => rights.read),
    write: joined((rights) => rights.write),
    ...(start.length > 0 && { start }),
    ...(signal.length > 0 && { signal }),
    metrics: all.some((rights) => rights.metrics),
    admin: all.some((rights) => rights.admin),
    ...Object.fromEntries(highest.filter(([, most]) => Number.isFinite(most))),
  };
}

/** The lines by which members compare their sign-in. */
export function signInLines(signIn: SignIn | undefined): string[] {
  if (signIn === undefined) return [];
  return [
    ...Object.entries(signIn.settings).map(([name, value]) => `oidc:${name} ${value}`),
    ...[...signIn.groups].map(([name, rights]) => `group:${encodeURIComponent(name)} ${writeSorted(rights)}`),
  ];
}
