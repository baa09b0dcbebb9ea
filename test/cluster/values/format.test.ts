/** The large values of backups in format 1 are read, and so is a claim. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { Claim } from "../../../cluster/backup/claim.ts";
import { BackupFolder } from "../../../cluster/backup/folder.ts";
import { Presence } from "../../../cluster/backup/presence.ts";
import { parsePeerKeys } from "../../../cluster/peers/keys.ts";
import { readAttached } from "../../../cluster/snapshots/attached-values.ts";
import { copiesSource } from "../../../cluster/values/copies.ts";
import { copyValue } from "../../../cluster/values/sources.ts";
import { openMemory } from "../../../cluster/object-store/memory.ts";
import { parseKey, type Key } from "../../../protocol/large-values.ts";

const { backupKey, copied, attached, file, objects } = JSON.parse(
  readFileSync(new URL("backup-format-1.json", import.meta.url), "utf8"),
) as Record<"backupKey" | "copied" | "attached" | "file", string> & { objects: Record<string, string> };
const { signal } = new AbortController();
const mark = "0123456789abcdef";

async function openFolder(): Promise<BackupFolder> {
  const store = openMemory();
  for (const [name, bytes] of Object.entries(objects)) await store.put(name, Buffer.from(bytes, "base64"));
  return new BackupFolder({ store, prefix: "c/", keys: parsePeerKeys(backupKey), mark, signal });
}

test("a copy has the hash of its key, and is damaged without its second part", async () => {
  const folder = await openFolder();
  const from = { sources: [copiesSource(folder)], signal };
  const read = () => copyValue(parseKey(copied) as Key, from, async ({ chunks }) => void (await buffer(chunks)));
  expect(await read()).toBe("copied");
  await folder.store.delete(Object.keys(objects).find((name) => name.endsWith(".2")) ?? "");
  expect(await read()).toBe("damaged");
});

test("a file has its value behind the records", async () => {
  const dir = mkdtempSync(join(tmpdir(), "slct-format-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, "file"), file, "base64");
  const values = await readAttached(join(dir, "file"));
  const found = values?.get(attached, signal);
  expect([values?.archiveBytes, String(found && (await buffer(found.chunks)))]).toEqual(["records".length, '"large"']);
});

test("a directory on another machine is a copy if the node of the claim responds", async () => {
  const folder = await openFolder();
  const place = { host: "two", path: "/var/lib/slct", inode: "18", hasTwinAt: () => false };
  const original = setInterval(
    () => new Presence(folder.mailbox, ({ node }) => node === "n1", { nowMs: () => 0 }).tick(),
    20,
  );
  onTestFinished(() => clearInterval(original));
  const claim = new Claim(folder, { node: "n1", mark }, place);
  await expect(claim.make()).rejects.toThrow("the backup of /var/lib/slct on one, and this directory is a copy");
});
