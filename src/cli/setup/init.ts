/**
 * `slct init`: a folder for each machine, with its variables (`slct.env`) and the secrets that all nodes share.
 */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { dirname, join } from "node:path";
import type { Address } from "../../../raft/types.ts";
import { parseConfig } from "../../node/config/config.ts";
import { parseSettings, type Settings } from "../../node/config/settings-file.ts";
import { machineOf } from "../input/arguments.ts";
import { UsageError } from "../errors.ts";
import { readText } from "../input/input.ts";
import { newToken } from "../../node/new-token.ts";

type Variables = Record<string, string | undefined>;
export interface Options {
  readonly out: string;
  readonly clusterId?: string;
  readonly join?: string;
  readonly valuesTo?: string;
}

/** A node that has run alone, and becomes the first machine. The others join it. */
export interface Origin {
  readonly dir: string;
  readonly nodeId: string;
  /** The options that the operator has added to the file. All nodes get them. */
  readonly settings: Variables;
}

/** @throws UsageError */
export function readSettings(file: string): Settings {
  // `readText` explains why a file cannot be read. Its result is not used, because it drops a byte order mark.
  readText(file);
  try {
    return parseSettings(readFileSync(file, "utf8"));
  } catch (error) {
    throw new UsageError(`${file}: ${(error as Error).message}`);
  }
}

/** @returns what the user has to do next */
export function init(hosts: readonly string[], options: Options, origin?: Origin): string {
  const { out, clusterId, join: other, valuesTo } = options;
  if (other !== undefined && valuesTo !== undefined)
    throw new UsageError("--join does not take --values-to", "The new node gets the store of the others.");
  if (other !== undefined && (hosts.length > 1 || !hosts[0]?.includes("=")))
    throw new UsageError("--join takes one machine with a new ID", "For example: slct init n4=10.0.0.4 --join n1");
  const machines = hosts.map((host, n) => machineOf(host.includes("=") ? host : `n${n + 1}=${host}`));
  if (origin !== undefined) refuseDuplicates(machines);
  if (origin !== undefined && machines[0]?.id !== origin.nodeId)
    throw new UsageError(`the first machine gets the folder, so its ID must be ${origin.nodeId}`);
  const members = machines.map(memberOf).join(",");
  const admin = newToken("admin", { admin: true });
  const shared = other
    ? { ...readSettings(join(other, "slct.env")).variables, SLCT_JOIN: "yes" }
    : newCluster(clusterId, { ...origin?.settings, ...(valuesTo && { SLCT_VALUES_TO: valuesTo }) });
  const secrets = { "peer-keys": randomBytes(32).toString("hex"), tokens: admin.Line };
  const files = new Map<string, string>(other ? [] : [[join(out, "admin.token"), admin.Token]]);
  for (const machine of machines) {
    const joins = origin !== undefined && machine.id !== origin.nodeId && { SLCT_JOIN: "yes" };
    const env = { ...shared, ...joins, ...variablesOf(machine), SLCT_MEMBERS: origin ? memberOf(machine) : members };
    // The settings of another node may name files that this machine does not have.
    if (!other) parseConfig({ argv: [], env });
    const lines = Object.entries(env).map(([name, value = ""]) => `${name}=${quoted(value)}`);
    files.set(join(out, machine.id, "slct.env"), lines.join("\n"));
    for (const [name, made] of Object.entries(secrets))
      files.set(join(out, machine.id, name), other ? readText(join(other, name)) : made);
  }
  writeNew(files);
  const commands = other ? machines.flatMap(additionOf) : startOf(machines, join(out, "admin.token"), origin);
  return [
    ...(other ? [copiedText(other)] : []),
    ...(origin ? [originText(origin, shared)] : []),
    ...machines.map(({ id, api }) => `Copy the files of ${join(out, id)} to /etc/slct/ on ${new URL(api).hostname}.`),
    "Test them there, and start the node:\n  slct check --settings /etc/slct/slct.env",
    `Then, here:\n  ${commands.join("\n  ")}\n`,
  ].join("\n");
}

