/** Short hashes for comparing strings. They are not secure. They are stored, so they must stay as they are. */

/** A hash of 32 bits, in hex. */
export function fingerprint(text: string, begin = 0x811c9dc5): string {
  return hashOf(text, begin).toString(16).padStart(8, "0");
}

/** FNV-1a, 32 bits. */
export function hashOf(text: string, begin: number): number {
  let hash = begin;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}

/** A hash of 128 bits in hex, for strings that must not be confused. */
export function longFingerprint(text: string): string {
  return [0x811c9dc5, 0x01234567, 0x9e3779b9, 0x6a09e666].map((begin) => fingerprint(text, begin)).join("");
}
