/**
 * All options of a node, with unit, range, default and meaning.
 *
 * The parser, `--help` and docs/configuration.md use this table. `electionTimeoutMs` is the flag
 * `--election-timeout-ms` and the environment variable `SLCT_ELECTION_TIMEOUT_MS`.
 */
import { defaultLimits } from "../../../api/rules.ts";
import { settingRows, type SettingKey } from "../../../protocol/http/config.ts";
import { oldestVersion, newestVersion } from "../../../protocol/frozen/versions.ts";
import {
  address,
  bytes,
  choice,
  decimal,
  duration,
  flag,
  hostName,
  integer,
  list,
  member,
  name,
  path,
  secret,
  text,
  url,
  type Option,
} from "./option-kinds.ts";

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const hourMs = 3_600_000;
const countMax = 10_000_000;

function rangeOf(key: Exclude<SettingKey, "backupTo" | "backupKeyFile" | "valuesTo">): Record<"min" | "max", number> {
  const { min, max } = settingRows[key];
  return { min, max };
}

export const options = {
  id: name("ID of this node"),
  clusterId: name("ID of the cluster; nodes of other clusters cannot connect"),
  dataDir: text({ unit: "path", about: "directory for the log and the records of this node; created if missing" }),
  members: list({
    item: member,
    default: "",
    unit: "id=host:port=url, …",
    about:
      "all members of a new cluster, including this one, each with its ID, its address for the other nodes, and the URL of its API. Without it, the node founds a cluster of one; restart it with its own addresses here before others join",
  }),
  join: flag("at the first start, join a running cluster instead of founding one"),
  founding: choice(["majority", "all"], {
    default: "all",
    about:
      "how many of `--members` must meet to found the cluster. With `majority`, nodes that lost their disks can found an empty cluster while one with the data is away",
  }),
  clusterVersionMax: integer("version", {
    default: newestVersion,
    min: oldestVersion,
    max: newestVersion,
    advice: `without this option, an older cluster rises to version ${oldestVersion} and cannot go back: see docs/upgrades.md`,
    about:
      "newest [cluster version](upgrades.md#the-cluster-version) that this node agrees to. Set it to the current one before an upgrade, to keep the way back",
  }),
  peerListen: address({
    about: "address that this node listens on for the other nodes, if it is not its address in `--members`",
  }),
  peerKeyFile: path({
    about:
      "file with the keys that encrypt the [links between the nodes](security.md#between-the-nodes). The node reads it again when it changes",
  }),
  peerTls: choice(["allow", "require"], {
    default: "require",
    about:
      "whether a node with a key file admits nodes without the key. Give `allow` only while you add a key to a cluster",
  }),
  host: text({
    default: "127.0.0.1",
    unit: "host",
    about: "address that the API listens on. `::` means all addresses, of IPv4 and IPv6",
  }),
  port: integer("port", { default: 8081, min: 0, max: 65_535, about: "port of the API; 0: any free port" }),
  allowHost: list({
    item: hostName,
    default: "",
    unit: "host, …",
    about:
      "DNS names under which [web browsers](security.md#web-pages) may reach the API, besides `localhost` and the names of the members",
  }),
  tokensFile: path({
    about:
      "file with the [tokens](security.md#tokens) of clients and their rights. The node reads it again when it changes. Without it, anyone may do everything",
  }),
  tlsCert: path({
    about: "certificate for HTTPS, with its chain (PEM). The node reads it again when it changes",
  }),
  tlsKey: path({ about: "private key of `--tls-cert` (PEM)" }),
  open: flag(
    "start even if the API has no tokens, or the links between the nodes have no key, at an address other than loopback",
  ),
  logLevel: choice(["trace", "debug", "info", "warn", "error", "fatal", "silent"], {
    default: "info",
    about: "lowest level of the log lines on stderr; a node writes none below `info`",
  }),
  logFormat: choice(["json", "text"], { default: "json", about: "format of the log lines" }),

  tickMs: integer("ms", {
    default: 25,
    min: 5,
    max: 1000,
    about: "resolution of the timers for elections and heartbeats",
  }),
  heartbeatMs: integer("ms", { default: 100, min: 5, max: 10_000, about: "interval of the leader's heartbeats" }),
  electionTimeoutMs: integer("ms", {
    default: 600,
    min: 50,
    max: 60_000,
    about: "a follower starts an election after one to two times this time without a heartbeat",
  }),
  requestTimeoutMs: integer("ms", {
    default: 10_000,
    min: 100,
    max: 600_000,
    about: "a request gets 504 after this time, not counting its `wait`",
  }),
  leaderGraceMs: integer("ms", {
    default: 2000,
    min: 0,
    max: 600_000,
    about: "after this time without a leader, requests get `no_leader` at once",
  }),
  proposalsMax: integer("count", {
    default: 4096,
    min: 1,
    max: countMax,
    about: "largest number of writes that wait for their commit on this node; more get 503",
  }),
  proposalBytesMax: bytes({
    default: 64 * mebibyte,
    min: mebibyte,
    max: 4096 * mebibyte,
    about: "largest total size of the writes that wait for their commit; more get 503",
  }),
  waitsMax: integer("count", {
    default: 10_000,
    min: 1,
    max: countMax,
    about: "largest number of requests that wait on this node; more get 503",
  }),

  attemptsMax: integer("count", {
    default: 10,
    ...rangeOf("attemptsMax"),
    about:
      "a state is paused after this many deliveries without a commit. For states with a callback, `--callback-retry-ms` applies instead",
  }),
  retentionMs: integer("ms", {
    default: 168 * hourMs,
    ...rangeOf("retentionMs"),
    about: "how long a `done` or `failed` state is kept. A new time also applies to states that have ended",
  }),
  requestMemoryMs: integer("ms", {
    default: 24 * hourMs,
    ...rangeOf("requestMemoryMs"),
    about: "how long the response to a Request-Id is remembered. A new value applies to later requests",
  }),
  selectsMax: integer("count", {
    default: defaultLimits.selectsMax,
    ...rangeOf("selectsMax"),
    about: "largest number of selects of one state",
  }),
  casesMax: integer("count", {
    default: defaultLimits.casesMax,
    min: 1,
    max: 65_536,
    about: "largest number of cases of one select",
  }),

  callbackSlots: integer("count", {
    default: 64,
    min: 0,
    max: 10_000,
    about: "largest number of concurrent callbacks of this node; with 0 it makes none",
  }),
  callbackUrlSlots: integer("count", {
    default: 16,
    min: 1,
    max: 10_000,
    about: "largest number of concurrent callbacks of this node to one URL; lower it for a small receiver",
  }),
  callbackLeaseMs: integer("ms", {
    default: 30_000,
    ...rangeOf("callbackLeaseMs"),
    about: "lease of a state while its callback runs",
  }),
  callbackRetryMs: integer("ms", {
    default: 24 * hourMs,
    ...rangeOf("callbackRetryMs"),
    about:
      "how long a failing callback is tried before its state is paused. A state can set [its own limit](states.md#callbacks)",
  }),
  callbackTimeoutMs: integer("ms", {
    default: 10_000,
    min: 100,
    max: hourMs,
    about: "longest time of one callback; it must be shorter than the lease",
  }),
  callbackResponseBytesMax: bytes({
    default: 4 * mebibyte,
    min: kibibyte,
    max: 64 * mebibyte,
    about: "largest response to a callback, at most 19.9 MiB",
  }),
  callbackAllow: list({
    item: (item) => item,
    default: "",
    unit: "host, IP or CIDR, …",
    about: "private destinations that callbacks may reach (`127.0.0.0/8`, `::1`, `hooks.internal`)",
  }),
  callbackSecrets: list({
    item: secret,
    default: "",
    isNeeded: true,
    unit: "whsec_<base64>, …",
    about:
      "keys that sign callbacks, the current one first; not needed with `--callback-slots 0` or a file. Use the environment variable: flags are visible in the list of processes",
  }),
  callbackSecretsFile: path({ about: "file with the keys of `--callback-secrets`" }),
  callbackBackoffMs: integer("ms", {
    default: 1000,
    min: 10,
    max: hourMs,
    about: "backoff after the first failed callback of a state",
  }),
  callbackBackoffMaxMs: integer("ms", {
    default: 300_000,
    min: 10,
    max: 24 * hourMs,
    about: "longest backoff between two callbacks of a state",
  }),
  callbackBackoffFactor: decimal({
    default: 2,
    min: 1,
    max: 10,
    about: "each backoff is this many times as long as the one before",
  }),
  callbackJitter: decimal({
    default: 0.2,
    min: 0,
    max: 1,
    about: "random part of a backoff: with 0.2 it is up to 20 % shorter or longer",
  }),

  backupTo: url({
    about: "where the [continuous backup](backup.md) goes: `s3://bucket/prefix` or `file:/folder`",
  }),
  backupKeyFile: path({
    about: "file with the keys that encrypt the continuous backup; the first one encrypts new objects",
  }),
  backupKeep: duration({
    default: "7d",
    min: "1s",
    about: "how far back a restore reaches; older objects are deleted",
  }),
  backupIntervalMs: integer("ms", {
    default: 1000,
    min: 50,
    max: hourMs,
    about: "time between two uploads of the log",
  }),

  valuesTo: url({
    about:
      "where [large values](backup.md#large-values) go: `s3://bucket/prefix`, or a `file:/folder` that all nodes share",
  }),
  valuesKeep: duration({
    default: "9d",
    min: "1s",
    about:
      "a large value is deleted when no run has needed it for this long. Backups keep what they need. " +
      "With less than an hour, a value can be deleted just before a run stores its reference",
  }),

  hostSessions: integer("count", {
    default: 256,
    min: 0,
    max: 5000,
    about:
      "largest number of [sessions](scaling.md#hosts) of workers in other languages; more get 503. With 0 the node has no host",
  }),
  hostMemory: bytes({
    default: 512 * mebibyte,
    min: 64 * mebibyte,
    max: 65_536 * mebibyte,
    about: "largest heap of the thread that serves these sessions; the first session starts it",
  }),

  logSegmentBytes: bytes({
    default: 16 * mebibyte,
    min: mebibyte,
    max: 1024 * mebibyte,
    about: "size of one log file; 64 MiB is better if requests are large",
  }),
  logTailBytes: bytes({
    default: 64 * mebibyte,
    min: 0,
    max: 1024 * 1024 * mebibyte,
    about:
      "how much old log is kept. A member that is behind by less catches up from the log, otherwise from a snapshot",
  }),
  diskFreeMin: bytes({
    default: 512 * mebibyte,
    min: 0,
    max: 1024 * 1024 * 1024 * mebibyte,
    about:
      "free disk space below which the node raises the [alarm](operations.md#alarms) `disk_low`, at most a tenth of the disk. With 0 it is not checked",
  }),
  overlayBytesMax: bytes({
    default: 32 * mebibyte,
    min: mebibyte,
    max: 4096 * mebibyte,
    about: "size of the changed records that stay in memory before they are written to disk",
  }),
  eventsMax: integer("count", {
    default: 65_536,
    min: 1,
    max: countMax,
    about: "number of recent events that the node keeps for event streams",
  }),

  bodyBytesMax: bytes({
    default: defaultLimits.bodyBytesMax,
    min: kibibyte,
    max: 64 * mebibyte,
    about: "largest request body, at most 19.9 MiB; a larger one gets 413",
  }),
  bodyBytesSoft: bytes({
    default: defaultLimits.bodyBytesSoft,
    min: kibibyte,
    max: 64 * mebibyte,
    about: "a larger request body gets a warning header",
  }),
  idBytesMax: bytes({ default: defaultLimits.idBytesMax, min: 16, max: 4096, about: "longest ID of a state" }),
  jsonDepthMax: integer("levels", {
    default: defaultLimits.jsonDepthMax,
    min: 8,
    max: 1000,
    about: "deepest nesting of a request body",
  }),
  jsonValuesMax: integer("count", {
    default: defaultLimits.jsonValuesMax,
    min: 100,
    max: countMax,
    about: "largest number of JSON values in a request body. `Data` may have this many for each 256 KiB",
  }),
  headersMax: integer("count", {
    default: defaultLimits.headersMax,
    min: 20,
    max: 1000,
    about: "largest number of headers of a request; more get 431",
  }),
  headerBytesMax: bytes({
    default: defaultLimits.headerBytesMax,
    min: 4 * kibibyte,
    max: mebibyte,
    about: "largest size of all headers of a request; larger ones get 431",
  }),
  receiveTimeoutMs: integer("ms", {
    default: defaultLimits.receiveTimeoutMs,
    min: 100,
    max: 600_000,
    about: "a request gets 408 if it has not fully arrived after this time",
  }),
  waitMaxMs: integer("ms", {
    default: defaultLimits.waitMaxMs,
    min: 1000,
    max: 60_000,
    about: "longest `wait`; keep it below the timeout of proxies, which is 60 s in nginx and 50 s in HAProxy",
  }),
  keepAliveMs: integer("ms", {
    default: defaultLimits.keepAliveMs,
    min: 1000,
    max: 3_600_000,
    about: "an idle connection is closed after this time; keep it above the idle time of proxies and clients",
  }),
  drainMs: integer("ms", {
    default: 7000,
    min: 0,
    max: 600_000,
    about:
      "after SIGTERM, a node that a [balancer](production.md#proxies-and-monitoring) watches keeps serving for this time, while `/readyz` responds with 503",
  }),
} satisfies Record<string, Option<unknown>>;

export type OptionName = keyof typeof options;
export type Values = { readonly [K in OptionName]: ReturnType<(typeof options)[K]["read"]> };

/** `electionTimeoutMs` → `election-timeout-ms` */
export function flagOf(option: string): string {
  return option.replace(/[A-Z]/g, (storedSignal) => `-${storedSignal.toLowerCase()}`);
}

/** `electionTimeoutMs` → `SLCT_ELECTION_TIMEOUT_MS` */
export function variableOf(option: string): string {
  return `SLCT_${flagOf(option).replaceAll("-", "_").toUpperCase()}`;
}
