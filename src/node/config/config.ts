/**
 * The configuration of a node, read once at its start from flags and `SLCT_*` variables. Flags win.
 *
 * One message lists everything that is wrong, and contains no secret. The options themselves are in src/node/config/options.ts.
 */
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import type { ApiLimits } from "../../../api/rules.ts";
import { urlHost } from "../../../api/wire/addresses.ts";
import { parseAllow } from "../../../cluster/callbacks/guard.ts";
import { entryBytesMax } from "../../../cluster/codec.ts";
import type { Given, NodeConfig } from "../../../cluster/config.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { splitHostPort } from "../../../cluster/peers/dialer.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { nearest } from "../../../protocol/near.ts";
import { readBackupKeys } from "../backup-keys.ts";
import { absoluteUrl, isInside, localValuesOf, type StoreOptions } from "../stores.ts";
import { SecretError, type Option } from "./option-kinds.ts";
import { flagOf, options, variableOf, type OptionName, type Values } from "./options.ts";

export interface Config {
  readonly node: NodeConfig;
  readonly api: ApiConfig;
  readonly stores: StoreOptions;
  readonly logLevel: Values["logLevel"];
  readonly logFormat: Values["logFormat"];
  /** Values that the node lowers or ignores, for its log. */
  readonly warnings: readonly string[];
  /** The ports that lack protection. They keep the node from starting, but not a command from reading its options. */
  readonly exposures: readonly string[];
}

export interface ApiConfig {
  readonly host: string;
  readonly port: number;
  readonly limits: ApiLimits;
  readonly allowHosts: readonly string[];
  readonly tokensFile?: string;
  /** Files of the certificate and its key. Absent: plain HTTP. */
  readonly tls?: readonly [cert: string, key: string];
  /** How long a node that a balancer watches continues to serve after SIGTERM. */
  readonly drainMs: number;
  /** The maximum number of sessions. With 0, the node runs no host. */
  readonly hostSessions: number;
  readonly hostMemory: number;
}

/** `message` lists all problems, one per line. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(["the configuration is wrong:", ...problems.map((problem) => `  ${problem}`)].join("\n"));
    this.problems = problems;
  }
}

const names = Object.keys(options) as OptionName[];

type Variables = Readonly<Record<string, string | undefined>>;

/** @throws ConfigError with all problems at once */
export function parseConfig(source: { readonly argv: readonly string[]; readonly env: Variables }): Config {
  const problems: string[] = [];
  const variables = readVariables(source.env, new Set(names.map(variableOf)), problems);
  const flags = readFlags(source.argv, new Map(names.map((name) => [flagOf(name), options[name]])), problems);
  const values: Record<string, unknown> = {};
  for (const name of names) {
    const option: Option<unknown> = options[name];
    const given = flags.get(flagOf(name)) ?? variables.get(variableOf(name));
    const { written, spelling } = given ?? { written: option.default, spelling: `--${flagOf(name)}` };
    if (written !== undefined) values[name] = readOption(option, { written, spelling }, problems);
    else if (!given) problems.push(`--${flagOf(name)} (or ${variableOf(name)}) is missing: ${option.about}`);
  }
  readSecretsFile(values, problems);
  const keys = checkStores(values, source.env, problems);
  problems.push(...contradictions(values));
  const isGiven = (name: OptionName) => flags.has(flagOf(name)) || variables.has(variableOf(name));
  if (isGiven("peerTls") && values["peerTls"] === "require" && values["peerKeyFile"] === undefined)
    problems.push("--peer-key-file is missing: --peer-tls require needs a key");
  if (problems.length > 0) throw new ConfigError(problems);
  const config = assemble(values as Values);
  const { valuesTo = "", dataDir, backupIntervalMs } = values as Values;
  const writesLocal = absoluteUrl(valuesTo) === localValuesOf(dataDir);
  const given = givenOf(values as Values, isGiven);
  const node = { ...config.node, given: writesLocal ? { ...given, valuesTo: "" } : given };
  return { ...config, node, stores: { keys, writesLocal, backupIntervalMs } };
}

