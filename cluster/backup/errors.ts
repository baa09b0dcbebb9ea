/**
 * What can be wrong with the content of a continuous backup. The errors of the store itself are in cluster/object-store/store.ts.
 */

/** The backup cannot be used as it was asked for. The message says why, and what to do. */
export class BackupError extends Error {
  override readonly name = "BackupError";
}

/** An object is missing or damaged. Other objects may have the same entries. */
export class DamageError extends BackupError {}

/** Ignores a {@link BackupError}, for a read whose content is optional. Errors of the store are still thrown. */
export function ignoreBackupError(error: unknown): undefined {
  if (error instanceof BackupError) return undefined;
  throw error;
}
