/** Connects to a peer port with a greeting that a test can change. */
import { connect, type Socket } from "node:net";
import { expect } from "vitest";
import { greetingSum } from "../../../cluster/peers/handshake.ts";
import { onCleanUp } from "../cleanup.ts";

export const hello = (change: Record<string, string | undefined> = {}): Record<string, string | undefined> => ({
  connection: "Upgrade",
  upgrade: "slct-peer/3",
  "slct-cluster": "c",
  "slct-node": "b",
  "slct-to": "a",
  "slct-instance": "instance-b",
  "slct-epoch": "1",
  "slct-version": "5",
  "slct-lane": "control",
  ...change,
});

/** The head of a request. It has the right checksum, unless `headers` contain another one. */
export function head(headers: Record<string, string | undefined>, line = "GET /peer HTTP/1.1"): string {
  const all = { host: "a", "slct-sum": greetingSum(headers), ...headers };
  const lines = Object.entries(all).flatMap(([name, value]) => (value === undefined ? [] : [`${name}: ${value}`]));
  return `${line}\r\n${lines.join("\r\n")}\r\n\r\n`;
}

/** Sends the bytes, and reads until the other side closes or the head of a response is complete. */
export async function exchange(port: number, bytes: string | Buffer): Promise<{ response: string; socket: Socket }> {
  const socket = connect(port, "127.0.0.1");
  onCleanUp(() => void socket.destroy());
  socket.on("error", () => socket.destroy());
  socket.write(bytes);
  let response = "";
  await new Promise<void>((resolve) => {
    socket.on("data", (chunk: Buffer) => {
      response += chunk.toString("latin1");
      if (response.includes("\r\n\r\n")) resolve();
    });
    socket.on("close", () => resolve());
  });
  return { response, socket };
}

/** Waits until the socket is closed. A reset is normal: a node closes a link without reading the remaining bytes. */
export function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    if (socket.closed) resolve();
    else socket.once("close", () => resolve());
  });
}

export async function dial(port: number, headers: Record<string, string | undefined>): Promise<Socket> {
  const { response, socket } = await exchange(port, head(headers));
  expect(response).toMatch(/^HTTP\/1\.1 101 /);
  return socket;
}
