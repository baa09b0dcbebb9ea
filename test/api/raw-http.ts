/**
 * Bytes to a server and back, for requests that no HTTP client would send.
 */
import { connect } from "node:net";
import type { Socket } from "node:net";
import { expect } from "vitest";
import { newestVersion } from "../../protocol/frozen/versions.ts";

export interface RawResponse {
  /** 0: the connection was closed without a response. */
  readonly status: number;
  readonly head: string;
  readonly body: string;
  /** Everything that came. */
  readonly text: string;
}

/** Sends all parts at once and reads until the server closes. */
export async function exchangeRaw(port: number, request: string | readonly string[]): Promise<RawResponse> {
  const socket = connect(port, "127.0.0.1");
  for (const part of typeof request === "string" ? [request] : request) socket.write(part, "latin1");
  return readAll(socket);
}

export async function readAll(socket: Socket): Promise<RawResponse> {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  // A server that closes while we still send resets the connection: what it said before counts.
  socket.on("error", () => undefined);
  await new Promise((resolve) => socket.once("close", resolve));
  return parseResponse(Buffer.concat(chunks).toString("latin1"));
}

function parseResponse(text: string): RawResponse {
  const [head = "", body = ""] = text.split("\r\n\r\n", 2);
  return { status: Number(/^HTTP\/1\.1 (\d{3})/.exec(text)?.[1] ?? 0), head, body, text };
}

/** A problem document of this code. */
export function expectRefusal(
  response: { status: number; head: string; body: string },
  status: number,
  code: string,
): void {
  expect(response.status).toBe(status);
  expect(response.head).toContain("application/problem+json");
  expect(response.head).toMatch(/^Slct-Index: \d+\r?$/im);
  expect(response.head).toMatch(new RegExp(`^Slct-Cluster-Version: ${newestVersion}\\r?$`, "im"));
  expect(response.head).toMatch(/^Date: .+ GMT\r?$/im);
  expect((JSON.parse(response.body) as { code: string }).code).toBe(code);
}
