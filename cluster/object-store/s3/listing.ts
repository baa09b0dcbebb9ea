/**
 * Lists a bucket page by page, with ListObjectsV2.
 *
 * Each key is checked against the range, because the caller may delete what is listed. SeaweedFS ignores the prefix if
 * `start-after` is outside of it.
 */
import { canBeginKey, compareKeys, flawOf, isInRange, reachesRange, type Range } from "../keys.ts";
import { StoreError, type CallOptions, type Listed, type ListOptions } from "../store.ts";
import type { Address } from "./address.ts";
import type { Send } from "./caller.ts";
import type { Incoming } from "./exchange.ts";
import { parsePage, type Page } from "./xml.ts";

export async function* listObjects(
  send: Send,
  address: Address,
  prefix: string,
  { after = "", signal }: ListOptions,
): AsyncGenerator<Listed> {
  signal?.throwIfAborted();
  if (!canBeginKey(prefix) || !reachesRange(prefix, { prefix, after })) return;
  const range = { prefix: address.prefix + prefix, after: address.prefix + after };
  const { asked, start } = beginningOf(range);
  const query = { prefix: asked, ...(start !== undefined && { "start-after": start }) };
  for await (const { objects } of pages(send, address, query, signal)) {
    for (const { key, bytes } of objects.toSorted((a, b) => compareKeys(a.key, b.key))) {
      signal?.throwIfAborted();
      if (!key.startsWith(range.prefix) && compareKeys(key, range.prefix) > 0) return;
      // Other tools mark a folder with an empty object whose key ends with a slash.
      if (isInRange(key, range) && flawOf(key) === undefined) yield { key: key.slice(address.prefix.length), bytes };
    }
  }
}

/** A list also knows an object in cold storage. Unlike HEAD, it can say why it fails, as for a missing bucket. */
export async function sizeInList(send: Send, address: Address, key: string, { signal }: CallOptions) {
  const prefix = address.prefix + key;
  for await (const { objects } of pages(send, address, { prefix, "max-keys": "1" }, signal))
    if (objects.length > 0) return objects.find((one) => one.key === prefix)?.bytes;
  return undefined;
}

export async function* listFolders(send: Send, address: Address, { signal }: CallOptions): AsyncGenerator<string> {
  for await (const { prefixes } of pages(send, address, { prefix: address.prefix, delimiter: "/" }, signal))
    yield* prefixes.map((one) => one.slice(address.prefix.length, -1)).filter((name) => flawOf(name) === undefined);
}

async function* pages(
  send: Send,
  { url }: Address,
  { "start-after": start, ...wanted }: Readonly<Record<string, string>>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Page> {
  const failed = `Cannot list ${url}`;
  let position: Record<string, string> = start === undefined ? {} : { "start-after": start };
  for (;;) {
    const query = { "list-type": "2", "encoding-type": "url", ...wanted, ...position };
    const page = await send({ failed, method: "GET", key: "", query, signal, read: readPage });
    yield page;
    if (page.next === undefined) return;
    if (page.next === position["continuation-token"])
      throw new StoreError("refused", `${failed}: the store repeats a page. Check that it supports ListObjectsV2.`);
    position = { "continuation-token": page.next };
  }
}

/**
 * Asks for a little more than the range, because SeaweedFS has two faults. After `a/b` it skips the keys in `a/b/`, so the
 * list starts one character earlier. With the prefix `a/b` and a start in `a/b/` it leaves out `a/bc`, so the prefix is `a/`.
 */
function beginningOf({ prefix, after }: Range): { readonly asked: string; readonly start?: string } {
  const start = after.replace(/[^/]$/u, "");
  if (!start.startsWith(prefix) || start === prefix) return { asked: prefix };
  return { asked: prefix.slice(0, prefix.lastIndexOf("/") + 1), start };
}

function readPage({ body }: Incoming) {
  const value = parsePage(body.toString());
  return value && { value };
}
