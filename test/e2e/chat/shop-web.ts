/**
 * A web server to be killed: `node shop-web.ts <endpoint> <port> [script]`. It prints its port.
 *
 * Each path outside of `/api/chat` is a page that runs the file `script`.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { adapt } from "../../../examples/support/web.ts";
import { chatHandler } from "slct/ai";
import { createClient } from "slct/client";

const [endpoint = "", port, script = ""] = process.argv.slice(2);
const chat = chatHandler(createClient(endpoint), "shop");
const page = `<!doctype html><meta charset="utf-8"><script type="module" src="/page.js"></script>`;

async function route(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  const id = /^\/api\/chat\/([^/]+)$/.exec(pathname)?.[1];
  if (id !== undefined) return chat(request, id);
  if (pathname !== "/page.js") return new Response(page, { headers: { "content-type": "text/html" } });
  return new Response(readFileSync(script), { headers: { "content-type": "text/javascript" } });
}

const server = createServer((incoming, outgoing) => {
  adapt(route, incoming, outgoing).catch((error: unknown) => {
    if (!outgoing.destroyed) console.error(error);
    if (!outgoing.headersSent) outgoing.writeHead(500).end("The server has failed.");
  });
});
await once(server.listen(Number(port), "127.0.0.1"), "listening");
console.log((server.address() as AddressInfo).port);
