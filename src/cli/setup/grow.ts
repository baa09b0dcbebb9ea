/**
 * `slct init --from DIR`: writes the settings of a cluster whose first node is an embedded folder.
 */
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "../../../cluster/disk/directory.ts";
import { readIdentity } from "../../../cluster/disk/identity.ts";
import { lockDirectory } from "../../../cluster/disk/lock.ts";
import { StorageError } from "../../../cluster/disk/storage-error.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { openConnection } from "../../embedded/connection.ts";
import { readEndpoint } from "../../embedded/endpoint-file.ts";
import { fileNames } from "../../embedded/folder.ts";
import { checkedFolder } from "../local/embedded-folder.ts";
import { UsageError } from "../errors.ts";
import { init, type Options } from "./init.ts";

/** How long it waits for a node that is starting or stopping. */
const nodeMsMax = 30_000;

const handOverText = "slct init --from has given this folder to a cluster. While this file exists, embed refuses it.\n";

/** @returns what the user has to do next. @throws UsageError */
export async function grow(from: string, hosts: readonly string[], options: Options): Promise<string> {
  if (options.clusterId !== undefined || options.join !== undefined)
    throw new UsageError("--from takes neither --cluster-id nor --join", "The cluster keeps the ID of the folder.");
  const dir = realpathSync(checkedFolder(from));
  const identity = readIdentity(dir);
  if (identity === undefined) throw new UsageError(`the node of ${from} has never run`, "Leave out --from.");
  // A node that only waits for its next program stops now.
  const connection = await openConnection({ dir, replaces: false, waitMs: nodeMsMax });
  if (typeof connection !== "string") await connection.close();
  const lock = await lockDirectory(dir).catch((error: unknown) => {
    if (!(error instanceof StorageError && error.kind === "in_use")) throw error;
    throw new UsageError(`a program still uses ${from}`, "Stop it, and run this command again.");
  });
  try {
    const settings = Object.entries(readEndpoint(dir)?.settings ?? {}).filter(([name]) => name !== "SLCT_PORT");
    const origin = { dir: from, nodeId: identity.nodeId, settings: Object.fromEntries(settings) };
    const valuesText = await valuesTextOf(dir, origin.settings["SLCT_VALUES_TO"], options.valuesTo);
    const next = init(hosts, { ...options, clusterId: identity.clusterId }, origin);
    // The cluster gets a copy. If the folder ran on, both would execute the same runs, and write to the same backup.
    replaceFile(join(dir, fileNames.handOver), handOverText);
    return valuesText + next;
  } finally {
    await lock.release();
  }
}

/**
 * What has to be done with the large values. A node of a cluster reads only those at its `--values-to`.
 * @throws UsageError if the folder has values, and the cluster would have no store
 */
async function valuesTextOf(dir: string, before: string | undefined, given: string | undefined): Promise<string> {
  const own = join(dir, fileNames.values);
  const { done } = await openObjectStore(`file:${own}`, {}).list("")[Symbol.asyncIterator]().next();
  const url = given || before;
  if (!url && done !== true) {
    const advice = "Add --values-to URL: a bucket, or a folder that all nodes share. You then copy the values there.";
    throw new UsageError(`${own} has large values, and the cluster needs a store for them`, advice);
  }
  if (!url) return "The cluster has no store for large values. To give it one: slct config set values-to URL\n";
  const shown = (text: string) => openObjectStore(text, process.env).url;
  const lines = done === true ? [] : [`First copy the large values: all that is in ${own} to ${shown(url)}.\n`];
  if (before && before !== url)
    lines.push(`The cluster uses ${shown(before)} until you run: slct config set values-to '${url}' --copy\n`);
  return lines.join("") + (url.startsWith("file:") ? `All nodes must share the folder of ${shown(url)}.\n` : "");
}
