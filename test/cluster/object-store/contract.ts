/**
 * What every store must do. The folder and a real S3 server pass the same tests.
 */
import { createHash, randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import type { ListOptions, ObjectStore, Upload } from "../../../cluster/object-store/store.ts";

export const bytesOf = (text: string) => new TextEncoder().encode(text);

export function uploadOf(bytes: Uint8Array): Upload {
  const chunks = Readable.from([bytes.subarray(0, bytes.length >> 1), bytes.subarray(bytes.length >> 1)]);
  return { bytes: bytes.length, sha256: createHash("sha256").update(bytes).digest("hex"), chunks };
}

export async function keysIn(store: ObjectStore, prefix = "", options: ListOptions = {}): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of store.list(prefix, options)) keys.push(key);
  return keys;
}

/** Each object has its key as its content. */
export async function putAll(store: ObjectStore, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 50)
    await Promise.all(keys.slice(at, at + 50).map((key) => store.put(key, bytesOf(key))));
}

/**
 * @param open returns an empty store each time
 * @param longList more objects than the store reads at once
 */
export function storeContract(open: () => ObjectStore, longList: number): void {
  objectRules(open);
  streamRules(open);
  listRules(open, longList);
  keyRules(open);
}

function streamRules(open: () => ObjectStore): void {
  test.each([0, 3_000_000])("a stream of %i bytes is written and read", async (length) => {
    const [store, bytes] = [open(), randomBytes(length)];
    await store.putStream("a/b~c", uploadOf(bytes));
    const found = await store.getStream("a/b~c");
    expect([found?.bytes, found && bytes.equals(await buffer(found.chunks))]).toEqual([length, true]);
    expect([await store.getStream("a/c"), await store.getStream("a")]).toEqual([undefined, undefined]);
  });

  test("the size of an object is known without its download", async () => {
    const store = open();
    await putAll(store, ["a/b", "a/bc", "a/de"]);
    const sizes = await Promise.all(["a/b", "a/bc", "a/d", "a", "z"].map((key) => store.size(key)));
    expect(sizes).toEqual([3, 4, undefined, undefined, undefined]);
  });

  test("a stream that breaks off stores nothing", async () => {
    const [store, bytes] = [open(), randomBytes(3_000_000)];
    function* broken() {
      yield bytes.subarray(0, -1);
      throw new Error("the sender is gone");
    }
    await expect(store.putStream("a", { ...uploadOf(bytes), chunks: Readable.from(broken()) })).rejects.toThrow();
    expect(await keysIn(store)).toEqual([]);
  });
}

function objectRules(open: () => ObjectStore): void {
  test("an object is written, replaced, read and deleted", async () => {
    const store = open();
    expect(await store.get("a/b")).toBeUndefined();
    await store.put("a/b", bytesOf("first"));
    await store.put("a/b", bytesOf("-2-").subarray(1, 2));
    expect(await store.get("a/b")).toEqual(bytesOf("2"));
    await store.delete("a/b");
    await store.delete("a/b");
    expect(await store.get("a/b")).toBeUndefined();
    expect(await keysIn(store)).toEqual([]);
  });

  test("an object may be empty or large, and a list has its size", async () => {
    const store = open();
    const large = new Uint8Array(randomBytes(16 * 2 ** 20 + 1));
    await Promise.all([store.put("empty", new Uint8Array()), store.put("large", large)]);
    expect(await store.get("empty")).toEqual(new Uint8Array());
    expect(await store.get("large")).toEqual(large);
    const sizes = [];
    for await (const { bytes } of store.list("")) sizes.push(bytes);
    expect(sizes).toEqual([0, large.length]);
  });

  test("the folders are the first parts of the keys", async () => {
    const store = open();
    await putAll(store, ["prod/log/1", "prod/log/2", "prod-2/log/1", "ü b+c/1", "top"]);
    const folders = [];
    for await (const name of store.folders()) folders.push(name);
    expect(folders.sort()).toEqual(["prod", "prod-2", "ü b+c"]);
  });

  test("the path to an object, and a path through it, are no objects", async () => {
    const store = open();
    await putAll(store, ["a/b"]);
    for (const key of ["a", "a/b/c"]) {
      expect(await store.get(key)).toBeUndefined();
      await store.delete(key);
    }
    expect(await keysIn(store)).toEqual(["a/b"]);
  });

  test("a reader sees all of an object that is being replaced", async () => {
    const store = open();
    const version = (n: number) => new Uint8Array(600_000).fill(n);
    await store.put("x", version(0));
    for (let n = 1; n < 6; n++) {
      const [, ...reads] = await Promise.all([store.put("x", version(n)), store.get("x"), store.get("x")]);
      for (const read of reads) expect(read).toEqual(version(read?.[0] === n ? n : n - 1));
    }
  });

  test("a signal ends each call with its reason", async () => {
    const store = open();
    const options = { signal: AbortSignal.abort(new Error("enough")) };
    await expect(store.put("a", bytesOf("a"), options)).rejects.toBe(options.signal.reason);
    await expect(store.get("a", options)).rejects.toBe(options.signal.reason);
    await expect(store.delete("a", options)).rejects.toBe(options.signal.reason);
    await expect(keysIn(store, "", options)).rejects.toBe(options.signal.reason);
    expect(await keysIn(store)).toEqual([]);
  });
}

