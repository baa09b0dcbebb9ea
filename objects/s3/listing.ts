/**
 * Lists a bucket page by page, with ListObjectsV2.
 *
 * It checks each key against the range, because the caller may delete what is listed. SeaweedFS ignores the prefix if
 * `start-after` is outside of it.
 */
import { canBeginKey, compareKeys, flawOf, isInRange, reachesRange, type Range } from "../keys.js";
import { StoreError, type Listed, type ListOptions } from "../store.js";
import type { Address } from "./address.js";
import type { Send } from "./caller.js";
import type { Incoming } from "./exchange.js";
import { parsePage } from "./xml.js";

export async function* listObjects(
  send: Send,
  address: Address,
  prefix: string,
  { after = "", signal }: ListOptions,
): AsyncGenerator<Listed> {
  signal?.throwIfAborted();
  if (!canBeginKey(prefix) || !reachesRange(prefix, { prefix, after })) return;
  const failed = `Cannot list ${address.url}`;
  const range = { prefix: address.prefix + prefix, after: address.prefix + after };
  const { asked, start } = beginningOf(range);
  let position: Record<string, string> = start === undefined ? {} : { "start-after": start };
  for (;;) {
    const query = { "list-type": "2", "encoding-type": "url", prefix: asked, ...position };
    const { objects, next } = await send({ failed, method: "GET", key: "", query, signal, read: readPage });
    for (const { key, bytes } of objects.toSorted((a, b) => compareKeys(a.key, b.key))) {
      signal?.throwIfAborted();
      if (!key.startsWith(range.prefix) && compareKeys(key, range.prefix) > 0) return;
      // Other tools mark a folder with an empty object whose key ends with a slash.
      if (isInRange(key, range) && flawOf(key) === undefined) yield { key: key.slice(address.prefix.length), bytes };
    }
    if (next === undefined) return;
    if (next === position["continuation-token"])
      throw new StoreError("refused", `${failed}: the store repeats a page. Check that it supports ListObjectsV2.`);
    position = { "continuation-token": next };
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
