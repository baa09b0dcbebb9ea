/**
 * Refuses a large body that the heap of the host's thread may have no room for.
 *
 * A list of `{}` takes twenty times its length when it is parsed. A full heap ends the thread with all its sessions. And
 * `JSON.parse` cannot be interrupted: if it goes far beyond the limit, as with 20 MB of such a list, V8 aborts the whole node.
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { HttpRefusal } from "../../api/problem.ts";
import { smallBytesMax } from "../../api/sessions/backlog.ts";

/** Large bodies may fill this part of the heap. The rest is for small ones, and for what the host reads. */
const largePart = 0.6;

let collect: (() => void) | undefined;

/** @throws HttpRefusal 503 */
export function checkRoom(body: Uint8Array, memoryBytes: number): void {
  if (body.length <= smallBytesMax) return;
  const roomBytes = memoryBytes * largePart - parsedBytesOf(body);
  if (getHeapStatistics().used_heap_size <= roomBytes) return;
  if (roomBytes > 0) collectGarbage();
  if (getHeapStatistics().used_heap_size <= roomBytes) return;
  const help = "Send less at once, or raise --host-memory.";
  throw new HttpRefusal(503, "overloaded", `The host has no memory for a body of ${body.length} bytes. ${help}`);
}

/** Bytes of heap for each character: 2 as text, and more if it begins an object, a list, a field or a value. */
const costs = new Uint8Array(256).fill(2);
for (const [character, bytes] of Object.entries({ "{": 64, "[": 48, ":": 32, ",": 16 }))
  costs[character.charCodeAt(0)] = bytes;

/**
 * Estimates the heap that the parsed body needs. It reads every character, because a sample, as in api/memory/room.ts,
 * can miss all objects of a regular list.
 */
function parsedBytesOf(body: Uint8Array): number {
  let bytes = 0;
  for (let at = 0; at < body.length; at++) bytes += costs[body[at] ?? 0] ?? 0;
  return bytes;
}

function collectGarbage(): void {
  if (collect === undefined) {
    // The flag gives `gc` only to contexts that are made later.
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("gc") as () => void;
  }
  collect();
}
