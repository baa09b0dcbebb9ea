/**
 * A prefix in a bucket of S3 as a store: PutObject, GetObject, ListObjectsV2 and DeleteObject.
 */
import { Readable } from "node:stream";
import { checkKey } from "../keys.ts";
import type { Download, ObjectStore } from "../store.ts";
import type { Address, Environment } from "./address.ts";
import type { Caller, Limits, Send } from "./caller.ts";
import type { Incoming } from "./exchange.ts";
import { listFolders, listObjects, sizeInList } from "./listing.ts";

const nothing = { value: undefined };

export function openBucket(address: Address, env: Environment, limits: Partial<Limits> = {}): ObjectStore {
  const { url, prefix } = address;
  // The first call loads the code for HTTP and signatures, so that a program starts without it.
  let caller: Promise<Caller> | undefined;
  const send: Send = async (call) => {
    caller ??= import("./caller.ts").then(({ Caller }) => new Caller(address, env, limits));
    return (await caller).call(call);
  };
  const about = (verb: string, key: string) => {
    checkKey(key);
    checkKey(prefix + key);
    return { failed: `Cannot ${verb} ${key} in ${url}`, key: prefix + key };
  };
  return {
    url,
    put: async (key, body, { signal } = {}) =>
      send({ ...about("write", key), method: "PUT", body, signal, read: readStored }),
    get: async (key, { signal } = {}) =>
      send<Uint8Array | undefined>({
        ...about("read", key),
        method: "GET",
        signal,
        read: readObject,
        ifMissing: nothing,
      }),
    async size(key, { signal } = {}) {
      about("read", key);
      return sizeInList(send, address, key, { signal });
    },
    putStream: async (key, upload, { signal } = {}) =>
      send({ ...about("write", key), method: "PUT", upload, signal, read: readStored }),
    getStream: async (key, { signal } = {}) =>
      send({ ...about("read", key), method: "GET", isDownload: true, signal, read: readStream, ifMissing: nothing }),
    delete: async (key, { signal } = {}) =>
      send({ ...about("delete", key), method: "DELETE", signal, read: readDeleted, ifMissing: nothing }),
    list: (beginning, options = {}) => listObjects(send, address, beginning, options),
    folders: (options = {}) => listFolders(send, address, options),
  };
}

/** A web server at a wrong port may say 200 to everything. That must not count as a stored object. */
function readStored({ headers, body }: Incoming) {
  return headers.etag !== undefined && body.length === 0 ? nothing : undefined;
}

function readObject({ headers, body }: Incoming) {
  // SeaweedFS responds for a folder as if it were an empty object, but with an empty ETag.
  if (body.length === 0 && headers.etag === '""') return nothing;
  const isWebPage = headers["content-type"]?.startsWith("text/html") && headers["x-amz-request-id"] === undefined;
  return isWebPage ? undefined : { value: new Uint8Array(body.buffer, body.byteOffset, body.length) };
}

function readStream(response: Incoming): { readonly value: Download | undefined } | undefined {
  const { headers, chunks } = response;
  const whole = readObject(response);
  if (whole?.value === undefined) return whole && nothing;
  if (chunks !== undefined) return { value: { bytes: Number(headers["content-length"]), chunks } };
  return { value: { bytes: whole.value.length, chunks: Readable.from([whole.value]) } };
}

function readDeleted({ body }: Incoming) {
  return body.length === 0 ? nothing : undefined;
}