/** A node that joins has only itself in its settings, so the check of those settings cannot find a duplicate. */
function refuseDuplicates(machines: readonly Address[]): void {
  const names = machines.flatMap(({ id, peer, api }) => [`the ID ${id}`, `the address ${peer}`, `the URL ${api}`]);
  const duplicate = names.find((name, at) => names.indexOf(name) !== at);
  if (duplicate !== undefined) throw new UsageError(`two machines have ${duplicate}`, "Give each machine its own.");
}

const waitCommand = "slct wait --healthy";

/** The commands that follow the start of the nodes. A command waits for all nodes of its context, so those must be members. */
function startOf(machines: readonly Address[], tokenFile: string, origin: Origin | undefined): string[] {
  const contextOf = (members: readonly Address[]) =>
    `slct context set prod --endpoints ${members.map(({ api }) => api).join(",")} --token-file ${quoted(tokenFile)}`;
  if (origin === undefined || machines.length === 1) return [contextOf(machines), waitCommand];
  return [contextOf(machines.slice(0, 1)), waitCommand, ...machines.slice(1).flatMap(additionOf), contextOf(machines)];
}

function additionOf(machine: Address): string[] {
  return [`slct member add ${quoted(memberOf(machine))}`, waitCommand];
}

function memberOf({ id, peer, api }: Address): string {
  return `${id}=${peer}=${api}`;
}

function originText({ dir, nodeId, settings }: Origin, shared: Variables): string {
  const names = Object.keys(settings).join(", ");
  return [
    `${dir} is now node ${nodeId} of a cluster, and embed refuses it. Let your programs call createClient in its place.`,
    ...(names === ""
      ? []
      : [`All nodes have its options: ${names}. Give them the files and credentials that these need.`]),
    `Copy all that is in it to ${shared["SLCT_DATA_DIR"]} on the first machine, for the user who runs the node.`,
  ].join("\n");
}

/** The folder may be older than the files on the nodes, and an old tokens file revives the tokens that were removed. */
function copiedText(folder: string): string {
  return (
    `The settings, peer-keys and tokens are copies of those in ${folder}. If you have changed them on the nodes since,\n` +
    "take the files from /etc/slct/ of a running node instead: a token that you removed there would be valid again."
  );
}

function newCluster(id = `slct-${randomBytes(4).toString("hex")}`, own: Variables = {}): Variables {
  return {
    SLCT_CLUSTER_ID: id,
    SLCT_FOUNDING: "all",
    SLCT_DATA_DIR: "/var/lib/slct",
    SLCT_TOKENS_FILE: "/etc/slct/tokens",
    SLCT_PEER_KEY_FILE: "/etc/slct/peer-keys",
    ...(!own["SLCT_CALLBACK_SECRETS_FILE"] && { SLCT_CALLBACK_SECRETS: `whsec_${randomBytes(32).toString("base64")}` }),
    ...own,
  };
}

function variablesOf({ id, peer, api }: Address): Variables {
  const { hostname, port, protocol } = new URL(api);
  const isSecure = protocol === "https:";
  return {
    SLCT_ID: id,
    SLCT_HOST: listening(hostname).replace("[::]", "::"),
    SLCT_PORT: port || (isSecure ? "443" : "80"),
    SLCT_PEER_LISTEN: peer.replace(/.*(?=:)/, listening),
    SLCT_ENDPOINTS: api,
    ...(isSecure && { SLCT_TLS_CERT: "/etc/slct/cert.pem", SLCT_TLS_KEY: "/etc/slct/key.pem" }),
  };
}

/** Many machines resolve their own name to a loopback address, so a node with a name listens on all addresses, of both families. */
function listening(host: string): string {
  return isIP(host) || host.startsWith("[") || host === "localhost" ? host : "[::]";
}

/** For shells and systemd. Docker would keep the quotes, so they are used only if necessary. */
function quoted(text: string): string {
  return /^[\w.,:=+/@[\]-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

function writeNew(files: ReadonlyMap<string, string>): void {
  const taken = [...files.keys()].find(existsSync);
  if (taken) throw new UsageError(`${taken} exists already`, "Choose another folder with --out.");
  for (const [file, text] of files) {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(file, `${text}\n`, { mode: 0o600, flag: "wx" });
  }
}
