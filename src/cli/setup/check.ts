/**
 * `slct check`: tries what a node needs at its start. It leaves the data directory as it was.
 */
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join, resolve } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";
import { urlHost } from "../../../api/wire/addresses.ts";
import type { NodeConfig } from "../../../cluster/config.ts";
import { findIdentity, readIdentity } from "../../../cluster/disk/identity.ts";
import { skewMsMax } from "../../../cluster/health/cluster-clock.ts";
import { spaceOf } from "../../../cluster/health/disk-space.ts";
import { valuesPrefixOf } from "../../../cluster/values/names.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import { parseConfig } from "../../node/config/config.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { readCertificate, readPeerKeys, readTokens, type Reader } from "../../node/files.ts";
import { listeningHost } from "../../../cluster/peers/dialer.ts";
import { withMountCheck } from "../../node/mounted-folders.ts";
import { localValuesOf } from "../../node/stores.ts";
import { readSettings } from "./init.ts";
import { readText } from "../input/input.ts";
import type { Columns, Output } from "../output/output.ts";
import { sizeText } from "../output/text.ts";
import { hideSecrets } from "../../../sdk/values/errors.ts";

type Finding = Readonly<Record<"Check" | "Result" | "Detail", string>>;

/** A problem that does not keep the node from starting. */
class Warning extends Error {}

/** The warning begins at the same time as the alert of deploy/slct.rules.yml. */
const certificateWarnMs = 21 * 86_400_000;
const responseMs = 2000;
const clockSamples = 22;
const sampleMs = 50;
const sample = Buffer.from("slct check\n");
const columns: Columns<Finding> = {
  CHECK: (one) => one.Check,
  RESULT: (one) => one.Result,
  DETAIL: (one) => one.Detail,
};

/** @returns the exit code @throws ConfigError */
export async function check(
  out: Output,
  argv: readonly string[],
  settings: string | undefined,
  signal: AbortSignal,
): Promise<number> {
  const file = settings ? readSettings(settings) : { variables: process.env, warnings: [] };
  const env = { ...storeVariables(), ...file.variables };
  const config = parseConfig({ argv, env });
  const { node, api, stores, warnings } = config;
  const { backupTo, valuesTo } = node.given ?? {};
  const open = (url: string) => withMountCheck(openObjectStore(url, env), node, false);
  const { tokensFile, tls } = api;
  const { peerKeyFile, members, id } = node;
  const doubts = [...file.warnings, ...warnings];
  const checks: Record<string, () => string | Promise<string>> = {
    settings: () => {
      if (config.exposures.length > 0) throw new Error(config.exposures.join("; "));
      if (doubts.length > 0) throw new Warning(doubts.join("; "));
      return `node ${id} of cluster ${node.clusterId}`;
    },
  };
  if (tokensFile) checks["tokens"] = () => checkTokens(tokensFile);
  if (peerKeyFile) checks["peer keys"] = () => `${checked(readPeerKeys, [peerKeyFile]).length} in ${peerKeyFile}`;
  if (tls) checks["certificate"] = () => checkCertificate(tls);
  checks["disk"] = () => checkDisk(node);
  if (backupTo) checks["backup"] = () => checkBackup(open(backupTo), stores.keys.length > 0, node, signal);
  if (valuesTo || stores.writesLocal)
    checks["large values"] = () => checkValues(open(valuesTo || localValuesOf(node.dataDir)), node, signal);
  checks["API port"] = () => checkPort(`${urlHost(api.host)}:${api.port}`, node);
  for (const member of members) {
    if (member.id === id) checks["peer port"] = () => checkPort(node.peerListen ?? member.peer, node);
    else checks[`clock of ${member.id}`] = () => checkClock(member.api);
  }
  const running = Object.entries(checks).map(async ([Check, run]): Promise<Finding> => {
    try {
      return { Check, Result: "ok", Detail: await run() };
    } catch (error) {
      return {
        Check,
        Result: error instanceof Warning ? "warning" : "failed",
        Detail: hideSecrets((error as Error).message),
      };
    }
  });
  const findings = await Promise.all(running);
  await out.write(out.list(findings, columns, ({ Check }) => Check));
  return findings.some(({ Result }) => Result === "failed") ? 1 : 0;
}

/** Reads the files, and also refuses the problems for which a running node would only raise an alarm. */
function checked<T>(reader: Reader<T>, files: readonly string[]): T {
  const { value, problems } = reader(
    files.map((file) => readText(file)),
    Date.now(),
  );
  if (problems.length > 0) throw new Error(problems.join("; "));
  return value;
}

/** It does not ask the issuer, whose outage must not keep a node from starting. */
function checkTokens(file: string): string {
  const { tokens, signIn } = checked(readTokens, [file]);
  const people = signIn && `, and ${countText(signIn.groups.size, "group")} of ${signIn.settings.issuer}`;
  return `${tokens.length} in ${file}${people ?? ""}`;
}

