/**
 * The web server of the support chat: the page, and the route for its transport. It keeps no state, so it can restart.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { chatHandler } from "slct/ai";
import type { Client } from "slct/client";

/** The installed package runs this file in dist/, and the page is not copied there. */
const page = import.meta.url.endsWith(".ts") ? "page" : "../../../examples/support/page";
const source = (name: string) => fileURLToPath(new URL(`${page}/${name}`, import.meta.url));

/** Listens on loopback only, because the example has no login. @returns the address of the page */
export async function serveChat(client: Client, port: number): Promise<string> {
  const files = await pageFiles();
  const chat = chatHandler(client, "support");

  async function route(request: Request): Promise<Response> {
    const { hostname, pathname } = new URL(request.url);
    // Another site can point its own name at 127.0.0.1.
    if (hostname !== "127.0.0.1" && hostname !== "localhost") return new Response("Unknown host.", { status: 403 });
    // Your application finds its user here, and takes `${user.id}.${id}` as the key.
    const id = /^\/api\/chat\/([^/]+)$/.exec(pathname)?.[1];
    if (id !== undefined) return chat(request, id);

    const file = files.get(pathname);
    if (file === undefined) return new Response("Not found.", { status: 404 });
    const policy = "default-src 'self'; img-src data:; frame-ancestors 'none'";
    return new Response(file.text, { headers: { "content-type": file.type, "content-security-policy": policy } });
  }

  const server = createServer((incoming, outgoing) => {
    adapt(route, incoming, outgoing).catch((error: unknown) => {
      if (!outgoing.destroyed) console.error(error);
      if (!outgoing.headersSent) outgoing.writeHead(500).end("The server has failed.");
    });
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function pageFiles(): Promise<Map<string, { text: string; type: string }>> {
  const jsx = { jsx: "automatic", jsxImportSource: "preact" } as const;
  const { outputFiles } = await build({
    entryPoints: [source("page.tsx")],
    bundle: true,
    minify: true,
    write: false,
    ...jsx,
  });
  return new Map([
    ["/", { text: readFileSync(source("page.html"), "utf8"), type: "text/html; charset=utf-8" }],
    ["/page.css", { text: readFileSync(source("page.css"), "utf8"), type: "text/css" }],
    ["/page.js", { text: outputFiles[0]?.text ?? "", type: "text/javascript" }],
  ]);
}

/** Between node:http and `Request` and `Response`. Frameworks such as Next.js and Hono do this for you. */
export async function adapt(
  route: (request: Request) => Promise<Response>,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
) {
  const closed = new AbortController();
  outgoing.on("close", () => closed.abort());
  const { method = "GET", url = "/", headers } = incoming;
  const body = method === "POST" ? (Readable.toWeb(incoming) as ReadableStream<Uint8Array>) : null;
  const init = {
    method,
    headers: headers as Record<string, string>,
    body,
    duplex: "half" as const,
    signal: closed.signal,
  };
  const response = await route(new Request(`http://${headers.host}${url}`, init));
  // The rest of a body that was refused is not read, so its connection cannot be used again.
  outgoing.writeHead(response.status, {
    ...Object.fromEntries(response.headers),
    ...(!response.ok && { connection: "close" }),
  });
  await pipeline(response.body ?? [], outgoing);
}
