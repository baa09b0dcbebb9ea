/**
 * Builds JSON from text and raw bytes that are joined once. JSON of users is copied a single time and never parsed.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

export type Chunk = string | Uint8Array;

/** All pieces as UTF-8. Text is joined first, because each call of a Buffer costs as much as many characters. */
export function joinChunks(chunks: readonly Chunk[]): Buffer {
  const parts: Uint8Array[] = [];
  let text = "";
  for (const chunk of chunks) {
    if (typeof chunk === "string") {
      text += chunk;
      continue;
    }
    parts.push(Buffer.from(text), chunk);
    text = "";
  }
  return parts.length === 0 ? Buffer.from(text) : Buffer.concat([...parts, Buffer.from(text)]);
}

/** Longer lists are written in several turns of the event loop: a part of them takes some milliseconds. */
const chunksPerTurn = 10_000;

/** The JSON array of these values. */
export async function listChunks<T>(items: readonly T[], chunksOf: (item: T) => readonly Chunk[]): Promise<Chunk[]> {
  const out: Chunk[] = [];
  let part: Chunk[] = ["["];
  for (const [i, item] of items.entries()) {
    if (i > 0) part.push(",");
    for (const chunk of chunksOf(item)) part.push(chunk);
    if (part.length < chunksPerTurn) continue;
    out.push(joinChunks(part));
    part = [];
    await nextTurn();
  }
  return [...out, ...part, "]"];
}
