/**
 * Finds the large values of a backup that 0.5.0 has written below cluster version 4. They are in a second file, in the
 * format in which later backups have them attached.
 */
export function valuesFileOf(backupFile: string): string {
  return `${backupFile}.values`;
}
