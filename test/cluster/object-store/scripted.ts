/**
 * An HTTP server on loopback that gives prepared responses, for what a healthy S3 server never says.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type OutgoingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";

export type Script = (response: ServerResponse, request: IncomingMessage) => void;

/** Each request gets the next script, and the last script repeats. The server closes after the test. */
export async function serve(...scripts: readonly Script[]) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const script = scripts[requests.push(request) - 1] ?? scripts.at(-1);
    request.resume().on("end", () => script?.(response, request));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return { server, requests, endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

export function respond(status: number, body = "", headers: OutgoingHttpHeaders = {}): Script {
  return (response) => response.writeHead(status, headers).end(body);
}

export function refusal(status: number, code: string, more = "", headers: OutgoingHttpHeaders = {}): Script {
  return respond(status, `<?xml version="1.0"?>\n<Error><Code>${code}</Code>${more}</Error>`, headers);
}

export const stored = respond(200, "", { etag: '"1"' });