function listRules(open: () => ObjectStore, longList: number): void {
  test("a list has the order of UTF-8 bytes", async () => {
    const store = open();
    const keys = ["B", "a-b", "a.b/c", "a/b", "a/c-d", "a/c/d", "a0", "é", "\uff5e", "😀"];
    await putAll(store, keys.toReversed());
    expect(await keysIn(store)).toEqual(keys);
  });

  test("a list has exactly the keys with the prefix that sort behind `after`", async () => {
    const store = open();
    const keys = ["b/1", "b/2", "big", "c/1/1", "c/2/1", "c/2/2", "c/20/1", "d"];
    await putAll(store, keys);
    const places = [
      "",
      "a",
      "b",
      "b/",
      "b/1",
      "bi",
      "c",
      "c/",
      "c/1/5",
      "c/2",
      "c/2/",
      "c/2/1",
      "c/20",
      "d",
      "d/",
      "e",
    ];
    for (const prefix of places)
      for (const after of places) {
        const wanted = keys.filter((key) => key.startsWith(prefix) && key > after);
        expect(await keysIn(store, prefix, { after }), `${prefix} after ${after}`).toEqual(wanted);
      }
  });

  test("a long list goes on while its objects are deleted", async () => {
    const store = open();
    const keys = Array.from(
      { length: longList },
      (_, n) => `log/${Math.floor((4 * n) / longList)}/${String(n).padStart(4, "0")}`,
    );
    await putAll(store, keys);
    const listed: string[] = [];
    for await (const { key } of store.list("log/")) if (listed.push(key) % 20 === 1) await store.delete(key);
    expect(listed).toEqual(keys);
    expect(await keysIn(store, "log/", { after: keys.at(-3) })).toEqual(keys.slice(-2));
  });
}

function keyRules(open: () => ObjectStore): void {
  test("a key may have any characters", async () => {
    const store = open();
    const names = ["a b", "a+b", "a%20b", "100%", "a?b=c", "a#b", "a&amp;b", `<'">`, "(*!)", "a=b;c,d:e@$", "~[^]{|}`"];
    const keys = [...names, "%2e%2e", "...", ".a", "tab\there", "line\nbreak", "größe", "日本😀"].map(
      (name) => `${name}/${name}`,
    );
    await putAll(store, keys);
    expect((await keysIn(store)).sort()).toEqual(keys.toSorted());
    for (const key of keys) {
      expect(await store.get(key), key).toEqual(bytesOf(key));
      expect(await keysIn(store, key), key).toEqual([key]);
      expect(await keysIn(store, key, { after: key }), key).toEqual([]);
      await store.delete(key);
    }
    expect(await keysIn(store)).toEqual([]);
  });

  test.for([
    ["", "it is empty"],
    ["/a", "begins or ends with /"],
    ["a/", "begins or ends with /"],
    ["a//b", "contains //"],
    ["../a", "a part of it is . or .."],
    ["a/./b", "a part of it is . or .."],
    ["a\0", "NUL"],
    ["a\ud800", "not valid Unicode"],
    [`${"é/".repeat(342)}a`, "more than 1024 bytes"],
  ] as const)("key %# is refused by name", async ([key, reason]) => {
    const store = open();
    const refusal = { kind: "bad_url", message: expect.stringContaining(reason) as string };
    await expect(store.put(key, bytesOf("x"))).rejects.toMatchObject(refusal);
    await expect(store.get(key)).rejects.toMatchObject(refusal);
    await expect(store.delete(key)).rejects.toMatchObject(refusal);
    expect(await keysIn(store, key)).toEqual([]);
  });
}
