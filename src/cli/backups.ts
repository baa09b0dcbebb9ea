/**
 * `slct backup` and `slct restore`. After an error, neither leaves a file behind.
 */
import { statSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { move, syncDirectory } from "../../cluster/disk/directory.js";
import { checkUnused, inspectArchive, restoreNode, type Inspected } from "../../cluster/snapshots/restore.js";
import { rescue } from "../../cluster/rescue.js";
import { SlctError } from "../../sdk/client.js";
import { randomHex } from "../../sdk/client/request.js";
import { ConfigError, parseConfig } from "../config.js";
import { variableOf } from "../options.js";
import { Unfinished, UsageError } from "./errors.js";
import { readSettings } from "./init.js";
import type { Output } from "./output.js";
import type { Shell } from "./shell.js";

const downloadsMax = 3;
/** A node writes its records to its disk before it answers. */
const firstByteMs = 60_000;
const rescueHint = "To rescue all that a node has, stop it and run: slct backup --data-dir DIR FILE";

export async function backUp(shell: Shell, file: string, stale?: boolean): Promise<void> {
  const { archive, summary } = await save(file, (partial) => download(shell, partial, stale));
  await shell.out.done(summary, file, described(archive));
  if (stale) process.stderr.write(`This backup may lack acknowledged writes at the end of the log. ${rescueHint}\n`);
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
  process.stderr.write(`${lines.join("\n")}\n`);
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

async function download({ requester, signal }: Shell, file: string, stale?: boolean): Promise<void> {
  const { headers } = await requester.send("GET", "/healthz", { signal });
  if (!stale && headers.get("slct-ready") === "false")
    process.stderr.write(`The node is not ready, and the backup may wait for a leader. ${rescueHint}\n`);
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

interface Restore extends Partial<Record<"settings" | "dataDir" | "id" | "clusterId" | "members", string>> {
  readonly from: string;
  readonly check?: true;
}

export async function restore({ from, check, settings, ...flags }: Restore): Promise<void> {
  if (statSync(from, { throwIfNoEntry: false })?.isDirectory())
    throw new UsageError(`${from} is a directory`, `Make a backup from it first: slct backup --data-dir ${from} FILE`);
  if (check) return void process.stdout.write(`${described(await inspectArchive(from))}\n`);
  const env = settings === undefined ? {} : readSettings(settings).variables;
  for (const [name, value] of Object.entries(flags)) env[variableOf(name)] = value;
  const { node } = parseConfig({ argv: ["--callback-slots", "0"], env });
  if (env["SLCT_MEMBERS"] === undefined || node.join)
    throw new ConfigError(["--members is missing: all members of the new cluster, without --join"]);
  await checkUnused(node.dataDir);
  const archive = await inspectArchive(from);
  process.stdout.write(`${described(archive)}\n`);
  await restoreNode(archive, node);
  process.stdout.write(`${node.dataDir}: node ${node.id} of cluster ${node.clusterId}\n`);
  if (process.geteuid?.() === 0 && statSync(node.dataDir).uid === 0)
    process.stderr.write(`root owns the files. If the node runs as another user: chown -R USER: ${node.dataDir}\n`);
}

/** Describes the archive in one line for the user. */
export function described({ file, header, trailer, configuration }: Inspected): string {
  const members = configuration.members.map(({ id }) => id).join(", ");
  const at = new Date(header.nowMs).toISOString();
  return `${file}: ${trailer.records} records of cluster ${header.clusterId} (${members}) at index ${header.index}, ${at}`;
}
