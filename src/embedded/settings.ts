/**
 * The options that a program gives to its node: their check, and the environment in which they reach the node.
 */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { nearest } from "../../protocol/near.ts";
import { SlctError } from "../../sdk/values/errors.ts";
import { options, variableOf, type OptionName, type Values } from "../node/config/options.ts";

/** The folder decides these, or they make sense only in a cluster that the network can reach. */
const managed = [
  ...(["id", "clusterId", "dataDir", "members", "join", "founding", "peerListen", "peerKeyFile", "peerTls"] as const),
  ...(["host", "tokensFile", "tlsCert", "tlsKey", "open", "drainMs"] as const),
];

/** Options of a node (docs/configuration.md), in camel case. Each one takes its value, or the text of its flag. */
export type NodeOptions = {
  readonly [Name in Exclude<OptionName, (typeof managed)[number]>]?:
    Extract<Values[Name], number | boolean | readonly string[]> | string | undefined;
};

/** Options as the variables of a node, such as `SLCT_PORT`. */
export type Settings = Readonly<Record<string, string>>;

export type Environment = Readonly<Record<string, string | undefined>>;

/** @throws SlctError `bad_request` with all problems. A running node is never replaced for options that fail here */
export function settingsOf(given: Readonly<Record<string, unknown>>): Settings {
  const settings: Record<string, string> = {};
  const problems: string[] = [];
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue;
    const text = textOf(name, value);
    const problem = problemOf(name, text);
    if (problem !== undefined) problems.push(problem);
    // Port 0 means any port, which is the default here.
    else if (name !== "port" || Number(text) !== 0) settings[variableOf(name)] = text ?? "";
  }
  if (problems.length > 0)
    throw new SlctError("bad_request", `The options of embed are wrong: ${problems.join("; ")}.`);
  return settings;
}

/** Undefined for a value that no option takes. */
function textOf(name: string, value: unknown): string | undefined {
  if (typeof value === "boolean") return value ? "yes" : "no";
  // As everywhere in the SDK, a duration without a unit is in milliseconds.
  if (typeof value === "number") return options[name as OptionName]?.unit === "time" ? `${value}ms` : String(value);
  if (Array.isArray(value)) return value.join(",");
  if (typeof value !== "string") return undefined;
  // Another program may start the node again, in another working directory.
  if (/^file:[^/]/.test(value)) return `file:${resolve(value.slice("file:".length))}`;
  return name.endsWith("File") && value !== "" ? resolve(value) : value;
}

/** The message never repeats the value, because that may be a secret. */
function problemOf(name: string, text: string | undefined): string | undefined {
  if (managed.some((one) => one === name))
    return `an embedded node has no option ${name}: it runs alone on the loopback address, with its own token`;
  if (!Object.hasOwn(options, name)) {
    const right = nearest(name, ["dir", "client", "release", ...Object.keys(options)]);
    return `${name} is not an option of a node. ${right ? `Use ${right}` : "Options of the client belong into `client`"}`;
  }
  if (text === undefined) return `${name} must be a string, a number, a boolean or a list`;
  const isUrl = /^(s3:\/\/|file:)./.test(text);
  if (options[name as OptionName].unit === "URL" && text !== "" && !isUrl)
    return `${name} must be s3://BUCKET/PREFIX or file:FOLDER`;
  if (name.endsWith("File") && text !== "" && !existsSync(text)) return `${name} names a file that does not exist`;
  try {
    options[name as OptionName].read(text);
    return undefined;
  } catch (error) {
    return `${name} must be ${(error as Error).message}`;
  }
}

const places = ["backupTo", "backupKeyFile", "valuesTo"] as const;
const keepTimes = ["retentionMs", "backupKeep", "valuesKeep"] as const;

/**
 * Adds to the settings of a program those of the folder's last node that protect the data, if the program omits them.
 * Without them the node would delete something earlier, lose its large values, or stop its backup.
 */
export function withGuards(own: Settings, last: Settings): Settings {
  const isLonger = (name: (typeof keepTimes)[number]) => {
    const { read, default: usual } = options[name];
    return read(last[variableOf(name)] ?? String(usual)) > read(String(usual));
  };
  const guards = [...places, ...keepTimes.filter(isLonger)].map(variableOf);
  return { ...Object.fromEntries(Object.entries(last).filter(([variable]) => guards.includes(variable))), ...own };
}

/** The names of the options that differ. */
export function differences(one: Settings, other: Settings): string[] {
  return Object.keys(options).filter((name) => one[variableOf(name)] !== other[variableOf(name)]);
}

export function hasBucket(settings: Settings): boolean {
  return Object.values(settings).some((value) => value.startsWith("s3:"));
}

/** Variables for clients, and those with which debuggers, loaders, `node --watch` and `node:cluster` take over a process. */
const ofProgram = /^(SLCT_|NODE_(OPTIONS|CHANNEL_\w+|UNIQUE_ID|V8_COVERAGE)$|WATCH_REPORT_DEPENDENCIES$)/;

/** Under Plug'n'Play, a process finds its packages only with these options. Yarn quotes a path that has spaces. */
const ofYarn =
  /--(require|import|(experimental-)?loader)[ =]("[^"]*\.pnp\.(loader\.m|c)?js"|\S*\.pnp\.(loader\.m|c)?js)/g;

/** The node has another working directory, because that of the program may be deleted with its deployment. */
const ofPath = /^(AWS_\w+_FILE|NODE_EXTRA_CA_CERTS|SSL_CERT_FILE)$/;

/** The environment of the node: that of the program, in which the settings replace all `SLCT_*` variables. */
export function environmentOf(settings: Settings, env: Environment): Environment {
  const passed: Record<string, string | undefined> = {};
  for (const [name, value] of Object.entries(env))
    if (!ofProgram.test(name)) passed[name] = value && ofPath.test(name) ? resolve(value) : value;
  const loaders = env["NODE_OPTIONS"]?.match(ofYarn)?.join(" ");
  return { ...passed, ...(loaders && { NODE_OPTIONS: loaders }), ...settings };
}
