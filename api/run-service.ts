/**
 * The node as the functions of runs/ see it. Their requests go through the routes for states and channels, in this process and
 * with the token of the client.
 */
import { randomBytes } from "node:crypto";
import type { Json } from "../protocol/answers.js";
import { SlctError } from "../protocol/errors.js";
import { invariant } from "../protocol/invariant.js";
import { queryText } from "../protocol/paths.js";
import type { Holder } from "../protocol/run.js";
import type { WorkersOut } from "../protocol/runs.js";
import type { Request, Service } from "../runs/service.js";
import { lengthOf, type Stream } from "../runs/streams.js";
import { visibleTo } from "./access/rights.js";
import { freshnessOf, reachMinIndex, signalOf, type Exchange, type Reply } from "./exchange.js";
import { openInner, type InnerRoutes } from "./inner.js";

const decoder = new TextDecoder();

/** @throws SlctError `bad_request`, and `timeout` if the node does not reach `Slct-Min-Index` */
export async function openService(whole: Exchange, routes: InnerRoutes): Promise<Service> {
  const { stale } = freshnessOf(whole);
  const signal = signalOf(whole);
  await reachMinIndex(whole);
  return {
    request: async <T>({ method, path, query, body, lock, ifVersion, requestId }: Request) => {
      const url = path + queryText(stale && method === "GET" ? { ...query, consistency: "stale" } : query);
      const bytes = body && Buffer.from(JSON.stringify(body));
      const opened = openInner(whole, routes, { method, url, body: bytes, lock, ifVersion, requestId, signal });
      invariant(opened !== undefined, `runs/ asks for ${method} ${path}, which is no route`);
      const [handler, exchange] = opened;
      return JSON.parse(((await handler(exchange)) as Reply).body.toString()) as T;
    },
    error: (code, message) => new SlctError(code, message),
    nowMs: () => whole.api.node.nowMs(),
    newSeed: () => randomBytes(16).toString("hex"),
    workers: (prefix) => workersOf(whole, prefix),
    holder: (id) => holderOf(whole, id),
    streamLength: (id, name, known) => lengthOf(streamOf(whole, id, name), known),
  };
}

/** As this node has applied it. */
export function streamOf({ api }: Exchange, id: string, name: string): Stream {
  const closedWith = async (chan: string) => {
    const value = (await api.node.chan(chan, { stale: true, minIndex: 0 })).record?.chan.closed?.value;
    return value && decoder.decode(value);
  };
  return { id, name, closedWith };
}

/** Undefined if they are not known, which hides only a problem of a run. */
async function workersOf({ api, caller }: Exchange, prefix: string): Promise<WorkersOut | undefined> {
  // A token for a part of a type is not shown the workers of that type.
  const type = prefix.slice(0, prefix.indexOf("/") + 1 || undefined);
  if (caller && !visibleTo(caller).some((one) => type.startsWith(one))) return undefined;
  const question = { kind: "workers", name: type, limit: 0, olderMs: 0 } as const;
  try {
    return (await api.node.inspect(question, { stale: true, minIndex: 0 })).record as WorkersOut;
  } catch (error) {
    if (error instanceof SlctError && error.code === "overloaded") return undefined;
    throw error;
  }
}

/** The node of the exchange checks the right of the token. */
async function holderOf({ api }: Exchange, id: string): Promise<Holder | undefined> {
  const lock = (await api.node.state(id, { stale: true, minIndex: 0 })).record?.state.lock;
  const details = lock?.details && (JSON.parse(decoder.decode(lock.details)) as Json);
  return lock && { lock: lock.token, worker: lock.worker, details };
}
