/**
 * `POST /batch`: many changes in one request. Each goes through the handler of its route, with the rights and limits of a single request.
 *
 * Each request begins when the one before it has submitted its command. So they keep their order, and share synced
 * writes.
 */
import { hash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { SlctError } from "../../../protocol/errors.ts";
import type { BodyOf } from "../../contract.ts";
import { chunks, neededBodyOf, reachMinIndex } from "../../exchange.ts";
import type { Exchange, Handler, Reply } from "../../exchange.ts";
import { openInner, type InnerRoutes } from "../../inner.ts";
import { audit, report } from "../../log.ts";
import { problemBody, toProblem } from "../../problem.ts";
import type { Chunk } from "../../wire/json/writer.ts";
import { isNull, rawOf } from "../../wire/parts.ts";
import { preconditionsOf } from "../../wire/query.ts";
import { refuse } from "../../wire/values.ts";

type Item = BodyOf<"BatchItem">;

const requestsMax = 1000;
/** The batch lets other work run after this many requests or bytes, which take some milliseconds. */
const requestsPerTurn = 128;
export const bytesPerTurn = 128 * 1024;
/** A larger body gets a log entry of its own, so that a shared one is decoded within milliseconds. */
const sharedBytesMax = 2048;
/**
 * The responses to these requests have values of any size. After `takersMax` of them, the batch waits for their
 * responses.
 */
export const takers = /\/(recv|select|lock)(\?|$)/;
const takersMax = 32;
/** Once its response has this many bytes, a batch refuses its remaining requests. */
export const responseBytesMax = 4 * 1024 * 1024;

export async function runBatch(exchange: Exchange, changes: InnerRoutes): Promise<Reply> {
  const { Requests, ShareIndex } = await neededBodyOf(exchange, "BatchBody");
  if (Requests.length > requestsMax) throw new SlctError("too_many", `A batch has at most ${requestsMax} requests.`);
  await reachMinIndex(exchange);
  const batch = new Batch(exchange, changes, ShareIndex === true);
  const responses: Promise<Chunk[]>[] = [];
  let taking = 0;
  let turn = 0;
  for (const [position, item] of Requests.entries()) {
    // The client has left, so the values that further requests receive would be lost.
    if (exchange.res.signal.aborted) break;
    await new Promise<void>((next) => responses.push(batch.respond(item, position, next)));
    if (takers.test(item.Path) && ++taking % takersMax === 0) await Promise.all(responses);
    turn += Math.max(1 / requestsPerTurn, (rawOf(item.Body)?.length ?? 0) / bytesPerTurn);
    if (turn >= 1) turn = await nextTurn(0);
  }
  const body = ['{"Answers":[', ...(await Promise.all(responses)).flat(), "]}"];
  return { ...chunks(200, body, exchange.api.node.appliedIndex), changed: false };
}

class Batch {
  readonly #whole: Exchange;
  readonly #changes: InnerRoutes;
  readonly #shares: boolean;
  /** The prefix of the Request-Id for requests that have none of their own. */
  readonly #name: string | undefined;
  #responseBytes = 0;

  constructor(whole: Exchange, changes: InnerRoutes, shares: boolean) {
    const { requestId } = preconditionsOf(whole.req);
    this.#whole = whole;
    this.#changes = changes;
    this.#shares = shares;
    this.#name = requestId && hash("sha256", requestId, "base64url").slice(0, 22);
  }

  /**
   * Runs one request. An error becomes its response, so the promise never rejects.
   * @param next is called when the next request may begin
   */
  async respond(item: Item, position: number, next: () => void): Promise<Chunk[]> {
    const { api } = this.#whole;
    let reply: Reply;
    try {
      const [handler, exchange] = this.#open(item, position, next);
      reply = (await handler(exchange)) as Reply;
      audit(exchange, reply);
    } catch (error) {
      report(api, error, { route: "/batch", method: item.Method });
      const problem = toProblem(error, item.Path.split("?", 1)[0]);
      reply = { status: problem.status, body: problemBody(error, problem) };
    }
    next();
    this.#responseBytes += reply.body.length;
    const index = reply.headers?.["Slct-Index"] ?? api.node.appliedIndex;
    return [`${position === 0 ? "" : ","}{"Status":${reply.status},"Index":${index},"Body":`, reply.body, "}"];
  }

  #open(item: Item, position: number, onSubmit: () => void): [Handler, Exchange] {
    const { api, caller, req: whole } = this.#whole;
    if (this.#responseBytes > responseBytesMax)
      throw new SlctError(
        "overloaded",
        "The response of the batch is full; nothing was done. Send this request again.",
      );
    // The batch itself has counted against the token's rate, in place of its first request.
    if (caller && position > 0) api.access.callerOf(whole, "names", true);
    const text = rawOf(item.Body) as Buffer | undefined;
    const body = text && !isNull(text) ? text : undefined;
    const opened = openInner(this.#whole, this.#changes, {
      method: item.Method,
      url: item.Path,
      body,
      onSubmit,
      requestId: item.RequestId ?? (this.#name && `${this.#name}/${position}`),
      ifVersion: item.IfVersion ?? undefined,
      mayShare: this.#shares && (body?.length ?? 0) <= sharedBytesMax,
    });
    if (opened[1].query.has("wait")) refuse("A request in a batch cannot wait.");
    return opened;
  }
}
