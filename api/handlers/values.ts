/**
 * `/value`: large values (docs/reference/routes.md). Their bytes pass through as a stream, between a client and the store.
 */
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { pipeline } from "node:stream/promises";
import type { ValueStore } from "../../cluster/node.ts";
import { SlctError } from "../../protocol/errors.ts";
import { parseKey, type ValueKeyOut, type ValueStoreOut } from "../../protocol/large-values.ts";
import { isNamespace } from "../../protocol/names.ts";
import { checkWithin } from "../access/rights.ts";
import { json, standingHeaders, valueStoreOf, type Api, type Exchange, type Reply } from "../exchange.ts";
import { liftReceiveTimeout } from "../http/http-server.ts";
import { HttpRefusal } from "../problem.ts";
import { flagOf } from "../wire/query.ts";
import { refuse } from "../wire/values.ts";

/** A value is the data of a user, and the console has the same origin. So a browser must never render it. */
const downloadHeaders = {
  "Content-Type": "application/octet-stream",
  "Content-Disposition": "attachment",
  "Content-Security-Policy": "sandbox; default-src 'none'",
  "X-Content-Type-Options": "nosniff",
  "Cache-Control": "no-store",
};

export function getValueStore({ api }: Exchange): Reply {
  return json(200, { HasStore: valueStoreOf(api) !== undefined } satisfies ValueStoreOut, api.node.appliedIndex);
}

export async function putValue(exchange: Exchange): Promise<Reply> {
  const { api, caller, params, query } = exchange;
  const res = exchange.res.http;
  const sha256 = params["key"] ?? "";
  const namespace = query.get("namespace") ?? "";
  if (!/^[0-9a-f]{64}$/.test(sha256))
    throw new SlctError("bad_id", "The path must end with the SHA-256 of the body, as 64 lower-case hex digits.");
  if (namespace !== "" && !isNamespace(namespace))
    refuse("A namespace has 1 to 40 letters, digits, dots, dashes or underscores.");
  if (caller) checkWithin(caller, "write", namespace);
  const bytes = Number(res.req.headers["content-length"]);
  if (Number.isNaN(bytes)) throw new HttpRefusal(411, "bad_request", "An upload needs the header Content-Length.");
  let Key = "";
  await transfer(exchange, "upload", async (store, life) => {
    liftReceiveTimeout(res.req);
    Key = await store.put(namespace, { bytes, sha256, chunks: checkedBody(res.req, sha256, life) }, life.signal);
  });
  return json(201, { Key } satisfies ValueKeyOut, api.node.appliedIndex);
}

/**
 * Yields the body, but holds back its last chunk until the hash is right. So a store never has the whole of a wrong
 * body.
 */
async function* checkedBody(req: IncomingMessage, sha256: string, life: AbortController): AsyncGenerator<Buffer> {
  const hash = createHash("sha256");
  let last: Buffer | undefined;
  try {
    // If the store fails, the connection must stay open for the response.
    for await (const chunk of req.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      hash.update(chunk);
      if (last !== undefined) yield last;
      last = chunk;
    }
  } catch {
    life.abort(brokenOff());
  }
  const actual = hash.digest("hex");
  if (actual !== sha256)
    life.abort(new SlctError("bad_request", `The SHA-256 of the body is ${actual}, and not that in the path.`));
  life.signal.throwIfAborted();
  if (last !== undefined) yield last;
}

export async function getValue(exchange: Exchange): Promise<undefined> {
  const { api, caller, params, req } = exchange;
  const res = exchange.res.http;
  const key = parseKey(params["key"] ?? "");
  if (key === undefined)
    throw new SlctError("bad_id", "This is not the key of a large value. A reference has its key in $slct.");
  if (caller) checkWithin(caller, "read", key.namespace);
  await transfer(exchange, "download", async (store, { signal }) => {
    const found = await store.get(key, signal);
    if (found === undefined) throw missing(key.cluster);
    res.writeHead(200, { ...downloadHeaders, "Content-Length": found.bytes, ...standingHeaders(api.node) });
    if (req.method === "HEAD") return void res.end();
    await pipeline(found.chunks, res).catch((error: unknown) => {
      throw error instanceof SlctError ? error : brokenOff();
    });
  });
}

export async function sweepValues({ api, query }: Exchange): Promise<Reply> {
  const isDryRun = flagOf(query, "dryRun");
  const { sweep } = storeOf(api);
  if (sweep === undefined) throw new SlctError("not_found", "A test cluster keeps all its large values.");
  const reply = json(200, await sweep(isDryRun), api.node.appliedIndex);
  return isDryRun ? { ...reply, changed: false } : reply;
}

/** The signal of `life` aborts when the client is gone, and at the end, so that nothing stays open in the store. */
async function transfer(
  { api, res: { http: res } }: Exchange,
  direction: "upload" | "download",
  run: (store: ValueStore, life: AbortController) => Promise<void>,
): Promise<void> {
  const life = new AbortController();
  const end = () => life.abort(brokenOff());
  res.once("close", end);
  const limited = () => api.transfers.run(direction, res, () => run(storeOf(api), life));
  await api.access.asWait(res.req, limited, () => res.destroy()).finally(end);
}

/** @throws SlctError `no_store` */
function storeOf(api: Api): ValueStore {
  const values = valueStoreOf(api);
  if (values !== undefined) return values;
  const message = "The cluster has no store for large values. Give it one: slct config set values-to URL";
  throw new SlctError("no_store", message, { reason: "not_configured" });
}

function missing(cluster: string): SlctError {
  const causes = [
    "No run has needed it for the time of values-keep, and it was deleted",
    "or values-to was changed with --force, and you must still copy all objects of the earlier store to the new one",
    `or the data was moved without the folder ${cluster}/values of its store, or restored from a backup that lacked the value`,
  ];
  return new SlctError("not_found", `The store has no value with this key. ${causes.join("; ")}.`, { reason: "value" });
}

function brokenOff(): SlctError {
  return new SlctError("bad_request", "The connection ended before the end of the value.");
}
