/**
 * Adapts a web handler to `node:http`, and so to express and similar servers.
 *
 * The body must not have been read before, because its signature covers the exact bytes. The types are declared here,
 * so that the SDK does not import Node.
 */
import type { Handler } from "./serve.ts";

/** The part of `http.IncomingMessage` that is used. */
export interface NodeRequest extends AsyncIterable<Uint8Array> {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  /** The body was read before, at least in part. */
  readonly readableDidRead?: boolean;
  readonly headers: { readonly [name: string]: string | readonly string[] | undefined };
}

/** The part of `http.ServerResponse` that is used. */
export interface NodeResponse {
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body?: string): unknown;
}

const readBefore =
  "the body of the request was read before, perhaps by express.json(): put this handler before any body parser";
/** The largest body that is read. It is more than the service ever sends. */
const bytesMax = 8 * 1024 * 1024;

/**
 * Adapts a web handler for `node:http` and express: `app.post("/slct", nodeHandler(serve({ … })))`. Put it before any
 * body parser, or it responds with 500. A body of more than 8 MiB gets 413.
 */
export function nodeHandler(handler: Handler): (req: NodeRequest, res: NodeResponse) => void {
  let isWarned = false;
  return (req, res) => {
    if (req.readableDidRead === true) {
      // The mistake is also logged, because the service shows only the status of a failed call.
      if (!isWarned) console.error(`slct: ${readBefore}`);
      isWarned = true;
      res.writeHead(500, { "content-type": "text/plain" });
      return void res.end(readBefore);
    }
    respond(handler, req, res).catch(() => {
      res.writeHead(500, {});
      res.end();
    });
  };
}

async function respond(handler: Handler, req: NodeRequest, res: NodeResponse): Promise<void> {
  const { method = "GET", url = "/", headers } = req;
  const decoder = new TextDecoder();
  let body = "";
  let bytes = 0;
  for await (const chunk of req) {
    bytes += chunk.length;
    if (bytes > bytesMax) {
      res.writeHead(413, { connection: "close" });
      return void res.end();
    }
    body += decoder.decode(chunk, { stream: true });
  }
  body += decoder.decode();
  const list = Object.entries(headers).map(([name, value]): [string, string] => [name, String(value ?? "")]);
  const init = { method, headers: list, ...(method !== "GET" && method !== "HEAD" && { body }) };
  const response = await handler(new Request(new URL(url, "http://localhost"), init));
  res.writeHead(response.status, Object.fromEntries(response.headers));
  res.end(await response.text());
}
