/**
 * A client that reads a backup slowly, while the cluster continues to work.
 */
import { ArchiveError } from "../../cluster/snapshots/archive-format.ts";
import { readArchive } from "../../cluster/snapshots/archive.ts";
import type { RestartingNode } from "../../cluster/restarting-node.ts";
import { decodeRecord } from "../../cluster/store/record.ts";
import type { Reference } from "./checks/reference.ts";

/**
 * @param rest resolves when the client is ready for the next part
 * @throws Violation when the backup does not hold the records of its index
 */
export async function takeBackup(
  member: RestartingNode,
  { reference, rest }: { readonly reference: Reference; readonly rest: () => Promise<void> },
): Promise<void> {
  const backup = await member.backup();
  const records: [string, unknown][] = [];
  try {
    for await (const part of readArchive(backup.pieces)) {
      if (part.kind === "records") for (const [key, stored] of part.records) records.push([key, decodeRecord(stored)]);
      await rest();
    }
  } catch (error) {
    // Other errors mean that the node has stopped. The client then knows that its archive is incomplete.
    if (error instanceof ArchiveError) throw error;
    return;
  } finally {
    await backup.end();
  }
  reference.compareAll(member.id, backup.index, records);
}
