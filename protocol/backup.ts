/**
 * The state of the continuous backup in words, for the command and the console.
 */
import type { BackupOut } from "./http/responses.ts";

export function backupText({ URL, Encrypted, Index, LagMs, Problem }: BackupOut): string {
  const age = LagMs === 0 ? "up to date" : `${(LagMs / 1000).toFixed(1)} s behind`;
  const state = Index === 0 ? `not complete yet` : `${age}, at index ${Index}`;
  const line = `${Encrypted ? "Encrypted backup" : "Backup"} to ${URL}: ${state}`;
  return Problem === undefined ? line : `${line}. It ${Problem}`;
}
