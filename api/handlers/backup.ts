/**
 * `GET /cluster/backup`: all records of this node at one log index, as an archive.
 *
 * A complete archive ends with a trailer. If a backup fails half-way, the connection closes without the last chunk.
 * The format: cluster/snapshots/archive-format.ts.
 */
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { freshen, signalOf, standingHeaders } from "../exchange.ts";
import type { Exchange } from "../exchange.ts";

export const backupIdleMsDefault = 60_000;

const headers = {
  "Content-Type": "application/octet-stream",
  "X-Content-Type-Options": "nosniff",
  "Cache-Control": "no-store",
};

export async function readBackup(exchange: Exchange): Promise<undefined> {
  const { api, req } = exchange;
  const res = exchange.res.http;
  const signal = signalOf(exchange);
  await freshen(exchange);
  if (req.method === "HEAD") {
    res.writeHead(200, { ...headers, ...standingHeaders(api.node) }).end();
    return;
  }
  const backup = await api.node.backup();
  const { clusterId, index, records } = backup;
  try {
    if (signal.aborted) return;
    res.writeHead(200, {
      ...headers,
      "Content-Disposition": `attachment; filename="${fileName(clusterId, index)}"`,
      ...standingHeaders(api.node),
      "Slct-Index": String(index),
    });
    res.setTimeout(api.backupIdleMs, () => res.destroy());
    await pipeline(Readable.from(backup.pieces, { objectMode: false }), res, { signal });
    api.logger.info({ event: "backup", index, records }, "a backup was taken");
  } catch (error) {
    // The status is already sent: a broken connection is the only way left to report the error.
    api.logger.warn({ event: "backup_ended", index, err: error }, "a backup broke off");
    res.destroy();
  } finally {
    await backup.end();
  }
}

/** Keeps only characters that every file system allows. */
function fileName(clusterId: string, index: number): string {
  return `${clusterId.replaceAll(/[^\w.-]/g, "_")}-${index}.slctarc`;
}
