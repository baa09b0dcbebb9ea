/**
 * One HTTP request whose body, or whose response, is a stream. Only the time in which it waits for the server counts as
 * silence: the other end of the stream may be slow, and has limits of its own.
 */
import { once } from "node:events";
import type { ClientRequest, IncomingMessage } from "node:http";
import type { Upload } from "../store.ts";
import { continueMsMax, errorWithCode, readWhole, requestOf } from "./exchange.ts";
import type { ExchangeLimits, Incoming, Outgoing } from "./exchange.ts";

/** The request asks before it sends, so that a refusal leaves the chunks unread. @throws as `exchange` */
export async function sendStream(
  outgoing: Outgoing,
  { bytes, chunks }: Upload,
  limits: ExchangeLimits,
  signal: AbortSignal | undefined,
): Promise<Incoming> {
  const request = requestOf(outgoing, { "content-length": bytes, expect: "100-continue" }, { signal });
  const arrival = responseTo(request);
  let hasResponse = false;
  arrival.then(() => (hasResponse = true)).catch(() => undefined);
  const until = (event: string) => inTime(Promise.race([once(request, event), arrival]), limits);
  const unasked = setTimeout(() => request.emit("continue"), continueMsMax);
  try {
    await until("continue");
    for await (const chunk of hasResponse ? [] : chunks) {
      if (!request.write(chunk)) await until("drain");
      if (hasResponse) break;
    }
    if (!hasResponse) request.end();
    return await inTime(readWhole(await inTime(arrival, limits), limits), limits);
  } finally {
    clearTimeout(unasked);
    request.destroy();
  }
}

/** A response with the status 200 has `chunks`, and no `body`. @throws as `exchange` */
export async function receiveStream(
  outgoing: Outgoing,
  limits: ExchangeLimits,
  signal: AbortSignal | undefined,
): Promise<Incoming> {
  const request = requestOf(outgoing, {}, { signal }).end();
  try {
    const response = await inTime(responseTo(request), limits);
    const { statusCode: status, headers } = response;
    if (status !== 200 || !(Number(headers["content-length"]) > 0))
      return await inTime(readWhole(response, limits), limits);
    return { status, headers, body: Buffer.alloc(0), chunks: chunksOf(response, limits) };
  } catch (error) {
    request.destroy();
    throw error;
  }
}

async function* chunksOf(response: IncomingMessage, limits: ExchangeLimits): AsyncGenerator<Uint8Array> {
  const chunks = (response as AsyncIterable<Buffer, void>)[Symbol.asyncIterator]();
  try {
    for (let next; (next = await inTime(chunks.next(), limits)).done !== true;) yield next.value;
  } finally {
    // After a whole response the connection is back in the pool, and this leaves it open.
    response.destroy();
  }
}

function responseTo(request: ClientRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => request.on("response", resolve).on("error", reject));
}

function inTime<T>(waited: Promise<T>, { silenceMsMax }: ExchangeLimits): Promise<T> {
  return new Promise((resolve, reject) => {
    const giveUp = () => reject(errorWithCode("ETIMEDOUT", `silent for ${silenceMsMax / 1000} s`));
    const timer = setTimeout(giveUp, silenceMsMax);
    waited.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