function checkCertificate(files: readonly string[]): string {
  const { endMs } = checked(readCertificate, files);
  const text = `valid until ${new Date(endMs).toISOString()}`;
  if (endMs - Date.now() < certificateWarnMs) throw new Warning(`only ${text}`);
  return text;
}

async function checkDisk({ dataDir, clusterId, id, diskFreeMin }: NodeConfig): Promise<string> {
  findIdentity(dataDir, clusterId, id);
  let dir = resolve(dataDir);
  while (!existsSync(dir)) dir = dirname(dir);
  const probe = join(dir, `.slct-check-${process.pid}`);
  const beganMs = performance.now();
  try {
    writeFileSync(probe, new Uint8Array(4096), { flag: "wx", flush: true });
  } finally {
    rmSync(probe, { force: true });
  }
  const syncMs = performance.now() - beganMs;
  const { freeBytes, sizeBytes } = await spaceOf(dir);
  const free = `${sizeText(freeBytes)} free in ${dir}`;
  if (freeBytes < Math.min(diskFreeMin, sizeBytes / 10)) throw new Error(`${free}, less than --disk-free-min`);
  return `${free}, a synced write took ${syncMs.toFixed(1)} ms`;
}

/** A node that has a settings file still gets the credentials of its store from the environment. */
function storeVariables(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("SLCT_")));
}

async function checkBackup(
  objects: ObjectStore,
  isEncrypted: boolean,
  { clusterId }: NodeConfig,
  signal: AbortSignal,
): Promise<string> {
  const text = await checkStore(objects, `${clusterId}/`, signal, (key) => objects.put(key, sample, { signal }));
  return isEncrypted ? `${text}, encrypted` : text;
}

function checkValues(objects: ObjectStore, { clusterId }: NodeConfig, signal: AbortSignal): Promise<string> {
  const sha256 = createHash("sha256").update(sample).digest("hex");
  const upload = { bytes: sample.length, sha256, chunks: Readable.from([sample]) };
  return checkStore(objects, valuesPrefixOf(clusterId), signal, (key) => objects.putStream(key, upload, { signal }));
}

/** Tries each of the four calls that a node needs, on an object of its own. */
async function checkStore(
  objects: ObjectStore,
  prefix: string,
  signal: AbortSignal,
  put: (key: string) => Promise<void>,
): Promise<string> {
  const key = `${prefix}check-${randomUUID()}`;
  const options = { signal };
  await put(key);
  try {
    const isListed = (await objects.list(key, options)[Symbol.asyncIterator]().next()).done !== true;
    if (!isListed || (await objects.get(key, options)) === undefined)
      throw new Error(`${objects.url} does not show an object that was just written`);
  } finally {
    await objects.delete(key, options);
  }
  return `can write, list, read and delete at ${objects.url}`;
}

/** The port stays open until the command ends, so that two equal ports in the settings collide. */
async function checkPort(address: string, node: NodeConfig): Promise<string> {
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const server = createServer((socket) => socket.destroy()).unref();
  try {
    await once(server.listen(Number(port), listeningHost(host)), "listening");
  } catch (error) {
    const isInUse = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
    if (isInUse && (await seemsToRun(node))) throw new Warning(`${address} is in use, probably by this node`);
    throw error;
  }
  return `${address} is free`;
}

/** Operators check the settings of a running node before they restart it. Only a token would show a node's ID. */
async function seemsToRun({ dataDir, clusterId, id, members }: NodeConfig): Promise<boolean> {
  const identity = readIdentity(dataDir);
  const own = members.find((member) => member.id === id);
  if (identity?.clusterId !== clusterId || identity.nodeId !== id || own === undefined) return false;
  return (await healthOf(own.api))?.headers.has("slct-ready") === true;
}

function healthOf(api: string): Promise<Response | undefined> {
  return fetch(`${api}/healthz`, { signal: AbortSignal.timeout(responseMs) }).catch(() => undefined);
}

/** The `Date` of a response needs no token, but has whole seconds. Each sample narrows the range of the difference. */
async function checkClock(api: string): Promise<string> {
  let lowMs = -Infinity;
  let highMs = Infinity;
  for (let n = 0; n < clockSamples; n++) {
    const askedMs = Date.now();
    const response = await healthOf(api);
    const dateMs = Date.parse(response?.headers.get("date") ?? "");
    if (Number.isNaN(dateMs)) throw new Warning(`not compared: ${api} does not respond`);
    lowMs = Math.max(lowMs, dateMs - Date.now());
    highMs = Math.min(highMs, dateMs + 1000 - askedMs);
    await pause(sampleMs);
  }
  const skewMs = Math.max(lowMs, -highMs);
  if (skewMs > skewMsMax) throw new Error(`differs by ${skewMs} ms or more: check the time service of both machines`);
  return `within ${Math.max(Math.abs(lowMs), Math.abs(highMs))} ms of this one`;
}
