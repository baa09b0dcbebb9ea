/**
 * The folder of an embedded node. It is an ordinary data directory with a few more files, and this file tells it from
 * other folders.
 */
import { randomBytes } from "node:crypto";
import { accessSync, constants, existsSync, mkdirSync, readdirSync, realpathSync, statfsSync, statSync } from "node:fs";
import { join } from "node:path";
import { handOverName, ownValuesName } from "../../cluster/disk/directory.ts";
import { checkFinished, identityName, readIdentity, type Identity } from "../../cluster/disk/identity.ts";
import { hasAddress } from "../../cluster/members/start-check.ts";
import { SlctError } from "../../sdk/values/errors.ts";

/** The default folder differs from `.slct`, which `npm start` uses. */
export const defaultDir = ".slct-data";

export const fileNames = {
  endpoint: "endpoint.json",
  tokens: "tokens",
  log: "node.log",
  values: ownValuesName,
  /** `slct init --from` writes it. */
  handOver: handOverName,
} as const;

/** The first name that `slct init` gives, so that the folder fits into a cluster later. */
export const nodeId = "n1";

/** What a new folder may contain: the leftovers of a start that failed early, and the files of volumes and tools. */
const harmless = /^(node\.log(\.1)?|process-lock|endpoint\.json\.tmp|lost\+found|\.git(ignore|keep)|\.DS_Store)$/;

/** The form of the ID marks a folder as embedded, also one that a restore has made. */
export function newClusterId(): string {
  return `embedded-${randomBytes(8).toString("hex")}`;
}

export function isEmbeddedId(clusterId: string): boolean {
  return /^embedded-[0-9a-f]{16}$/.test(clusterId);
}

/**
 * Creates the folder if it is missing, and checks it.
 * @returns its path without symbolic links
 * @throws SlctError `bad_request`
 */
export function openFolder(dir: string): string {
  let problem: string | undefined;
  try {
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    const real = realpathSync(dir);
    accessSync(real, constants.W_OK);
    problem = problemOf(real);
    if (problem === undefined) return real;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const advice = code === "EACCES" ? ". The folder and its files must belong to the user of this program" : "";
    problem = `${dir} cannot be the folder of an embedded node: ${withOwnAdvice(message)}${advice}`;
  }
  throw new SlctError("bad_request", problem);
}

/** The message about a damaged folder advises to use the other nodes of its cluster. An embedded node has none. */
export function withOwnAdvice(message: string): string {
  const own = "restore its backup into a new folder, with slct restore --from URL --embedded DIR";
  return message.replace(/remove the node from the cluster and let it join .*? directory/, own);
}

/**
 * Why no embedded node may run in this folder; undefined if one may.
 * @throws Error if the folder cannot be read, or its identity is damaged
 */
export function problemOf(dir: string): string | undefined {
  checkFinished(dir);
  const names = readdirSync(dir);
  const identity = names.includes(identityName) ? readIdentity(dir) : undefined;
  const connect = "Connect to it with createClient({ endpoints, token })";
  if (names.includes("cluster.json"))
    return `${dir} has the local cluster of npm start or slct dev. ${connect}, or give embed another dir.`;
  if (identity !== undefined && !isEmbeddedId(identity.clusterId))
    return `${dir} is the data directory of node ${identity.nodeId} of cluster ${identity.clusterId}, which slct serve runs. ${connect}, or give embed another dir.`;
  if (identity !== undefined && hasGrown(identity))
    return `${dir} has become node ${identity.nodeId} of a cluster, which slct serve runs. ${connect} in place of embed.`;
  if (names.includes(fileNames.handOver))
    return (
      `slct init --from has given ${dir} to a cluster. ${connect} in place of embed. ` +
      `If that cluster has never run, you can delete ${join(dir, fileNames.handOver)} and continue with embed.`
    );
  if (identity !== undefined || names.includes(fileNames.endpoint)) return undefined;
  const other = names.find((name) => !harmless.test(name) && name !== fileNames.values);
  return (
    other && `${dir} has other files, such as ${other}. An embedded node needs a folder of its own: give another dir.`
  );
}

/** Whether the folder has an embedded node, which may be stopped. @throws Error as {@link problemOf} */
export function isEmbedded(dir: string): boolean {
  const hasNode = [identityName, fileNames.endpoint].some((name) => existsSync(join(dir, name)));
  return hasNode && problemOf(dir) === undefined;
}

/** A start writes a few small files, and a table of the last changes. */
const startBytes = 1024 * 1024;

export function isDiskFull(dir: string): boolean {
  try {
    const { blocks, bavail, bsize, files, ffree } = statfsSync(dir);
    // Some file systems report neither blocks nor files, and do not count as full.
    return (blocks > 0 && bavail * bsize < startBytes) || (files > 0 && ffree === 0);
  } catch {
    return false;
  }
}

/** A node that root starts there would write files that the owner's program cannot read. */
export function hasOtherOwner(dir: string): boolean {
  const owner = statSync(join(dir, identityName), { throwIfNoEntry: false })?.uid;
  return owner !== undefined && owner !== (process.geteuid?.() ?? owner);
}

/** A node that others can reach has an address, and a node that joined has no founders. */
function hasGrown({ members }: Identity): boolean {
  return members.length !== 1 || members.some(hasAddress);
}
