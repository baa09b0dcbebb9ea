/**
 * Receives the bytes of a request body within the limits. Compressed bodies are refused, so a small one cannot become
 * large.
 */
import type { IncomingMessage } from "node:http";
import { SlctError } from "../../protocol/errors.ts";
import { objectBytesMax } from "../../protocol/large-values.ts";
import { HttpRefusal } from "../problem.ts";
import type { ApiLimits } from "../rules.ts";
import type { Asked } from "./query.ts";

/** Undefined if the request has no body. @throws SlctError `too_large`, `unsupported_media_type` */
export async function receiveBody(
  req: IncomingMessage,
  limits: Pick<ApiLimits, "bodyBytesMax">,
): Promise<Buffer | undefined> {
  if (!hasBody(req)) return undefined;
  const bytes = await collect(req, limits.bodyBytesMax);
  if (bytes.length === 0) return undefined;
  checkMediaType(req.headers["content-type"]);
  return bytes;
}

/** Refuses a body because of its headers, before any of it is read. */
export function checkDeclared(req: Asked, limits: Pick<ApiLimits, "bodyBytesMax">): void {
  if (!hasBody(req)) return;
  // A large value is never parsed or kept in memory, so it has its own limit, and may have any type.
  const isValue = req.method === "PUT" && req.url?.startsWith("/value/") === true;
  const bodyBytesMax = isValue ? objectBytesMax : limits.bodyBytesMax;
  if (Number(req.headers["content-length"] ?? 0) > bodyBytesMax) throw tooLarge(bodyBytesMax);
  const encoding = req.headers["content-encoding"];
  if (encoding !== undefined && encoding.toLowerCase() !== "identity") {
    const headers = { "Accept-Encoding": "identity" };
    throw new HttpRefusal(415, "unsupported_media_type", "A body may not be compressed.", headers);
  }
  const type = req.headers["content-type"];
  if (type !== undefined && !isValue) checkMediaType(type);
}

function hasBody({ headers }: Asked): boolean {
  return headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
}

export function checkMediaType(header: string | undefined): void {
  if (header === "application/json") return;
  const [type, ...parameters] = (header ?? "").split(";").map((part) => part.trim().toLowerCase());
  if (type !== "application/json") {
    throw new SlctError("unsupported_media_type", "A body must be sent as Content-Type: application/json.");
  }
  const charset = parameters.find((parameter) => parameter.startsWith("charset="))?.slice("charset=".length);
  if (charset !== undefined && !/^"?utf-?8"?$/.test(charset)) {
    throw new SlctError("unsupported_media_type", "JSON is UTF-8, no other charset.");
  }
}

function collect(req: IncomingMessage, bytesMax: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const onData = (chunk: Buffer) => {
      chunks.push(chunk);
      length += chunk.length;
      if (length <= bytesMax) return;
      req.off("data", onData);
      req.pause();
      reject(tooLarge(bytesMax));
    };
    req.on("data", onData);
    req.once("end", () => resolve(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks, length)));
    req.once("error", () => reject(new SlctError("bad_request", "The body ended before its end.")));
  });
}

function tooLarge(bytesMax: number): SlctError {
  return new SlctError("too_large", `The body is larger than ${bytesMax} bytes.`);
}
