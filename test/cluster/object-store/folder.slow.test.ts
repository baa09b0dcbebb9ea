/**
 * A folder as a store. test/faults/disk/folder-store.alone.test.ts has the order of fsync and rename, and a full disk.
 */
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, describe, expect, test } from "vitest";
import { openApart, openObjectStore } from "../../../cluster/object-store/open.ts";
import { bytesOf, keysIn, putAll, storeContract } from "./contract.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-objects-"));
afterAll(() => rmSync(dir, { recursive: true }));

function newFolder() {
  const root = join(dir, crypto.randomUUID(), "store");
  return { root, store: openObjectStore(`file:${root}`, {}) };
}

describe("the contract", () => storeContract(() => newFolder().store, 60));

describe("the contract, in a child process", () => {
  const { root } = newFolder();
  const store = openApart(`file:${root}`, {});
  const emptied = () => {
    rmSync(root, { recursive: true, force: true });
    return store;
  };
  storeContract(emptied, 60);
});

test("all forms of a URL name the same folder", async () => {
  const root = join(dir, "a b%20#c");
  await putAll(openObjectStore(`file:${root}`, {}), ["x"]);
  for (const url of [`file:${root}`, pathToFileURL(root).href, `file:${relative(".", root)}`]) {
    const store = openObjectStore(`${url}/`, {});
    expect([store.url, await keysIn(store)]).toEqual([url, ["x"]]);
  }
});

test("only the owner may read files and folders", async () => {
  const { root, store } = newFolder();
  await putAll(store, ["a/b"]);
  expect(["", "a", "a/b"].map((path) => statSync(join(root, path)).mode & 0o777)).toEqual([0o700, 0o700, 0o600]);
});

test("a list hides temporary files, and removes those of a process that died long ago", async () => {
  const { root, store } = newFolder();
  await putAll(store, ["a"]);
  for (const name of [".slct-partial-new", ".slct-partial-old"]) writeFileSync(join(root, name), "half");
  utimesSync(join(root, ".slct-partial-old"), 0, 0);
  expect(await keysIn(store)).toEqual(["a"]);
  expect(readdirSync(root).sort()).toEqual([".slct-partial-new", "a"]);
  await expect(store.get(".slct-partial-new")).rejects.toThrow("a folder reserves the name");
});

test("a list opens only the folders that it needs, and only when it gets there", async () => {
  const { root, store } = newFolder();
  await putAll(store, ["1/a", "2/a", "3/a"]);
  // A link to itself fails each list that looks into its folder.
  for (const folder of ["1", "3"]) symlinkSync("loop", join(root, folder, "loop"));
  expect(await keysIn(store, "2")).toEqual(["2/a"]);
  const list = store.list("", { after: "2" })[Symbol.asyncIterator]();
  expect((await list.next()).value).toEqual({ key: "2/a", bytes: 3 });
  await expect(list.next()).rejects.toThrow("ELOOP");
});

test("deletes remove empty folders, and fail no put into them", async () => {
  const { root, store } = newFolder();
  const churn = async (name: string) => {
    for (let round = 0; round < 40; round++) {
      await putAll(store, [`a/b/c/${name}`]);
      expect(await store.get(`a/b/c/${name}`)).toBeDefined();
      await store.delete(`a/b/c/${name}`);
    }
  };
  await Promise.all(["x", "y", "z"].map(churn));
  expect(readdirSync(root)).toEqual([]);
});

test("what a file system cannot store is refused by name, and leaves nothing", async () => {
  const { root, store } = newFolder();
  await putAll(store, ["a/b"]);
  await expect(putAll(store, ["a"])).rejects.toThrow(`Cannot write a in file:${root}: a folder has this name`);
  await expect(putAll(store, ["a/b/c"])).rejects.toThrow("a file is where a folder must be");
  await expect(putAll(store, ["x".repeat(256)])).rejects.toMatchObject({ kind: "bad_url" });
  await expect(keysIn(openObjectStore(`file:${root}/a/b`, {}))).rejects.toThrow("a file is where a folder must be");
  expect(readdirSync(root, { recursive: true })).toEqual(["a", "a/b"]);
});

test("missing rights are named", async () => {
  const { root, store } = newFolder();
  mkdirSync(root, { recursive: true });
  chmodSync(root, 0);
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) process.seteuid?.(65_534);
  const results = await Promise.allSettled([
    store.put("a", bytesOf("a")),
    store.get("a"),
    store.delete("a"),
    keysIn(store),
  ]);
  if (isRoot) process.seteuid?.(0);
  chmodSync(root, 0o700);
  const reason = { kind: "denied", message: expect.stringContaining("this user has no permission") as string };
  expect(results).toMatchObject([{ reason }, { reason }, { reason }, { reason }]);
});
