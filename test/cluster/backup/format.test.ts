/** A continuous backup of format 1 restores. Its first objects are plain, and the later ones encrypted. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { StateMark } from "../../../cluster/links.ts";
import { parsePeerKeys } from "../../../cluster/peers/keys.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { Site } from "./site.ts";

const { key, plain, encrypted, objects } = JSON.parse(
  readFileSync(new URL("format-1.json", import.meta.url), "utf8"),
) as { key: string; plain: StateMark; encrypted: StateMark; objects: Record<string, string> };

test("format 1 gives the records that its cluster had", async () => {
  const site = new Site();
  const store = openObjectStore(`file:${site.dir}`, {});
  for (const [name, bytes] of Object.entries(objects)) await store.put(name, Buffer.from(bytes, "base64"));
  expect(await site.restore({ index: plain.index })).toMatchObject(plain);
  expect(await site.restore({ index: encrypted.index }, parsePeerKeys(key))).toMatchObject(encrypted);
});
