/**
 * The copies of large values in a continuous backup. They are sealed like its other objects, so its key encrypts them.
 *
 * Format 1: `copies/<key ID or plain>/<day>/<key>` has the number of parts and the size of the value (4 bytes each, little
 * endian), and then the first part. It is written last, so the copy is complete if it exists. Part N has the suffix `.N`.
 * The key ID in the name lets a list tell which copies need the new key.
 */
import type { Download } from "../object-store/store.ts";
import { keyText, type Key } from "../../protocol/large-values.ts";
import { DamageError } from "../backup/errors.ts";
import type { BackupFolder } from "../backup/folder.ts";
import { copiesPrefix } from "../backup/names.ts";
import { dayOf, keyAt } from "./names.ts";
import type { Source } from "./sources.ts";

export interface ListedCopy {
  readonly name: string;
  readonly key: Key;
  /** Whether this is the object that completes the copy. */
  readonly isHead: boolean;
  /** Whether the object has the key with which the folder encrypts new objects. */
  readonly isCurrent: boolean;
}

const partBytes = 4 * 1024 * 1024;
const headBytes = 8;
const partSuffix = /\.\d+$/;

export async function putCopy(folder: BackupFolder, key: Key, { chunks }: Download): Promise<void> {
  const name = nameOf(key, folder.keyId);
  let first: Buffer = Buffer.alloc(0);
  let parts = 0;
  let bytes = 0;
  for await (const part of partsOf(chunks)) {
    bytes += part.length;
    if (++parts === 1) first = part;
    else await folder.put(`${name}.${parts}`, part);
  }
  const head = Buffer.alloc(headBytes);
  head.writeUInt32LE(parts);
  head.writeUInt32LE(bytes, 4);
  await folder.put(name, Buffer.concat([head, first]));
}

export function copiesSource(folder: BackupFolder): Source {
  return async (key) => {
    for (const keyId of [...folder.keyIds, undefined]) {
      const name = nameOf(key, keyId);
      const head = await folder.find(name);
      if (head !== undefined) return { bytes: head.readUInt32LE(4), chunks: chunksOf(folder, name, head) };
    }
    return undefined;
  };
}

export async function* listCopies(folder: BackupFolder): AsyncGenerator<ListedCopy> {
  for await (const { name } of folder.list(copiesPrefix)) {
    const key = copiedKeyOf(name);
    const isCurrent = name.startsWith(prefixOf(folder.keyId));
    if (key !== undefined) yield { name, key, isHead: !partSuffix.test(name), isCurrent };
  }
}

/** The value of which this object is a part. */
export function copiedKeyOf(name: string): Key | undefined {
  return keyAt(name.replace(partSuffix, ""));
}

function prefixOf(keyId: string | undefined): string {
  return `${copiesPrefix}${keyId ?? "plain"}/`;
}

function nameOf(key: Key, keyId: string | undefined): string {
  return `${prefixOf(keyId)}${dayOf(key)}/${keyText(key)}`;
}

async function* chunksOf(folder: BackupFolder, name: string, head: Buffer): AsyncGenerator<Buffer> {
  yield head.subarray(headBytes);
  for (let number = 2; number <= head.readUInt32LE(); number++) {
    const part = await folder.find(`${name}.${number}`);
    if (part === undefined) throw new DamageError(`part ${number} of a large value is missing`);
    yield part;
  }
}

async function* partsOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let held: Uint8Array[] = [];
  let heldBytes = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + partBytes - heldBytes);
      held.push(piece);
      heldBytes += piece.length;
      at += piece.length;
      if (heldBytes < partBytes) continue;
      yield Buffer.concat(held);
      held = [];
      heldBytes = 0;
    }
  }
  if (heldBytes > 0) yield Buffer.concat(held);
}
