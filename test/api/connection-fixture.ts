/**
 * A server that counts how requests reach it, and a client that writes the messages of a connection by hand.
 */
import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { onTestFinished, vi } from "vitest";
import type { ApiOptions } from "../../api/server.ts";
import { connectionPath, connectionProtocol, headLine, isNodeHead } from "../../protocol/http/connection.ts";
import { MessageReader, responseLimits, type HeaderValues } from "../../protocol/http/connection.ts";
import { startLocalServer } from "./local-server.ts";

export const until = <T>(holds: () => T | Promise<T>) => vi.waitUntil(holds, { interval: 2, timeout: 30_000 });

export async function watchedServer(options: Partial<ApiOptions> = {}) {
  const local = await startLocalServer({ http: { checkingIntervalMs: 20 }, ...options });
  onTestFinished(() => local.close());
  /** The requests by plain HTTP, and the node's ends of the connections that have asked for an upgrade. */
  const seen = { plain: [] as string[], upgrades: [] as Socket[] };
  local.server.on("request", ({ method, url }: IncomingMessage) => seen.plain.push(`${method} ${url}`));
  local.server.on("upgrade", ({ socket }: IncomingMessage) => seen.upgrades.push(socket));
  return { ...local, seen };
}

/** The socket, or the status that refuses the upgrade. */
export function askUpgrade(url: string, given: HeaderValues = {}): Promise<Socket | number | undefined> {
  const headers = { connection: "upgrade", upgrade: connectionProtocol, ...given };
  return new Promise((resolve, reject) => {
    const asked = request(url + connectionPath, { headers, agent: false }).end();
    asked.on("upgrade", (_, socket) => resolve(socket)).on("error", reject);
    asked.on("response", (response) => resolve(response.resume().statusCode));
  });
}

export function requestText(number: number, line: string, body = "", given: HeaderValues = {}): string {
  const [method = "", url = ""] = line.split(" ");
  const headers = { ...(body !== "" && { "content-type": "application/json" }), ...given };
  return headLine([Buffer.byteLength(body), "request", number, method, url, headers]) + body;
}

export async function rawConnection(url: string, headers: HeaderValues = {}) {
  const socket = (await askUpgrade(url, headers)) as Socket;
  onTestFinished(() => void socket.destroy());
  const reader = new MessageReader(responseLimits, isNodeHead);
  const responses = new Map<number, { status: number; headers: HeaderValues; text: string }>();
  /** The kinds of all other messages. */
  const notices: string[] = [];
  socket.on("data", (chunk: Buffer) => {
    for (const { head, body } of reader.read(chunk)) {
      if (head[1] !== "response") notices.push(head[1]);
      else responses.set(head[2], { status: head[3], headers: head[4], text: Buffer.from(body).toString() });
    }
  });
  const closed = once(socket, "close").catch(() => undefined);
  return { socket, responses, notices, closed, responseTo: (number: number) => until(() => responses.get(number)) };
}
