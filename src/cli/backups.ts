/**
 * `slct backup` and `slct restore`. After an error, neither leaves a file behind.
 */
import { statSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { move, syncDirectory } from "../../cluster/disk/directory.js";
import {
  checkUnused,
  inspectArchive,
  restoreNode,
  type Inspected,
  type NewNode,
} from "../../cluster/snapshots/restore.js";
import { rescue } from "../../cluster/rescue.js";
import { SlctError } from "../../sdk/client.js";
import { randomHex } from "../../sdk/client/request.js";
import { ConfigError, parseConfig } from "../config.js";
import { newEmbeddedNode } from "../embedded/new-node.js";
import { flagOf, variableOf } from "../options.js";
import { fetchArchive, isStoreUrl, verify, withArchive, type Moment, type Source } from "./continuous-backup.js";
import { Unfinished, UsageError } from "./errors.js";
import { readSettings } from "./init.js";
import type { Invocation } from "./invocation.js";
import type { Output } from "./output.js";
import type { Shell } from "./shell.js";

const downloadsMax = 3;
/** A node writes its records to its disk before it answers. */
const firstByteMs = 60_000;
const rescueHint = "To rescue all that a node has, stop it and run: slct backup --data-dir DIR FILE";

export async function backUp(shell: Shell, file: string, stale?: boolean): Promise<void> {
  if (/^s3:\/\//.test(file))
    throw new UsageError(
      "this command saves to a file",
      "For a continuous backup, start the nodes with --backup-to URL",
    );
  const { archive, summary } = await save(file, (partial) => download(shell, partial, stale));
  await shell.out.done(summary, file, described(archive));
  if (stale) shell.out.warn(`This backup may lack acknowledged writes at the end of the log. ${rescueHint}\n`);
}

/** `slct backup --data-dir`: needs no running node. */
export async function backUpDirectory(out: Output, file: string, dataDir: string): Promise<void> {
  const { archive, summary, made } = await save(file, (partial) => rescue({ dataDir, file: partial }));
  const { nodeId, term, index, unconfirmed } = made;
  await out.done({ ...summary, Term: term, Unconfirmed: unconfirmed }, file, described(archive));
  const lines = [
    `The log of ${nodeId} ends at term ${term}, index ${index}. Of several survivors, take the highest term, then index.`,
    `Warning: writes that ${nodeId} had not received are lost, and unacknowledged writes may appear ` +
      `(${unconfirmed} entries were not known to be committed).`,
    `Next, with a new cluster ID: slct restore --from ${file}`,
  ];
  out.warn(`${lines.join("\n")}\n`);
}

/** Replaces `file` only by an archive that is complete and valid. */
async function save<T>(file: string, write: (partial: string) => Promise<T>) {
  if (file === "-" || statSync(file, { throwIfNoEntry: false })?.isFile() === false)
    throw new UsageError(`${file} is not a file`, "For example: slct backup prod.slctarc");
  const partial = `${file}.${randomHex(4)}.partial`;
  try {
    const made = await write(partial);
    const archive = { ...(await inspectArchive(partial)), file };
    await move(partial, file);
    await syncDirectory(dirname(file));
    return { made, archive, summary: { File: file, Index: archive.header.index, Records: archive.trailer.records } };
  } finally {
    await rm(partial, { force: true });
  }
}

async function download({ out, requester, signal }: Shell, file: string, stale?: boolean): Promise<void> {
  const { headers } = await requester.send("GET", "/healthz", { signal });
  if (!stale && headers.get("slct-ready") === "false")
    out.warn(`The node is not ready, and the backup may wait for a leader. ${rescueHint}\n`);
  const call = { path: "/cluster/backup", query: stale ? { consistency: "stale" } : {}, timeoutMs: firstByteMs };
  for (let tries = 0; tries < downloadsMax; tries++) {
    try {
      const { body } = await requester.transport.open({ method: "GET", ...call, signal });
      return await writeFile(file, body ?? "", { mode: 0o600, flush: true });
    } catch (error) {
      if (error instanceof SlctError && error.code === "no_leader")
        throw new Unfinished(error, `Or add --stale. ${rescueHint}`);
      // `fetch` reports a broken connection as a TypeError.
      if (!(error instanceof TypeError)) throw error;
    }
  }
  throw new SlctError("unreachable", `the connection broke ${downloadsMax} times during the backup`);
}

/** `slct backup verify` and `slct restore --check`. */
export async function check(
  out: Output,
  invocation: Invocation,
  from: string,
  moment: Moment,
  settings?: string,
): Promise<void> {
  if (!isStoreUrl(from)) return out.write(`${described(await inspectArchive(fileOf(from, moment)))}\n`);
  const variables = variablesIn(settings);
  const fromCluster = moment.fromCluster ?? variables[variableOf("clusterId")];
  invocation.exitCode = await verify(out, sourceOf(from, { ...moment, fromCluster }, variables, invocation));
}

function variablesIn(settings: string | undefined): Variables {
  return settings === undefined ? {} : readSettings(settings).variables;
}

type Variables = Record<string, string>;
type NodeFlags = Partial<Record<"dataDir" | "id" | "clusterId" | "members", string>>;

interface Restore extends Moment, NodeFlags {
  readonly from: string;
  readonly to?: string;
  readonly embedded?: string;
  readonly check?: true;
  readonly settings?: string;
}

export async function restore(out: Output, invocation: Invocation, options: Restore): Promise<void> {
  const { from, to, embedded, check: isCheck, settings, at, index, fromCluster, backupKeyFile, ...flags } = options;
  const moment = { at, index, fromCluster, backupKeyFile };
  const file = isStoreUrl(from) ? undefined : fileOf(from, { ...moment, to });
  if (isCheck) return check(out, invocation, from, moment, settings);
  const variables = variablesIn(settings);
  const source = sourceOf(from, moment, variables, invocation);
  if (to !== undefined) return restoreFile(out, source, to);
  if ((file ?? settings ?? embedded) === undefined && Object.keys(flags).length === 0)
    throw new UsageError("say where the restore goes", "Add --to FILE, --settings FILE, or --embedded DIR");
  const node = embedded === undefined ? newNodeOf(flags, variables) : newEmbeddedNode(embedded);
  await checkUnused(node.dataDir);
  if (file !== undefined) await restoreDirectory(await inspectArchive(file), from, node);
  else
    await withArchive({ ...source, newClusterId: node.clusterId }, (archive, { url }) =>
      restoreDirectory(archive, url, node),
    );
}

function sourceOf(url: string, moment: Moment, variables: Variables, { env, stop }: Invocation): Source {
  return { ...moment, url, env: { ...env, ...variables }, signal: stop.signal };
}

/** @param urlFlags the flags that only a URL takes @throws UsageError */
function fileOf(from: string, urlFlags: object): string {
  if (statSync(from, { throwIfNoEntry: false })?.isDirectory())
    throw new UsageError(
      `${from} is a directory`,
      `Make a backup from it first: slct backup --data-dir ${from} FILE. If it is a continuous backup, write file:${from}`,
    );
  const [flag] = Object.entries(urlFlags).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw new UsageError(`--${flagOf(flag)} is for a continuous backup, and ${from} is no URL`, "Leave it out");
  return from;
}

function newNodeOf(flags: NodeFlags, variables: Variables): NewNode {
  const env = { ...variables };
  for (const [name, value] of Object.entries(flags)) env[variableOf(name)] = value;
  const { node } = parseConfig({ argv: ["--callback-slots", "0", "--backup-to", ""], env });
  // Settings without members are those of a cluster of one.
  if ((env["SLCT_MEMBERS"] === undefined && Object.keys(variables).length === 0) || node.join)
    throw new ConfigError(["--members is missing: all members of the new cluster, without --join"]);
  return node;
}

async function restoreFile(out: Output, source: Source, file: string): Promise<void> {
  const { archive, summary } = await save(file, (partial) => fetchArchive(source, partial));
  await out.done(summary, file, described(archive));
}

async function restoreDirectory(archive: Inspected, name: string, node: NewNode): Promise<void> {
  process.stdout.write(`${described({ ...archive, file: name })}\n`);
  await restoreNode(archive, node);
  process.stdout.write(`${node.dataDir}: node ${node.id} of cluster ${node.clusterId}\n`);
  if (name !== archive.file && node.members.length > 1)
    process.stderr.write(`The other nodes need the same records. Restore them with --index ${archive.header.index}\n`);
  if (process.geteuid?.() === 0 && statSync(node.dataDir).uid === 0)
    process.stderr.write(`root owns the files. If the node runs as another user: chown -R USER: ${node.dataDir}\n`);
}

/** Describes the archive in one line for the user. */
export function described({ file, header, trailer, configuration }: Inspected): string {
  const members = configuration.members.map(({ id }) => id).join(", ");
  const at = new Date(header.nowMs).toISOString();
  return `${file}: ${trailer.records} records of cluster ${header.clusterId} (${members}) at index ${header.index}, ${at}`;
}
