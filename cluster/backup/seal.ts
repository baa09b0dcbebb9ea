/**
 * The bytes of every object of a continuous backup: compressed, optionally encrypted, and checked.
 *
 * An object is `magic (7 bytes) · format (1) · cluster mark (8) · key ID (8) · body · CRC-32 (4)`. Without a key, the
 * key ID is zero and the body is gzip. With a key, the body is `nonce (12) · gzip in AES-256-GCM · tag (16)`. The
 * checksum and the tag also cover the name of the object, so one object cannot stand in for another.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { constants, crc32, gunzip, gzip } from "node:zlib";
import type { PeerKey } from "../peers/keys.ts";
import { BackupError, DamageError } from "./errors.ts";

/** A key file has the format of `--peer-key-file`. */
export type BackupKey = PeerKey;

export interface Envelope {
  /** Tells apart clusters of the same name: `seedOf` in members/cluster-mark.ts. */
  readonly mark: string;
  /** The identity of the key. Absent: the object is not encrypted. */
  readonly keyId?: string;
}

/** The name of an object in the folder of a backup. */
export interface ObjectName {
  readonly name: string;
  /** The URL of the object, for messages. */
  readonly url: string;
}

const magic = Buffer.from("slctbak");
const format = 1;
const markAt = 8;
const keyIdAt = 16;
const bodyAt = 24;
const nonceBytes = 12;
const tagBytes = 16;
const checksumBytes = 4;
const noKeyId = "0".repeat(16);
const cipherName = "aes-256-gcm";
/** A bound for decompression. No object is written that is nearly as large. */
const contentBytesMax = 64 * 1024 * 1024;
/** Large chunks need fewer turns of the event loop. */
const chunkSize = 256 * 1024;

export async function seal(
  content: Uint8Array,
  { name, mark, key }: { readonly name: string; readonly mark: string; readonly key: BackupKey | undefined },
): Promise<Buffer> {
  const head = Buffer.concat([magic, Buffer.of(format), Buffer.from(mark + (key?.identity ?? noKeyId), "hex")]);
  const packed = await promisify(gzip)(content, { level: constants.Z_BEST_SPEED, chunkSize });
  const body = key === undefined ? [packed] : encrypt(packed, key, associatedData(head, name));
  const bytes = Buffer.concat([head, ...body, Buffer.alloc(checksumBytes)]);
  bytes.writeUInt32LE(checksumOf(bytes, name), bytes.length - checksumBytes);
  return bytes;
}

/** Needs no key. @throws DamageError; BackupError for an object of a later release */
export function envelopeOf(bytes: Buffer, { name, url }: ObjectName): Envelope {
  const isLongEnough = bytes.length >= bodyAt + checksumBytes;
  if (!isLongEnough || bytes.readUInt32LE(bytes.length - checksumBytes) !== checksumOf(bytes, name))
    throw new DamageError(`${url} is damaged: its checksum is wrong`);
  if (bytes[magic.length] !== format)
    throw new BackupError(`${url} has format ${bytes[magic.length]}, which a newer slct wrote. Use that release`);
  const mark = bytes.toString("hex", markAt, keyIdAt);
  const keyId = bytes.toString("hex", keyIdAt, bodyAt);
  return keyId === noKeyId ? { mark } : { mark, keyId };
}

/** @throws as {@link envelopeOf}; BackupError when its key is not among `keys` */
export async function unseal(bytes: Buffer, place: ObjectName, keys: readonly BackupKey[]): Promise<Buffer> {
  const { keyId } = envelopeOf(bytes, place);
  const key = keys.find(({ identity }) => identity === keyId);
  if (keyId !== undefined && key === undefined) {
    const why = keys.length === 0 ? "give its key file with --backup-key-file" : "its key is not in the key file";
    throw new BackupError(`${place.url} is encrypted: ${why}`);
  }
  const body = bytes.subarray(bodyAt, -checksumBytes);
  try {
    const packed = key === undefined ? body : decrypt(body, key, associatedData(bytes, place.name));
    return await promisify(gunzip)(packed, { maxOutputLength: contentBytesMax, chunkSize });
  } catch (cause) {
    throw new DamageError(`${place.url} is damaged: it was changed after it was written`, { cause });
  }
}

function encrypt(packed: Buffer, key: BackupKey, associated: Buffer): Buffer[] {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(cipherName, cipherKeyOf(key), nonce).setAAD(associated);
  return [nonce, cipher.update(packed), cipher.final(), cipher.getAuthTag()];
}

function decrypt(body: Buffer, key: BackupKey, associated: Buffer): Buffer {
  const nonce = body.subarray(0, nonceBytes);
  const decipher = createDecipheriv(cipherName, cipherKeyOf(key), nonce, { authTagLength: tagBytes });
  decipher.setAAD(associated).setAuthTag(body.subarray(-tagBytes));
  return Buffer.concat([decipher.update(body.subarray(nonceBytes, -tagBytes)), decipher.final()]);
}

/** Derives the cipher key, so that it differs from the key of the links even if somebody uses one key file for both. */
function cipherKeyOf({ secret }: BackupKey): Buffer {
  return Buffer.from(hkdfSync("sha256", secret, "", "slct backup", 32));
}

function associatedData(bytes: Buffer, name: string): Buffer {
  return Buffer.concat([bytes.subarray(0, bodyAt), Buffer.from(name)]);
}

function checksumOf(bytes: Buffer, name: string): number {
  return crc32(bytes.subarray(0, -checksumBytes), crc32(name));
}
