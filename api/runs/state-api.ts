/**
 * The node as the functions of runs/ see it. Their requests go through the routes for states and channels, in
 * this process and with the token of the client. Each response is parsed only when the node has the memory for it
 * (memory/room.ts).
 */
import { randomBytes } from "node:crypto";
import type { Question } from "../../cluster/node.js";
import type { Json } from "../../protocol/responses.js";
import { SlctError } from "../../protocol/errors.js";
import { FieldReader } from "../../protocol/field-reader.js";
import { invariant } from "../../protocol/frozen/invariant.js";
import { parseKey, type Reference } from "../../protocol/large-values.js";
import { queryText } from "../../protocol/paths.js";
import type { Holder } from "../../runs/format/run.js";
import type { RunProblemOut, WorkersOut } from "../../protocol/runs.js";
import type { Request, StateApi } from "../../runs/requests/service.js";
import { lengthOf, type Stream } from "../../runs/requests/streams.js";
import { checkWithin, visibleTo } from "../access/rights.js";
import { freshnessOf, local, reachMinIndex, signalOf, type Exchange, type Reply } from "../exchange.js";
import { openInner, type InnerRoutes } from "../inner.js";
import { Claim, parsedBytesOf } from "../memory/room.js";

const decoder = new TextDecoder();

/** What all requests for one client share. */
interface Asker {
  readonly whole: Exchange;
  readonly routes: InnerRoutes;
  readonly isStale: boolean;
  readonly signal: AbortSignal;
}

/**
 * Runs the handler of a route for runs.
 * @throws SlctError `bad_request`, and `timeout` if the node does not reach `Slct-Min-Index`
 */
export async function withStateApi<T>(
  whole: Exchange,
  routes: InnerRoutes,
  handler: (exchange: Exchange, service: StateApi) => Promise<T>,
): Promise<T> {
  const asker = { whole, routes, isStale: freshnessOf(whole).stale, signal: signalOf(whole) };
  await reachMinIndex(whole);
  return withClaim(asker, undefined, (service, claim) => handler(Object.assign({}, whole, { claim }), service));
}

async function withClaim<T>(
  asker: Asker,
  whole: Claim | undefined,
  work: (service: StateApi, claim: Claim) => Promise<T>,
): Promise<T> {
  const claim = new Claim(asker.whole.api.memory.room, whole);
  try {
    return await work(stateApiOf(asker, claim), claim);
  } finally {
    claim.end();
  }
}

function stateApiOf(asker: Asker, claim: Claim): StateApi {
  const { whole } = asker;
  return {
    request: async <T>(request: Request) => JSON.parse((await responseOf(asker, claim, request)).toString()) as T,
    indexes: whole.api.memory.indexes,
    reserve: (id, bytes) => claim.reserve(id, bytes),
    apart: (work) => {
      const { hasBegun } = claim;
      claim.clear();
      claim.hasBegun = true;
      return withClaim(asker, claim, (service, own) => {
        own.hasBegun = hasBegun;
        return work(service);
      });
    },
    error: (code, message, details) => new SlctError(code, message, details),
    nowMs: () => whole.api.node.nowMs(),
    newSeed: () => randomBytes(16).toString("hex"),
    workers: (prefix) => workersOf(whole, prefix),
    fields: (reference, names) => fieldsOf(asker, reference, names),
    stuck: (id) => inspected<RunProblemOut>(whole, { kind: "stuck", name: id }),
    holder: (id) => holderOf(whole, id),
    streamLength: (id, name, known) => lengthOf(streamOf(whole, id, name), known),
  };
}

/**
 * Sends the request, and waits for the memory to parse its response. A read drops its response while it waits, and is
 * then made again.
 */
async function responseOf(asker: Asker, claim: Claim, request: Request): Promise<Buffer | string> {
  const isRead = request.method === "GET" && request.path !== "/state/poll";
  const response: { body?: Buffer | string } = {};
  const bytes = await send(asker, request).then(({ body }) => parsedBytesOf((response.body = body)));
  claim.hasBegun ||= !isRead;
  if (isRead && !claim.mayParse(bytes)) delete response.body;
  await claim.parse(bytes);
  return response.body ?? (await send(asker, { ...request, query: { ...request.query, wait: undefined } })).body;
}

async function send({ whole, routes, isStale }: Asker, request: Request): Promise<Reply> {
  const { method, path, query, body, lock, ifVersion, requestId } = request;
  const url = path + queryText(isStale && method === "GET" ? { ...query, consistency: "stale" } : query);
  const bytes = body && Buffer.from(JSON.stringify(body));
  const inner = { method, url, body: bytes, lock, ifVersion, requestId, isParsed: true } as const;
  const opened = openInner(whole, routes, inner);
  invariant(opened !== undefined, `runs/ asks for ${method} ${path}, which is no route`);
  const [handler, exchange] = opened;
  return (await handler(exchange)) as Reply;
}

/** The stream of a run, as far as this node has applied the log. */
export function streamOf({ api }: Exchange, id: string, name: string, untilMs = Infinity): Stream {
  const closedWith = async (chan: string) => {
    const { value, atMs = 0 } = (await api.node.chan(chan, local)).record?.chan.closed ?? {};
    return value && atMs <= untilMs ? decoder.decode(value) : undefined;
  };
  return { id, name, closedWith };
}

/**
 * The workers of a type. Undefined if they are not known, which only keeps the response from showing a problem of a
 * run.
 */
async function workersOf(exchange: Exchange, prefix: string): Promise<WorkersOut | undefined> {
  const { caller } = exchange;
  // A token for a part of a type is not shown the workers of that type.
  const type = prefix.slice(0, prefix.indexOf("/") + 1 || undefined);
  if (caller && !visibleTo(caller).some((one) => type.startsWith(one))) return undefined;
  return inspected<WorkersOut>(exchange, { kind: "workers", name: type });
}

/** Asks the node a question of inspection. The result is also undefined if the node is too busy for the question. */
async function inspected<T>({ api }: Exchange, question: Pick<Question, "kind" | "name">): Promise<T | undefined> {
  try {
    return (await api.node.inspect({ ...question, limit: 0, olderMs: 0 }, local)).record as T | undefined;
  } catch (error) {
    if (error instanceof SlctError && error.code === "overloaded") return undefined;
    throw error;
  }
}

/** Reads some fields of a large value. The value passes through as a stream, so it is never in memory as a whole. */
async function fieldsOf({ whole, signal }: Asker, reference: Reference, names: readonly string[]) {
  const key = parseKey(reference.$slct);
  if (key === undefined || (reference.binary ?? reference.codec)) return undefined;
  if (whole.caller) checkWithin(whole.caller, "read", key.namespace);
  const found = await whole.api.values?.get(key, signal);
  if (found === undefined) return undefined;
  const reader = new FieldReader(names);
  for await (const chunk of found.chunks) reader.add(chunk);
  return reader.end();
}

/** The node of the exchange checks the right of the token. */
async function holderOf({ api }: Exchange, id: string): Promise<Holder | undefined> {
  const lock = (await api.node.state(id, local)).record?.state.lock;
  const details = lock?.details && (JSON.parse(decoder.decode(lock.details)) as Json);
  return lock && { lock: lock.token, worker: lock.worker, details };
}
