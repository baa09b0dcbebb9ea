/**
 * Keeps the fingerprint of a list of tokens equal to that on nodes of 0.4.0, which compare it with their own.
 */

/** Nodes of 0.4.0 have no right `start`, so they do not encode a prefix with that name. */
export function withPlainStart(rights: string): string {
  return rights.replaceAll(" %73tart ", " start ");
}