function givenOf(values: Values, isGiven: (name: OptionName) => boolean): Given {
  const ifGiven = <Name extends OptionName>(name: Name) => (isGiven(name) ? values[name] : undefined);
  const { backupTo = "", backupKeyFile = "", valuesTo = "" } = values;
  return present({
    retentionMs: ifGiven("retentionMs"),
    requestMemoryMs: ifGiven("requestMemoryMs"),
    attemptsMax: ifGiven("attemptsMax"),
    selectsMax: ifGiven("selectsMax"),
    callbackLeaseMs: ifGiven("callbackLeaseMs"),
    callbackRetryMs: ifGiven("callbackRetryMs"),
    backupKeepMs: ifGiven("backupKeep"),
    valuesKeepMs: ifGiven("valuesKeep"),
    backupTo: isGiven("backupTo") ? absoluteUrl(backupTo) : undefined,
    backupKeyFile: isGiven("backupKeyFile") ? backupKeyFile && resolve(backupKeyFile) : undefined,
    valuesTo: isGiven("valuesTo") ? absoluteUrl(valuesTo) : undefined,
  });
}

/** Reads the keys of callbacks, if they are in a file. */
function readSecretsFile(values: Partial<Values>, problems: string[]): void {
  const { callbackSecretsFile: file, callbackSecrets = [] } = values;
  if (file === undefined) return;
  const spelling = "--callback-secrets-file";
  if (callbackSecrets.length > 0) problems.push(`${spelling} and --callback-secrets are both given`);
  try {
    const secrets = readOption(options.callbackSecrets, { written: readFileSync(file, "utf8"), spelling }, problems);
    Object.assign(values, { callbackSecrets: secrets });
  } catch (error) {
    problems.push(`${spelling} cannot be read: ${(error as Error).message}`);
  }
}

/**
 * Checks the form of the URLs. It makes no request to a store: a node starts also while that is down.
 * @returns the keys of the backup
 */
function checkStores(values: Partial<Values>, env: Variables, problems: string[]): StoreOptions["keys"] {
  const { backupTo, backupKeyFile, valuesTo, dataDir } = values;
  const attempt = <T>(flag: string, read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      return void problems.push(`${flag}: ${(error as Error).message}`);
    }
  };
  if (
    backupTo &&
    attempt("--backup-to", () => openObjectStore(backupTo, env)) &&
    dataDir &&
    isInside(backupTo, dataDir)
  )
    problems.push("--backup-to is inside --data-dir, and would be lost with it: name another disk");
  const keys = attempt("--backup-key-file", () => readBackupKeys(backupKeyFile));
  if (valuesTo) attempt("--values-to", () => openObjectStore(valuesTo, env));
  return keys ?? [];
}

/** Options for data that go into one log entry. A larger value is allowed, but has no effect. */
const entryOptions = ["bodyBytesMax", "callbackResponseBytesMax"] as const;

function warningsOf(values: Values): string[] {
  return entryOptions
    .filter((name) => values[name] > entryBytesMax)
    .map((name) => `--${flagOf(name)} is ${values[name]}, but an entry of the log has at most ${entryBytesMax} bytes`);
}

/** Problems between values. A value that is wrong itself is absent here, and reported already. */
function contradictions(values: Partial<Values>): string[] {
  const ids = values.members?.map(({ id }) => id) ?? [];
  const peers = values.members?.map(({ peer }) => peer) ?? [];
  const above = (low: OptionName, high: OptionName, factor = 1) => {
    const a = values[low];
    const b = values[high];
    if (typeof a !== "number" || typeof b !== "number" || a * factor <= b) return [];
    return [
      `--${flagOf(high)} (${b}) must be at least ${factor === 1 ? "" : `${factor} times `}--${flagOf(low)} (${a})`,
    ];
  };
  const unless = (fine: boolean, problem: string) => (fine ? [] : [problem]);
  const { callbackTimeoutMs = 0, callbackLeaseMs = Infinity, callbackSlots, callbackSecrets, id } = values;
  return [
    ...above("tickMs", "heartbeatMs"),
    ...above("heartbeatMs", "electionTimeoutMs", 4),
    ...above("bodyBytesSoft", "bodyBytesMax"),
    ...above("callbackBackoffMs", "callbackBackoffMaxMs"),
    ...unless(
      callbackTimeoutMs < callbackLeaseMs,
      `--callback-timeout-ms (${callbackTimeoutMs}) must be below --callback-lease-ms (${callbackLeaseMs})`,
    ),
    ...unless(
      callbackSlots === undefined || callbackSlots === 0 || callbackSecrets?.length !== 0,
      "--callback-secrets (or SLCT_CALLBACK_SECRETS) is missing: callbacks are signed; --callback-slots 0 turns them off",
    ),
    ...unless(
      (values.tlsCert === undefined) === (values.tlsKey === undefined),
      "--tls-cert and --tls-key belong together",
    ),
    ...destinationProblems(values.callbackAllow ?? []),
    ...unless(values.join !== true || ids.length > 0, "--members must name this node when it joins: its addresses"),
    ...unless(new Set(ids).size === ids.length, "--members names an ID twice"),
    ...unless(new Set(peers).size === peers.length, "--members names a peer address twice"),
    ...unless(
      ids.length === 0 || id === undefined || ids.includes(id),
      `--members does not name this node, ${JSON.stringify(id)}`,
    ),
  ];
}

