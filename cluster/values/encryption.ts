/**
 * Encrypts the large values that are stored below the URL of an encrypted backup.
 *
 * Format 1: `magic (16 bytes) · counter (16) · the value in AES-256-CTR`. It needs no tag, because each reader checks
 * the hash in the key of the value. The cipher key follows from a secret in the records, which the backup has only in
 * encrypted form. So a value stays readable when the key of the backup changes, and in every restored cluster.
 */
import { createCipheriv, createHash, hkdfSync, randomBytes } from "node:crypto";
import { open, unlink, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { StoreError, type Download, type Upload } from "../object-store/store.ts";

/** No text begins with these bytes. The last one is the number of the format. */
const magic = Buffer.from("\xffslct-value\x00\x9c\xe2\x4b\x01", "latin1");
const counterBytes = 16;
const headBytes = magic.length + counterBytes;

export interface Encryption {
  readonly secret: Uint8Array;
  /** A bucket asks for the hash of an upload in advance, so the ciphertext first goes to a file in this folder. */
  readonly dir: string;
}

/** Gives `use` the encrypted value. @throws StoreError, and the errors of the chunks and of `use` */
export async function withEncrypted(
  { bytes, chunks }: Download,
  { secret, dir }: Encryption,
  use: (upload: Upload) => Promise<void>,
): Promise<void> {
  const file = await openNameless(dir).catch(refuseForDisk);
  try {
    const counter = randomBytes(counterBytes);
    const cipher = cipherOf(secret, counter);
    const hash = createHash("sha256");
    const append = (part: Buffer) => {
      hash.update(part);
      return file.appendFile(part).catch(refuseForDisk);
    };
    await append(Buffer.concat([magic, counter]));
    for await (const chunk of chunks) await append(cipher.update(chunk));
    const stored = file.createReadStream({ start: 0, autoClose: false });
    await use({ bytes: headBytes + bytes, sha256: hash.digest("hex"), chunks: stored }).finally(() => stored.destroy());
  } finally {
    await file.close();
  }
}

/** The value in an object, which may or may not be encrypted. @throws the errors of its first chunks */
export async function decrypted(object: Download, secret: Uint8Array | undefined): Promise<Download> {
  if (secret === undefined || object.bytes < headBytes) return object;
  const reader = object.chunks[Symbol.asyncIterator]();
  let first = Buffer.alloc(0);
  for (let next; first.length < headBytes && (next = await reader.next()).done !== true;)
    first = Buffer.concat([first, next.value]);
  const isEncrypted = first.length >= headBytes && magic.equals(first.subarray(0, magic.length));
  const cipher = isEncrypted ? cipherOf(secret, first.subarray(magic.length, headBytes)) : undefined;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield cipher ? cipher.update(first.subarray(headBytes)) : first;
      for (let next; (next = await reader.next()).done !== true;) yield cipher ? cipher.update(next.value) : next.value;
    } finally {
      await reader.return?.();
    }
  }
  return { bytes: object.bytes - (cipher ? headBytes : 0), chunks: chunks() };
}

/** In this mode, encryption and decryption are the same. */
function cipherOf(secret: Uint8Array, counter: Uint8Array) {
  return createCipheriv("aes-256-ctr", Buffer.from(hkdfSync("sha256", secret, "", "slct values", 32)), counter);
}

/** A crash leaves nothing of this file. */
async function openNameless(dir: string): Promise<FileHandle> {
  const path = join(dir, `upload-${randomBytes(8).toString("hex")}`);
  const file = await open(path, "ax+");
  await unlink(path).catch(() => undefined);
  return file;
}

function refuseForDisk(cause: NodeJS.ErrnoException): never {
  const message = `A value cannot be encrypted, because the data directory takes no file (${cause.code}).`;
  throw new StoreError(cause.code === "ENOSPC" ? "full" : "refused", message, { cause });
}
