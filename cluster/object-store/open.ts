/**
 * Turns a URL into a store. The manual is docs/internals/object-stores.md.
 */
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { filesApart, ownFiles, type Files } from "./folder/files.ts";
import { openFolder } from "./folder/folder.ts";
import { parseAddress, type Environment } from "./s3/address.ts";
import { openBucket } from "./s3/bucket.ts";
import { StoreError, type ObjectStore } from "./store.ts";

/**
 * Checks the URL, and does no I/O. A missing bucket or a wrong key shows in the first call.
 *
 * @param env has the variables of AWS
 * @throws StoreError `bad_url`
 */
export function openObjectStore(url: string, env: Environment): ObjectStore {
  return openWith(url, env, () => ownFiles);
}

/** As {@link openObjectStore}, for a node: the calls to a folder run in a child process, so that they can hang safely. */
export function openApart(url: string, env: Environment): ObjectStore {
  return openWith(url, env, filesApart);
}

function openWith(url: string, env: Environment, filesOf: (root: string) => Files): ObjectStore {
  if (url.startsWith("s3://")) return openBucket(parseAddress(url, env), env);
  if (url.startsWith("file:")) {
    const root = folderOf(url);
    return openFolder({ root, url: url.replace(/(?<=[^:/])\/+$/, ""), files: filesOf(root) });
  }
  // The message does not repeat the URL, which may contain a password.
  const advice = /^https?:/.test(url) ? ` Name a server like this: s3://BUCKET/PREFIX?endpoint=https://HOST` : "";
  throw new StoreError("bad_url", `The URL of a store is s3://BUCKET/PREFIX or file:FOLDER.${advice}`);
}

/** Only the form with `//` is percent-encoded. The others are paths, as a user types them. */
export function folderOf(url: string): string {
  const path = url.slice("file:".length);
  if (path === "" || path.includes("\0"))
    throw new StoreError("bad_url", "Name a folder behind file:, as in file:/srv/slct.");
  if (!path.startsWith("//")) return resolve(path);
  try {
    return resolve(fileURLToPath(url.replace(/[?#]/g, encodeURIComponent)));
  } catch (cause) {
    const advice = "Write file:/absolute/path or file:relative/path. Behind file:/// a % must be written as %25.";
    throw new StoreError("bad_url", `This file: URL names no folder of this machine. ${advice}`, { cause });
  }
}
