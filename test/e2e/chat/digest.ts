/** Long values for tests, and a short form in which they can be compared. */
import { createHash } from "node:crypto";

/** A short text as it is. Of a long one, and of bytes, only the length and a hash. */
export function digest(content: string | Uint8Array): string {
  if (typeof content === "string" && content.length <= 100) return content;
  return `${content.length} long, ${createHash("sha256").update(content).digest("hex").slice(0, 16)}`;
}

/** Each line has ten characters and its own number, so a piece in the wrong place changes the hash. */
export function numbered(length: number): string {
  return Array.from({ length: length / 10 }, (_, line) => String(line).padStart(9, "0") + "\n").join("");
}