function destinationProblems(callbackAllow: readonly string[]): string[] {
  return callbackAllow.flatMap((destination) => {
    try {
      parseAllow([destination]);
      return [];
    } catch {
      return `--callback-allow must be a list of hosts, IP addresses and networks, without ports; ${JSON.stringify(destination)} is none`;
    }
  });
}

function assemble(values: Values): Omit<Config, "stores"> {
  const { id, port } = values;
  const host = values.host.replace(/^\[(.*)\]$/, "$1");
  const scheme = values.tlsCert === undefined ? "http" : "https";
  const alone = { id, peer: "127.0.0.1:0", api: `${scheme}://${urlHost(host)}:${port}` };
  const ticks = (ms: number) => Math.ceil(ms / values.tickMs);
  return {
    node: {
      ...pick(values, [
        "id",
        "clusterId",
        "dataDir",
        "tickMs",
        "requestTimeoutMs",
        "leaderGraceMs",
        "proposalsMax",
        "proposalBytesMax",
        "join",
        "founding",
        "waitsMax",
        "logSegmentBytes",
        "logTailBytes",
        "overlayBytesMax",
        "diskFreeMin",
        "eventsMax",
        "clusterVersionMax",
        "peerListen",
        "peerKeyFile",
        "peerTls",
      ]),
      members: values.members.length === 0 ? [alone] : values.members,
      electionTicks: ticks(values.electionTimeoutMs),
      heartbeatTicks: ticks(values.heartbeatMs),
      settings: settingsOf(values),
      callback: callbackOf(values),
    },
    api: {
      host,
      port,
      allowHosts: values.allowHost,
      ...(values.tlsCert !== undefined && { tls: [values.tlsCert, values.tlsKey ?? ""] }),
      ...(values.tokensFile !== undefined && { tokensFile: values.tokensFile }),
      ...pick(values, ["drainMs", "hostSessions", "hostMemory"]),
      limits: {
        ...pick(values, [
          "bodyBytesSoft",
          "idBytesMax",
          "jsonDepthMax",
          "jsonValuesMax",
          "selectsMax",
          "casesMax",
          "headersMax",
          "headerBytesMax",
          "receiveTimeoutMs",
          "waitMaxMs",
          "keepAliveMs",
        ]),
        bodyBytesMax: Math.min(values.bodyBytesMax, entryBytesMax),
      },
    },
    logLevel: values.logLevel,
    logFormat: values.logFormat,
    warnings: warningsOf(values),
    exposures: exposuresOf(values, (values.members.find((member) => member.id === id) ?? alone).peer),
  };
}

function settingsOf(values: Values): NodeConfig["settings"] {
  return {
    ...pick(values, ["attemptsMax", "retentionMs", "requestMemoryMs", "selectsMax", "callbackLeaseMs"]),
    callbackRetryMs: values.callbackRetryMs,
    backupKeepMs: values.backupKeep,
    valuesKeepMs: values.valuesKeep,
  };
}

function callbackOf(values: Values): NodeConfig["callback"] {
  return {
    slots: values.callbackSlots,
    urlSlots: values.callbackUrlSlots,
    timeoutMs: values.callbackTimeoutMs,
    responseBytesMax: Math.min(values.callbackResponseBytesMax, entryBytesMax),
    allow: values.callbackAllow,
    secrets: values.callbackSecrets,
    backoffMs: {
      first: values.callbackBackoffMs,
      max: values.callbackBackoffMaxMs,
      factor: values.callbackBackoffFactor,
      jitter: values.callbackJitter,
    },
  };
}

function pick<K extends OptionName>(values: Values, chosen: readonly K[]): Pick<Values, K> {
  return Object.fromEntries(chosen.map((name) => [name, values[name]])) as Pick<Values, K>;
}

interface Written {
  /** Undefined if the flag has no value. This is already reported. */
  readonly written: string | undefined;
  /** The flag or variable as the user wrote it, for messages. */
  readonly spelling: string;
}

/** The variables of clients. A node tolerates them, because one program may start a node and use it. */
const clientVariables: ReadonlySet<string> = new Set([
  "SLCT_TOKEN",
  "SLCT_TOKEN_FILE",
  "SLCT_ENDPOINTS",
  "SLCT_CONTEXT",
]);

