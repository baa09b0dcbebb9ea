/** The bytes of an object: nothing but what was written opens, and only with its key. */
import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import { DamageError } from "../../../cluster/backup/errors.ts";
import { seal, unseal } from "../../../cluster/backup/seal.ts";
import { parsePeerKeys } from "../../../cluster/peers/keys.ts";

const [key, other] = parsePeerKeys(`${"a".repeat(64)}\n${"b".repeat(64)}`);
if (key === undefined || other === undefined) throw new Error("two keys");
const place = { name: "log/1", url: "s3://b/log/1" };
const content = Buffer.from("card 4242");
const mark = "0123456789abcdef";

/** What somebody does who changes an object on purpose. */
function withNewChecksum(bytes: Buffer, name: string): Buffer {
  bytes.writeUInt32LE(crc32(bytes.subarray(0, -4), crc32(name)), bytes.length - 4);
  return bytes;
}

test.for([undefined, key])("every changed byte, every cut and another name are damage (%#)", async (used) => {
  const bytes = await seal(content, { name: place.name, mark, key: used });
  expect(await unseal(bytes, place, [other, key])).toEqual(content);
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes).fill((bytes[at] ?? 0) ^ 0x10, at, at + 1);
    await expect(unseal(changed, place, [key])).rejects.toThrow(DamageError);
    await expect(unseal(bytes.subarray(0, at), place, [key])).rejects.toThrow("s3://b/log/1 is damaged");
  }
  await expect(unseal(bytes, { ...place, name: "log/2" }, [key])).rejects.toThrow(DamageError);
});

test("an encrypted object needs its key, and a new checksum hides no change", async () => {
  const bytes = await seal(content, { name: place.name, mark, key });
  expect(await seal(content, { name: place.name, mark, key })).not.toEqual(bytes);
  await expect(unseal(bytes, place, [])).rejects.toThrow("is encrypted: give its key file with --backup-key-file");
  await expect(unseal(bytes, place, [other])).rejects.toThrow("is encrypted: its key is not in the key file");
  const moved = withNewChecksum(Buffer.from(bytes), "log/2");
  await expect(unseal(moved, { ...place, name: "log/2" }, [key])).rejects.toThrow("changed after it was written");
  const otherCluster = withNewChecksum(Buffer.from(bytes).fill(0, 8, 9), place.name);
  await expect(unseal(otherCluster, place, [key])).rejects.toThrow("changed after it was written");
});

test("an object of a later format is not taken for damage", async () => {
  const bytes = await seal(content, { name: place.name, mark, key: undefined });
  const opened = unseal(withNewChecksum(bytes.fill(2, 7, 8), place.name), place, []);
  await expect(opened).rejects.toThrow("has format 2, which a newer slct wrote");
  await expect(opened).rejects.not.toThrow(DamageError);
});
