/**
 * Reads the file of `--backup-key-file`, for a node and for the commands that read its backup.
 */
import { readFileSync } from "node:fs";
import type { BackupKey } from "../../cluster/backup/seal.ts";
import { parsePeerKeys } from "../../cluster/peers/keys.ts";

/** @returns no keys without a file @throws Error that shows no key */
export function readBackupKeys(file: string | undefined): readonly BackupKey[] {
  return file === undefined ? [] : parsePeerKeys(readFileSync(file, "utf8"));
}
