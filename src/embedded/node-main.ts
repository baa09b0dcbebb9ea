/**
 * The process of an embedded node: `node-main.js DIR FINGERPRINT`, with its settings in `SLCT_*` variables. It takes the
 * folder, and then runs the program of every node. launch.ts starts it, and reads its standard output and exit code.
 */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf } from "../../api/access/tokens.ts";
import type { OpenLinks } from "../../cluster/assemble.ts";
import { replaceFile } from "../../cluster/disk/directory.ts";
import { readIdentity } from "../../cluster/disk/identity.ts";
import { StorageError } from "../../cluster/disk/storage-error.ts";
import { closedLinks } from "../../cluster/links.ts";
import { freePorts, isFree } from "../node/free-ports.ts";
import { newToken } from "../node/new-token.ts";
import { idleSignals } from "../node/signals.ts";
import { readEndpoint, writeEndpoint, type Endpoint } from "./endpoint-file.ts";
import { saltVariable } from "./fingerprint.ts";
import { fileNames, isEmbeddedId, newClusterId, nodeId, problemOf } from "./folder.ts";
import { findInstallation } from "./installation.ts";
import { rotateLog } from "./log-file.ts";
import { exitLocked } from "./messages.ts";
import type { Settings } from "./settings.ts";
import { Users } from "./users.ts";

const exitFailed = 70;
/** How often the node looks at its folder. It is less than the time that another node needs to open a new one. */
const watchMs = 200;

/** The node is alone, so it opens no port for peers. */
const noLinks: OpenLinks = () => Promise.resolve({ ...closedLinks, close: async () => {}, queuedBytes: () => 0 });

const [, main = ""] = process.argv;
const [dir = "", fingerprint = ""] = process.argv.splice(2);
process.umask(0o077);
for (const signal of idleSignals) process.on(signal, () => undefined);
// The program that started the node may have ended.
process.stdout.on("error", () => undefined);
try {
  await run();
  process.stdout.write("\n");
} catch (error) {
  if (error instanceof StorageError && error.kind === "in_use") process.exit(exitLocked);
  process.stdout.write(reasonOf(error as Error), () => process.exit(exitFailed));
}

/** The message of LevelDB is general, and its cause names the file and the fault. */
function reasonOf({ message, cause }: Error): string {
  return cause instanceof Error && !message.includes(cause.message) ? `${message}: ${reasonOf(cause)}` : message;
}

async function run(): Promise<void> {
  const lock = await (await import("../../cluster/disk/lock.ts")).lockDirectory(dir);
  // This keeps the lock from the garbage collector, which would release it.
  process.once("exit", () => lock);
  const problem = problemOf(dir);
  if (problem !== undefined) throw new Error(problem);
  await checkBackup();
  const users = new Users({ dir, fingerprint });
  const endpoint = await takeFolder(users);
  const hasSecrets = Object.keys(endpoint.settings).some((name) => name.startsWith("SLCT_CALLBACK_SECRETS"));
  if (!hasSecrets) process.env["SLCT_CALLBACK_SLOTS"] ??= "0";
  process.argv.push(
    ...["--id", nodeId, "--cluster-id", endpoint.clusterId, "--data-dir", dir],
    ...["--port", String(endpoint.port), "--tokens-file", join(dir, fileNames.tokens), "--drain-ms", "0"],
  );
  placeValues(endpoint.settings);
  setInterval(() => {
    watchFolder(endpoint);
    if (!existsSync(main)) users.onUninstalled();
  }, watchMs);
  const { runProgram } = await import("../node/program.ts");
  // With only one token the lines of changes tell nothing, and they would push all others out of the log.
  const stop = await runProgram({
    isEmbedded: true,
    openLinks: noLinks,
    audits: false,
    onStopping: () => users.onStopping(),
    onLog: (fields, message) => users.onLog(fields, message),
  });
  users.serve((reason) => {
    watchFolder(endpoint);
    stop?.(reason);
  });
}

/** It comes before the first file of the folder, so that a restore can still fill it. */
async function checkBackup(): Promise<void> {
  const { SLCT_BACKUP_TO: url, SLCT_BACKUP_KEY_FILE: keyFile } = process.env;
  const isKnown = readIdentity(dir) !== undefined && readEndpoint(dir)?.settings["SLCT_BACKUP_TO"] === url;
  if (!url || isKnown) return;
  const { checkEmbedded } = await import("../node/lost-data.ts");
  await checkEmbedded({ dir, url, keyFile, isEmbeddedId }, process.env);
}

/** Large values go into the folder, unless the program names a store. Those that are in the folder stay readable. */
function placeValues({ SLCT_VALUES_TO: named = "" }: Settings): void {
  if (named === "") process.env["SLCT_VALUES_TO"] = `file:${join(dir, fileNames.values)}`;
}

/** Writes the files of an embedded folder. From then on, programs wait for this node and start no other. */
async function takeFolder(users: Users): Promise<Endpoint> {
  const before = readEndpoint(dir);
  const settings = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith("SLCT_")));
  const processToken = newToken("embedded", { admin: true }).Token;
  const endpoint: Endpoint = {
    release: findInstallation().release,
    pid: process.pid,
    clusterId: readIdentity(dir)?.clusterId ?? before?.clusterId ?? newClusterId(),
    port: await choosePort(settings["SLCT_PORT"], before?.port),
    token: before?.token ?? newToken("embedded", { admin: true }).Token,
    settings: settings as Settings,
    fingerprint,
    salt: process.env[saltVariable],
    processToken,
    control: await users.listen(),
  };
  writeEndpoint(dir, endpoint);
  const lines = [endpoint.token, processToken].map((token) => `embedded admin ${hashOf(token)}\n`);
  replaceFile(join(dir, fileNames.tokens), lines.join(""));
  if (!existsSync(join(dir, ".gitignore"))) writeFileSync(join(dir, ".gitignore"), "*\n");
  return endpoint;
}

async function choosePort(given: string | undefined, before: number | undefined): Promise<number> {
  if (given !== undefined) {
    if (await isFree(Number(given))) return Number(given);
    throw new Error(`port ${given} is in use or not allowed. Give embed another port, or none`);
  }
  if (before !== undefined && (await isFree(before))) return before;
  const [port = 0] = await freePorts(1, new Set());
  return port;
}

/**
 * People delete or move the folder to begin again, while the node still waits for its next program. A normal shutdown
 * would then write into the new folder at the same path, so the process ends at once.
 */
function watchFolder({ control }: Endpoint): void {
  rotateLog(join(dir, fileNames.log));
  try {
    if (readEndpoint(dir)?.control.key !== control.key) process.exit(exitFailed);
  } catch {
    // A failed read, for example without free file descriptors, does not show that the folder is gone.
  }
}
