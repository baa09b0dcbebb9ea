/** A proxy in front of one node. It can lose the responses to changes, which the node has then made, or hold requests back. */
import { once } from "node:events";
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";

export interface LossyProxy {
  readonly url: string;
  /** The responses to the changes at these paths are lost. A dry run is no change. */
  loses: RegExp | undefined;
  /** The requests for these paths, except reads, wait in `held`. */
  holds: RegExp | undefined;
  /** Each function lets one request pass. */
  readonly held: (() => void)[];
  lost: number;
}

export async function openProxy(node: string): Promise<LossyProxy> {
  const server = createServer((incoming, outgoing) => void forward(incoming, outgoing));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const proxy: LossyProxy = { url, loses: undefined, holds: undefined, held: [], lost: 0 };

  async function forward(incoming: IncomingMessage, outgoing: ServerResponse) {
    const { method, headers, url: path = "" } = incoming;
    const body = Buffer.concat(await incoming.toArray().catch(() => []));
    const isAt = (paths: RegExp | undefined) => method !== "GET" && paths?.test(decodeURIComponent(path));
    if (isAt(proxy.holds)) await new Promise<void>((resolve) => proxy.held.push(resolve));
    const isLost = isAt(proxy.loses) && !body.includes("DryRun") && !path.endsWith("/preview");
    const onward = request(node + path, { method, headers, agent: false }, (response) => {
      if (!isLost) return void response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers));
      proxy.lost += 1;
      outgoing.destroy();
    });
    outgoing.on("close", () => onward.destroy());
    onward.on("error", () => outgoing.destroy()).end(body);
  }
  return proxy;
}