type Declared = ReadonlyMap<string, Pick<Option<unknown>, "bare">>;

function strayText(word: string): string {
  const advice = word === "yes" || word === "no" ? `; a switch takes its value as in --join=${word}` : "";
  return `${shown(word)} belongs to no flag${advice}`;
}

/** @param declared options by flag, without `--` */
function readFlags(argv: readonly string[], declared: Declared, problems: string[]): Map<string, Written> {
  const { tokens } = parseArgs({
    args: [...argv],
    options: Object.fromEntries([...declared].map(([flag, { bare }]) => [flag, { type: bare ? "boolean" : "string" }])),
    strict: false,
    allowPositionals: true,
    tokens: true,
  });
  const flags = new Map<string, Written>();
  for (const token of tokens) {
    if (token.kind === "positional") problems.push(strayText(token.value));
    if (token.kind !== "option") continue;
    const { name, rawName, value } = token;
    const option = declared.get(name);
    if (option === undefined) problems.push(`${rawName} is not a known flag${hint(name, declared.keys(), "--")}`);
    else if (flags.has(name)) problems.push(`${rawName} is given twice`);
    else if (value === undefined && !option.bare) problems.push(`${rawName} has no value`);
    if (option !== undefined)
      flags.set(name, { written: value ?? (option.bare ? "yes" : undefined), spelling: rawName });
  }
  return flags;
}

/** @param known names of variables */
function readVariables(
  env: Readonly<Record<string, string | undefined>>,
  known: ReadonlySet<string>,
  problems: string[],
): Map<string, Written> {
  const variables = new Map<string, Written>();
  for (const [variable, value] of Object.entries(env)) {
    const isOther = clientVariables.has(variable) || isOfKubernetes(variable, value ?? "");
    if (!variable.startsWith("SLCT_") || value === undefined || isOther) continue;
    if (known.has(variable)) variables.set(variable, { written: value, spelling: variable });
    else problems.push(`${variable} is not a known variable${hint(variable, known, "")}`);
  }
  return variables;
}

/** The value of an option; undefined if it is invalid. */
function readOption<T>(
  option: Option<T>,
  { written, spelling }: { readonly written: string; readonly spelling: string },
  problems: string[],
): T | undefined {
  try {
    return option.read(written);
  } catch (error) {
    const given = written === "" || error instanceof SecretError ? "" : `; it is ${shown(written)}`;
    // Docker does not remove quotes in an --env-file.
    const quotes = /^(["']).*\1$/s.test(written) ? "; remove the quotes around it" : "";
    problems.push(`${spelling} must be ${(error as Error).message}${given}${quotes}`);
    return undefined;
  }
}

/**
 * Kubernetes sets variables for all services of a namespace in each pod. Those of a service `slct` or `slct-…` also begin
 * with SLCT_: SLCT_SERVICE_HOST, SLCT_PORT=tcp://…, SLCT_PORT_8081_TCP_ADDR.
 */
function isOfKubernetes(variable: string, value: string): boolean {
  if (/_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(variable)) return true;
  return variable.endsWith("_PORT") && /^(tcp|udp|sctp):\/\//.test(value);
}

function hint(name: string, known: Iterable<string>, before: string): string {
  const right = nearest(name, known);
  return right === undefined ? "" : `; use ${before}${right}`;
}

/** Hides secrets, because a user may have written one in the wrong place. */
function shown(written: string): string {
  return JSON.stringify(written.replace(/whsec_[^\s,"']+/g, "whsec_…"));
}

/**
 * Finds the ports that a node would serve to a network without protection. Such a node starts only with `--open`.
 *
 * One text for each such port, which says what to do. @param peer this node's address among the members
 */
function exposuresOf({ open, host, tokensFile, peerListen, peerKeyFile }: Values, peer: string): string[] {
  const links = peerListen ?? peer;
  const exposed = [
    tokensFile === undefined &&
      !isLoopback(host) &&
      `anyone who reaches the API at ${host} could read and change all runs. Give --tokens-file`,
    peerKeyFile === undefined &&
      !isLoopback(splitHostPort(links).host) &&
      `anyone who reaches ${links} could join the cluster and get its data. Give --peer-key-file`,
  ];
  const advice = "which slct init makes, or --open if you trust this network";
  return open ? [] : exposed.filter((text) => text !== false).map((text) => `${text}, ${advice}`);
}

function isLoopback(host: string): boolean {
  return /^(localhost|\[?::1\]?)$/i.test(host) || (isIP(host) === 4 && host.startsWith("127."));
}
