/**
 * `slct backup` and `slct restore`. After an error, neither leaves a file behind.
 */
import { statSync } from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory } from "../cluster/disk/directory.js";
import { checkUnused, inspectArchive, restoreNode, type Inspected } from "../cluster/snapshots/restore.js";
import { SlctError } from "../sdk/client.js";
import { randomHex } from "../sdk/client/request.js";
import { ConfigError, parseConfig } from "../src/config.js";
import { variableOf } from "../src/options.js";
import { Unfinished, UsageError } from "./errors.js";
import { readSettings } from "./init.js";
import type { Shell } from "./shell.js";

const downloadsMax = 3;
/** A node writes its records to its disk before it answers. */
const firstByteMs = 60_000;

export async function backUp(shell: Shell, file: string, stale?: boolean): Promise<void> {
  if (file === "-" || statSync(file, { throwIfNoEntry: false })?.isFile() === false)
    throw new UsageError(`${file} is not a file`, "For example: slct backup prod.slctarc");
  const partial = `${file}.${randomHex(4)}.partial`;
  try {
    await download(shell, partial, stale);
    const archive = { ...(await inspectArchive(partial)), file };
    await rename(partial, file);
    await syncDirectory(dirname(file));
    const summary = { File: file, Index: archive.header.index, Records: archive.trailer.records };
    await shell.out.done(summary, file, described(archive));
  } finally {
    await rm(partial, { force: true });
  }
}

async function download({ client, requester, signal }: Shell, file: string, stale?: boolean): Promise<void> {
  await client.health({ signal });
  const call = { path: "/cluster/backup", query: stale ? { consistency: "stale" } : {}, timeoutMs: firstByteMs };
  for (let tries = 0; tries < downloadsMax; tries++) {
    try {
      const { body } = await requester.transport.open({ method: "GET", ...call, signal });
      return await writeFile(file, body ?? "", { mode: 0o600, flush: true });
    } catch (error) {
      if (error instanceof SlctError && error.code === "no_leader") throw new Unfinished(error, "Or add --stale.");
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
}

/** Describes the archive in one line for the user. */
export function described({ file, header, trailer, configuration }: Inspected): string {
  const members = configuration.members.map(({ id }) => id).join(", ");
  const at = new Date(header.nowMs).toISOString();
  return `${file}: ${trailer.records} records of cluster ${header.clusterId} (${members}) at index ${header.index}, ${at}`;
}
